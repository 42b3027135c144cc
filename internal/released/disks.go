package released

// DisksRefused begins the last line of the message of an installer that does not write to the disks. The lines before begin with
// DiskLine, and describe one disk each.
const (
	DisksRefused = "nothing was written to the disks: "
	DiskLine     = "disk "
	Selected     = "selected for " // in the line of a disk that the layout uses
)

// OtherCard begins the refusal of a machine without the card in the mac of its node. The address of its boot card follows.
const OtherCard = "the machine has the card "

// OtherOwner is in the line of a disk whose partitions Luna has created for another node.
const OtherOwner = "a different node or cluster"

// These texts begin the sentences that can follow the reasons of a refusal, in this order. Heads of all releases read the last two.
const (
	OwnLoss  = ". The node would lose its own kept " // mount points follow
	ToAdopt  = ". To keep the data: "                // a command follows
	ToPermit = ". To permit this: "                  // a command follows
)
