package released

import "strings"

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

// WideAdvice is the warning of the heads about the advice of an installer without the option --erase-others.
const WideAdvice = ". Warning: this installer is old, and its advice can erase more than necessary. " +
	"--erase-kept also erases the node's own kept data on the healthy disks. For better advice, pack the osimage again and restart the node"

// WarnOfWideAdvice adds WideAdvice to a refusal that advises --erase-kept without naming the loss. Other messages stay as they are.
// The text decides, because a waiting installer can be older than the version that its node should boot.
func WarnOfWideAdvice(message string) string {
	reasons, command, _ := strings.Cut(message, ToPermit)
	isWide := strings.Contains(reasons, DisksRefused) && strings.Contains(command, "--erase-kept") && !strings.Contains(reasons, OwnLoss)
	if !isWide || strings.Contains(reasons, WideAdvice) {
		return message
	}
	reasons, _, _ = strings.Cut(reasons, ToAdopt)
	return reasons + WideAdvice + message[len(reasons):]
}
