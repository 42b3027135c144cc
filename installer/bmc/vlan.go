package bmc

import (
	"context"
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/clustervision/luna/plan"
)

// The LAN parameter for the VLAN, and its bits (23.2).
const (
	vlanParameter       = 20
	vlanEnabled, vlanID = 1 << 15, 1<<12 - 1
)

// vlan sets the 802.1Q tag of the BMC. It returns the value for the report, and whether the BMC has changed.
func (b bmcSetup) vlan(ctx context.Context, p plan.BMC) (confirmed *int, changed bool, _ error) {
	const name, untagged = "802.1q VLAN ID", "off"
	if p.VLAN == nil && p.FormerVLAN == 0 {
		return nil, false, nil
	}
	id, want := 0, untagged
	if p.VLAN != nil && *p.VLAN != 0 {
		id = *p.VLAN
		want = strconv.Itoa(id)
	}
	read := func() (values, error) {
		have, err := b.readVLAN(ctx, p.NetChannel)
		isOfSite := p.VLAN == nil && have != p.FormerVLAN // somebody has set this VLAN by hand, so it counts as correct
		return values{name: choose(have == 0 || isOfSite, untagged, strconv.Itoa(have))}, err
	}
	changed, err := b.ensure(ctx, read, setting{name: name, want: want, set: fmt.Sprintf("lan set %d vlan id %s", p.NetChannel, want)})
	if err != nil {
		return nil, changed, fmt.Errorf("set the VLAN to %s: %w", want, err)
	}
	return &id, changed, nil
}

// readVLAN returns the VLAN ID of a channel, or 0 if the channel is untagged. A BMC without the parameter is untagged.
func (b bmcSetup) readVLAN(ctx context.Context, channel int) (int, error) {
	const unsupportedParameter = "0x80"
	data, err := b.raw(ctx, 3, 0x0c, 0x02, channel, vlanParameter, 0, 0)
	if answered(err, unsupportedParameter) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	tag := binary.LittleEndian.Uint16(data[1:]) // after the revision
	if tag&vlanEnabled == 0 {
		return 0, nil
	}
	return int(tag & vlanID), nil
}
