package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"time"
)

// SetCarrier switches the link of the first network card. Unlike [Machine.Cut], the driver of the machine detects the change.
// The machine needs [MachineConfig.Monitor].
func (m *Machine) SetCarrier(ctx context.Context, up bool) error {
	command := fmt.Sprintf(`{"execute": "set_link", "arguments": {"name": "n0", "up": %t}}`, up)
	if err := m.monitor(ctx, command); err != nil {
		return fmt.Errorf("lab: set the link of machine %s: %w", m.name, err)
	}
	return nil
}

// unplug removes the link of a card before the first instruction of the machine, and starts the machine.
func (m *Machine) unplug(ctx context.Context, card int) error {
	command := fmt.Sprintf(`{"execute": "set_link", "arguments": {"name": "n%d", "up": false}}`, card-1)
	for {
		err := m.monitor(ctx, command)
		if err == nil {
			return m.monitor(ctx, `{"execute": "cont"}`)
		}
		if ctx.Err() != nil || !m.Running() {
			return fmt.Errorf("%w%s", err, m.qemuErrors())
		}
		time.Sleep(20 * time.Millisecond) // QEMU has not opened its socket yet
	}
}

// PressPowerButton sends the ACPI event of the power button. The machine needs [MachineConfig.Monitor].
func (m *Machine) PressPowerButton(ctx context.Context) error {
	return m.monitor(ctx, `{"execute": "system_powerdown"}`)
}

// monitor runs a command of the QEMU Machine Protocol.
func (m *Machine) monitor(ctx context.Context, command string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", m.file("qmp"))
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if _, err := fmt.Fprintln(conn, `{"execute": "qmp_capabilities"}`, command); err != nil {
		return err
	}
	messages := json.NewDecoder(conn)
	for answers := 0; answers < 2; {
		var message map[string]json.RawMessage
		switch err := messages.Decode(&message); {
		case err != nil:
			return err
		case message["error"] != nil:
			return errors.New(string(message["error"]))
		case message["return"] != nil:
			answers++
		}
	}
	return nil
}
