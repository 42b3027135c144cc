package api

// Exported contains generated files for other servers, such as BIND.
type Exported struct {
	Files   []ExportedFile `json:"files"`
	Notices []string       `json:"notices" doc:"notices for the administrator, one text for each"`
}

// ExportedFile is a generated file.
type ExportedFile struct {
	Path    string `json:"path" doc:"absolute path on a head, or the name of the file"`
	Content string `json:"content"`
	Changed bool   `json:"changed,omitempty" doc:"before the request, the file on the head was missing or out of date; the serial number of a zone does not count"`
}

// KnownHosts are the SSH host keys of nodes.
type KnownHosts struct {
	Text    string   `json:"text" doc:"lines of a known_hosts file"`
	Without []string `json:"without" doc:"nodes with the SSH host keys of their osimage: Luna does not have these keys"`
}
