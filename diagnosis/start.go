package diagnosis

// startRules recognize on the console why an installed system does not start. They come before the rules for the effects, such as a
// kernel panic.
var startRules = []rule{
	{
		name: "library-missing", system: true, fields: softwareFields,
		node:     systemSays(`(?P<program>\S*(init|systemd|sshd)[\w-]*): error while loading shared libraries: (?P<library>[^:]+)`),
		heading:  "a library is missing from the image",
		cause:    "{program} of osimage {image} cannot load the library {library}",
		remedies: remedies{try("lchroot {image}", "install the package with the library in the image directory", ofImage, ofSettings)},
	},
	{
		name: "fstab", system: true, fields: softwareFields, node: stopsAtMount,
		heading: "a mount in /etc/fstab fails",
		cause:   "the operating system has stopped in emergency mode, because a line of /etc/fstab fails: {mount}",
		remedies: remedies{
			try("lchroot {image}", "correct /etc/fstab, or add the option nofail", ofImage, ofSettings),
			try("luna file list", "check whether a file of the cluster replaces /etc/fstab", ofSettings),
			try(showGroupLog, "show the changes of the postscript", ofImage, ofSettings),
		},
	},
	{
		name: "sshd-configuration", system: true, fields: softwareFields,
		node:    systemSays(`(?P<error>/\S*sshd_config\S* line \d+: (?i:bad|unsupported option "|missing|no argument|invalid|garbage|keyword|directive).*)`),
		heading: "the sshd configuration is invalid",
		cause:   "sshd refuses its configuration: {error}",
		remedies: remedies{
			try("luna file list", "check whether the file is a file of the cluster", ofSettings),
			try("lchroot {image}", "otherwise correct the file in the image directory", ofImage, ofSettings),
		},
	},
}

var (
	saysEmergency   = says(`emergency mode|Started emergency\.service|Give root password for maintenance|Control-D to continue`)
	saysFailedMount = says(`(?P<mount>(Failed to mount|Timed out waiting for device) .*?)\.?$`)
)

func stopsAtMount(n *node) *match {
	if saysEmergency(n) == nil {
		return nil
	}
	return saysFailedMount(n)
}

// systemSays is like says, but leaves a failed stage to the rules for the installer.
func systemSays(pattern string) func(*node) *match {
	find := says(pattern)
	return func(n *node) *match {
		if n.status.Failed {
			return nil
		}
		return find(n)
	}
}
