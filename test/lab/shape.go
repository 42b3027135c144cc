package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
)

// Shape is like [Host.Limit], for measurements. The cards get a small burst, and new connections use cubic, because the kernel of
// this machine may have a different default than the kernels of a cluster.
func (h *Host) Shape(ctx context.Context, rateMbit int) error {
	if err := h.UseCubic(); err != nil {
		return fmt.Errorf("lab: select cubic on %s: %w", h.name, err)
	}
	return h.each(ctx, "shape", func(k *link, ctx context.Context) error {
		k.rate = rateMbit
		k.burst = max(20, rateMbit/2) // 4 ms of a fast link. With less, the timer of the queue would limit the rate
		maxPacket := min(1<<16, 800*k.burst)
		if err := ip(ctx, k.namespace, fmt.Sprintf("link set %s gso_max_size %d", k.card, maxPacket)); err != nil {
			return err
		}
		return k.restore(ctx)
	})
}

// allowedList serializes the changes of tcp_allowed_congestion_control.
var allowedList sync.Mutex

// UseCubic selects the congestion control. A namespace can select only from the list of the machine, so cubic is added to the list
// for a moment. If a container forbids that, the host keeps the default of the machine.
func (h *Host) UseCubic() error {
	allowedList.Lock()
	defer allowedList.Unlock()
	restore := ChangeSysctl("net/ipv4/tcp_allowed_congestion_control", func(list string) string { return "cubic " + list })
	defer restore()
	err := h.Do(func() error { return os.WriteFile("/proc/sys/net/ipv4/tcp_congestion_control", []byte("cubic"), 0) })
	if errors.Is(err, os.ErrPermission) {
		return nil
	}
	return err
}
