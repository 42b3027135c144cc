package mesh

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/clustervision/luna/agent/identity"
)

// addressInterval is the time between two checks of the addresses of the machine.
const addressInterval = 2 * time.Second

// watchAddress warns while the machine lacks the address of the head. Open sockets get no error in this case.
func (m *Mesh) watchAddress(ctx context.Context) {
	for ok := true; ok; ok = Sleep(ctx, addressInterval) {
		err := checkAddress(m.head.Address)
		if m.Warnings.Set("address", err) && err != nil {
			m.Log.Warn("this head has lost its address", "err", err)
		}
	}
}

func checkAddress(a netip.Addr) error {
	if a.IsLoopback() { // all of 127.0.0.0/8 is local
		return nil
	}
	if _, ok := identity.Interfaces()[a]; ok {
		return nil
	}
	return fmt.Errorf("no active interface has the address %s of this head", a)
}
