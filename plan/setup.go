package plan

// Setup has the files and the accounts that a node must have. The installer and `luna node sync` apply a Setup.
type Setup struct {
	Files    []File    `json:"files,omitempty"`    // sorted by path
	Accounts []Account `json:"accounts,omitempty"` // sorted by name
	// Unrendered has the paths of files whose templates have failed. The node keeps its present files at these paths.
	Unrendered []string `json:"unrendered,omitempty"`
}

// File is a regular file or a symbolic link on a node.
type File struct {
	Path    string `json:"path"` // absolute and clean, without control characters
	Content []byte `json:"content,omitempty"`
	Link    string `json:"link,omitempty"`  // target of a symbolic link; "": a regular file
	Owner   string `json:"owner"`           // name or number of a user of the node
	Group   string `json:"group,omitempty"` // name or number; "": the primary group of the owner
	Mode    uint32 `json:"mode"`            // as for chmod, at most 0o7777
	Secret  bool   `json:"secret,omitempty"`
	Reload  string `json:"reload,omitempty"` // shell command for running nodes, after a change of the file
}

// Account is a user, a group, or a user and a group with the same name. A field without a value keeps the value of the
// image. An account without IDs only changes the user or the group of the image, such as the keys of root.
type Account struct {
	Name     string   `json:"name"`
	UID      *int     `json:"uid,omitempty"`      // not nil: the node must have the user
	GID      *int     `json:"gid,omitempty"`      // not nil: the node must have the group
	Group    string   `json:"group,omitempty"`    // name of the primary group; for a new user, Name by default
	Members  []string `json:"members,omitempty"`  // users that are added to the group
	FullName string   `json:"fullname,omitempty"` // the field GECOS
	Home     string   `json:"home,omitempty"`     // for a new user, /home/NAME by default
	Shell    string   `json:"shell,omitempty"`    // for a new user, /bin/bash by default
	Password string   `json:"password,omitempty"` // a hash as in /etc/shadow; a new user has no password by default
	SSHKeys  []string `json:"ssh_keys,omitempty"` // lines that are added to authorized_keys
	// Dates has the fields 3 to 8 of /etc/shadow: LAST:MIN:MAX:WARN:INACTIVE:EXPIRE.
	Dates string `json:"dates,omitempty"`
}

// MaxImageIDs limits the users, and the groups, that the heads store for an image version. Only nodes compare accounts with the rest.
const MaxImageIDs = 2000
