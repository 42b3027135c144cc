package fsm

import "github.com/clustervision/luna/inventory"

// A head applies old entries again after a start, and a new head may get the whole log. The files replay*.go have what only these
// entries need. In the other files, a branch with predates or isFormat1 never runs for a new command.

// The first format of each rule.
const (
	formatFinalRequests   = 9 // an ended request for disks cannot return
	formatRestartsOverSSH = 9 // reports and answers to pings can arrive before or after the record of a restart
	formatVersionSerials  = 9 // the state machine numbers the versions of an osimage
	formatAccountRenames  = 9 // members, primary groups and the owners of files follow the rename of an account

	formatSentSettings   = 10 // a restore marks the status of each node
	formatFailedVersions = 10 // the heads record which versions have run, and keep the last good version
	formatLateLogins     = 10 // the record of a login by a head keeps the refusals of the BMC
	formatMachines       = 10 // a new MAC address ends the tokens and the results of the earlier machine
	formatImpliedRoots   = 10 // a reinstall request ends with the root that a partscript implies, and the heads record the run of a partscript
	formatUsedAddresses  = 10 // the heads record the addresses that machines have, and reserve the old ones
	formatNewPasswords   = 10 // a restore and a fixed password end the numbers of the derived passwords of BMCs
	formatDHCPv6         = 10 // an IPv6 network can have DHCP
	formatBMCVLANs       = 10 // the interface BMC can have a VLAN ID
	formatMinimalMoves   = 10 // addresses inside the new prefix of a network stay

	formatStaging   = 11 // the heads keep the versions that were proven last
	formatUnplugged = 11 // the address of an unbooted machine waits for no head

	formatLateReports   = 12                            // a node stays off after a report from before it was switched off
	formatGroupVersions = inventory.FormatGroupVersions // each group stores its version
	formatFileDrafts    = inventory.FormatFileDrafts    // a change of a file is a draft once a node has come up
)

// predates reports whether a command is from before a format.
func predates(tx *inventory.Tx, format int) bool { return tx.Format() < format }

// isFormat1 reports whether a command is from release 033978d. The next format that a log can have is 8.
func isFormat1(tx *inventory.Tx) bool { return tx.Format() == 1 }

// enterFormat raises the format of the state to that of a command, and converts the state.
func enterFormat(tx *inventory.Tx, e inventory.Envelope) {
	before := tx.Format()
	tx.Enter(e.Version, e.At)
	if before < 10 && tx.Format() >= 10 {
		convertTo10(tx, e.At)
	}
	if before < 12 && tx.Format() >= 12 {
		convertTo12(tx)
	}
}

// followBefore11 is follow for the formats before 11.
func followBefore11(tx *inventory.Tx, e inventory.Envelope, index uint64) error {
	if !predates(tx, formatUsedAddresses) {
		if err := followAddresses(tx); err != nil {
			return err
		}
	}
	if !predates(tx, formatFinalRequests) {
		endRequests(tx, e)
	}
	if !predates(tx, formatMachines) {
		followMachines(tx, e.At)
	}
	tx.Retire(index)
	tx.FollowImages()
	followUploads(tx)
	return nil
}
