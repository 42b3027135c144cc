package lab

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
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

// UseCubic selects the congestion control. A namespace can select only from the list of the machine.
func (h *Host) UseCubic() error {
	const list = "/proc/sys/net/ipv4/tcp_allowed_congestion_control"
	text, err := os.ReadFile(list)
	if err != nil {
		return err
	}
	if !slices.Contains(strings.Fields(string(text)), "cubic") {
		if err := os.WriteFile(list, append([]byte("cubic "), text...), 0); err != nil {
			return err
		}
	}
	return h.Do(func() error { return os.WriteFile("/proc/sys/net/ipv4/tcp_congestion_control", []byte("cubic"), 0) })
}
