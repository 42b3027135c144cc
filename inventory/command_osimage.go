package inventory

// PublishVersion adds a built version of an osimage. At first only one head holds the version.
type PublishVersion struct {
	OSImage string       `json:"osimage"`
	Version ImageVersion `json:"version"` // ID, Created, KernVer, artifacts, UnpackedSize
	Head    string       `json:"head"`
	// Follows is the mark of the newest version at the start of the build, or "" if there was none. Nil sets no condition.
	Follows *string `json:"follows,omitempty" since:"9"`
	Promote bool    `json:"promote,omitempty" since:"12"` // for all groups
}

func (c PublishVersion) Validate() error {
	if len(c.Version.ID) != 16 {
		return invalid("osimage", c.OSImage, "'%s' is not a version ID", c.Version.ID)
	}
	for _, a := range c.Version.Artifacts() {
		if len(a.SHA256) != 64 || a.Size <= 0 || len(a.Descriptor) == 0 {
			return invalid("osimage", c.OSImage, "version %s has an incomplete artifact", c.Version.ID)
		}
	}
	return nil
}

// RecordHolder records whether a head has a version on disk.
type RecordHolder struct {
	Version string `json:"version"`
	Head    string `json:"head"`
	Held    bool   `json:"held"`
}

func (c RecordHolder) Validate() error { return nil }

// DeleteVersion deletes a version from the state. The heads then delete the artifacts.
type DeleteVersion struct {
	Version string `json:"version"`
}

func (c DeleteVersion) Validate() error { return nil }
