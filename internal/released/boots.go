package released

import "strings"

// A report of a node has no code for the reason of a failure. Installers and heads of all releases send these sentences, or parts
// of sentences, and the heads store them with the boots of the node.

// The messages of a boot that does not start the installer in the usual way. The state machine compares them.
const (
	LocalBoot = "boots from its own disk"
	Service   = "starts a shell instead of an installation" // a node in service mode
	Kexec     = "starts its kernel by kexec"                // the running system starts the next kernel

	StartsEntry = "has started netboot entry " // the name follows, and AndInstalls if it applies
	AndInstalls = ", which installs a system"
)

// The reasons for which a head refuses a boot.
const (
	OfEntry       = "netboot entry '" // begins each reason for which an entry cannot start
	ForeignData   = "a netboot entry may have written to the disks, and the partscript could erase its data"
	KernelRefused = "GRUB refuses the kernel"
	InitrdRefused = "GRUB cannot start the kernel with its initrd"
	OldInstaller  = "the installer is from an earlier release of Luna"
	CannotBoot    = "cannot boot yet" // on the console, after the name of the node
	Architecture  = "the machine has the architecture"

	OtherArchitecture Sentence = Architecture + ` {machine:\w+}, but version {version} of osimage '{image}' is for {arch:\w+}`
)

// The failures of the installer.
const (
	ScriptFailed   Sentence = `the {script:\w+script} failed: `
	NoInit         Sentence = "cannot start the system of osimage '{image}': "
	NoMemory       Sentence = `needs {need:\d+} MiB of memory, but only {free:\d+}`
	NoSpace        Sentence = "has {free} MiB free, but the tree"
	NothingMounted Sentence = "nothing is mounted on {path}:"
	Stalled        Sentence = "no data received for {time}, at"

	LostData    = "the disk has lost data"
	WrongHash   = "does not have the hash"
	WrongSum    = "the sha256 of the file is"
	NoLinkAtAll = "no network interface has a link"
	NoLink      = "has no link after"
	Waits       = ". The node waits" // follows the reason of a failure
)

// What other heads say in the events of a machine, and about its BMC.
const (
	AddressInUse = "address in use"
	SelectSystem = "bmc_system=ID"
)

// RefusesForeignData reports whether a boot has failed because the disks have data that is not from this node.
func RefusesForeignData(message string) bool {
	_, command, _ := strings.Cut(message, ToPermit)
	needsWipe := strings.Contains(command, " --wipe") || strings.Contains(command, " --erase-others")
	isForeign := (needsWipe || strings.Contains(message, ToAdopt)) && !strings.Contains(message, OwnLoss)
	return strings.Contains(message, ForeignData) || (strings.Contains(message, DisksRefused) && isForeign)
}
