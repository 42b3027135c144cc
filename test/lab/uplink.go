package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
)

// Uplink is the cable between the switch of a rack and the switch of the network "lan".
type Uplink struct {
	lab     *Lab
	in, out string // the ports that send into the rack and out of the rack
}

// Uplink connects a network to the network "lan", with a rate in Mbit/s for each direction. 0 is unlimited.
func (l *Lab) Uplink(ctx context.Context, network string, rateMbit int) (*Uplink, error) {
	rack, err := l.network(ctx, network)
	if err != nil {
		return nil, err
	}
	center, err := l.network(ctx, "")
	if err != nil {
		return nil, err
	}
	u := &Uplink{lab: l, in: "d-" + network, out: "u-" + network}
	err = ip(ctx, l.bridges(),
		"link add "+u.in+" type veth peer name "+u.out,
		"link set "+u.in+" master "+center+" up",
		"link set "+u.out+" master "+rack+" up")
	if err != nil {
		return nil, err
	}
	// The burst covers 4 ms of a fast link. With less, the timer of the queue would limit the rate.
	queue := fmt.Sprintf("tbf rate %dmbit burst %dkb latency 30ms", rateMbit, max(40, rateMbit/2))
	if rateMbit == 0 {
		queue = "pfifo" // counts the bytes
	}
	return u, tc(ctx, l.bridges(), "qdisc add dev "+u.in+" root "+queue, "qdisc add dev "+u.out+" root "+queue)
}

// Bytes returns the bytes that have entered and left the rack, with their headers.
func (u *Uplink) Bytes(ctx context.Context) (in, out int64, err error) {
	if in, err = u.sent(ctx, u.in); err != nil {
		return 0, 0, err
	}
	out, err = u.sent(ctx, u.out)
	return in, out, err
}

func (u *Uplink) sent(ctx context.Context, port string) (int64, error) {
	var queues [1]struct{ Bytes int64 }
	text, err := exec.CommandContext(ctx, "tc", "-n", u.lab.bridges(), "-s", "-j", "qdisc", "show", "dev", port).Output()
	if err == nil {
		err = json.Unmarshal(text, &queues)
	}
	if err != nil {
		return 0, fmt.Errorf("read the sent bytes of port %s: %w", port, err)
	}
	return queues[0].Bytes, nil
}
