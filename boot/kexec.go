package boot

import (
	"fmt"

	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

// MessageKexec is the message of StageBootRequest for a node whose running system starts the next kernel.
const MessageKexec = nodestate.MessageKexec

// Kexec has the values of the boot script for a node that starts its kernel without firmware.
type Kexec struct {
	Version     string
	Args        string // kernel command line
	SmallInitrd bool   // the node can start with the small initrd
	Token       []byte // archive with the boot token, which comes before the initrd
}

// Refusal returns the reason why the node cannot boot its osimage, or nil.
func Refusal(s Site, n *inventory.Node) error {
	_, err := s.kernel(n, masked)
	return err
}

// KexecOf returns what the boot script would give to the node. The error says why the node must use its firmware.
func KexecOf(s Site, n *inventory.Node) (Kexec, error) {
	if s.Inventory.BootsLocally(n) {
		return Kexec{}, fmt.Errorf("the node %s", MessageLocalBoot)
	}
	data, err := s.kernel(n, masked)
	if err != nil {
		return Kexec{}, err
	}
	// The command line is an argument of the program kexec, so the users of the running system could read a token in it.
	if v, _ := s.Inventory.Version(data.Version); !v.TokenInInitrd {
		return Kexec{}, fmt.Errorf("version %s was packed with --copy_boot, or by an early release of Luna", v.ID)
	}
	return Kexec{data.Version, data.Args, data.SmallInitrd, tokenArchive(newToken(s.Inventory, n, NodeToken))}, nil
}
