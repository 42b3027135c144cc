package tftp

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
)

// TestClient verifies that Fetch distinguishes an error of the server from a missing answer.
func TestClient(t *testing.T) {
	s := start(t, &content{files: map[string][]byte{"snponly.efi": random(70_000)}})
	server := netip.MustParseAddrPort(s.Addr().String())
	if err := Fetch(t.Context(), server, "snponly.efi"); err != nil {
		t.Error(err)
	}
	if _, isNetwork := errors.AsType[net.Error](Fetch(t.Context(), server, "missing")); isNetwork {
		t.Error("a missing file is a network error")
	}
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if err := Fetch(late, server, "snponly.efi"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	silent, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	err = Fetch(t.Context(), silent.LocalAddr().(*net.UDPAddr).AddrPort(), "snponly.efi")
	if failed, isNetwork := errors.AsType[net.Error](err); !isNetwork || !failed.Timeout() {
		t.Errorf("without an answer: %v", err)
	}
}
