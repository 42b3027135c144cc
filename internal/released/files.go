package released

// The comments by which an installer or a sync finds the lines that an earlier one has written into the files of a node.
const (
	DisksBegin     = "# The declared disks, written by luna-install.\n"
	DisksEnd       = "# End of the declared disks.\n"
	MountsBegin    = "# Written by luna-install from what the partscript mounted. An entry for / outside of these lines replaces them.\n"
	MountsEnd      = "# End of the lines of luna-install.\n"
	GrubBegin      = "# The kernel options of the node, written by luna-install.\n"
	KeysBegin      = "# BEGIN" + OfKeys + ": changes up to END are lost\n"
	KeysEnd        = "# END" + OfKeys + "\n"
	ServerReplaced = "# replaced by luna-install: "
	ServerAdded    = "# added by luna-install:\n"
	OfKeys         = " keys from Luna"
)
