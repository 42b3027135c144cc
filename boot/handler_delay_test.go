package boot

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestDelayedInstallations: node001 would be installed, and node002 boots from its disk.
func TestDelayedInstallations(t *testing.T) {
	s := newSignedServer(t)
	delay := errors.New("may have old settings")
	s.Delay = func() error { return delay }
	script := func(mac inventory.MAC) string { return "/luna?step=discovery&hwdata=none&ticket=" + ticketOf(mac) }
	answers := func(path string, want int) {
		t.Helper()
		r := s.ask("GET", path, fromNode1, nodeToken, "")
		if body := read(t, r); r.StatusCode != want {
			t.Errorf("%s: %s %.200q", path, r.Status, body)
		}
	}
	installations := []string{script(macOne), script(macOne) + "&type=syslinux", "/plan?node=node001", "/luna?step=install&node=node001"}

	for _, path := range installations {
		answers(path, http.StatusServiceUnavailable)
	}
	if got := s.tftp(ConfigPrefix+ticketOf(macOne), fromNode1); got != "" {
		t.Errorf("petitboot gets %q", got)
	}
	if s.reports != nil {
		t.Errorf("the wait is reported as %q", s.reports)
	}
	if got := s.bootScript(macOne, ""); got != "" || s.reports != nil {
		t.Errorf("GRUB gets %q, and the reports are %q", got, s.reports)
	}
	// Without these files, the firmware would continue with its next device.
	answers("/luna?step=boot&ticket="+ticketOf(macOne), http.StatusOK)
	for _, name := range []string{firstPrefix + ticketOf(macOne), dirOf(macOne) + "shimx64.efi", dirOf(macOne) + "grubx64.efi", dirOf(macOne) + "grub.cfg"} {
		if s.tftp(name, fromNode1) == "" {
			t.Errorf("%s is refused", name)
		}
	}
	if got := read(t, s.ask("GET", script(macTwo), fromNode1, "", "")); !strings.Contains(got, "boots from its own disk") {
		t.Errorf("the node with localboot gets %q", got)
	}

	delay = nil
	for _, path := range installations {
		answers(path, http.StatusOK)
	}
	if got := s.bootScript(macOne, ""); !strings.Contains(got, "node001 boots") {
		t.Errorf("after the delay, GRUB gets %q", got)
	}

	delay = errors.New("may have old settings")
	n := *mustNode(t, s.inv, "node001")
	n.Netboot = 90
	s.put(&n)
	for after, want := range map[*string]int{nil: http.StatusServiceUnavailable, new("disk"): http.StatusServiceUnavailable, new("osimage"): http.StatusOK} {
		s.put(&inventory.Netboot{ID: 90, Name: "tool", Script: "#!ipxe", After: after})
		answers(script(macOne), want)
	}
}
