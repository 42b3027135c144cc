package bmc

import (
	"bytes"
	"testing"

	"github.com/bougou/go-ipmi/pkg/crypto"
	"github.com/bougou/go-ipmi/pkg/protocol"
	"github.com/bougou/go-ipmi/pkg/types"
)

// TestValidPackets verifies that a socket drops packets of a faulty BMC, which have the correct authentication code.
func TestValidPackets(t *testing.T) {
	t.Parallel()
	k1, k2, iv := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32), make([]byte, 16)
	encrypt := func(padded []byte) []byte {
		text, err := crypto.EncryptAES(padded, k2[:16], iv)
		if err != nil {
			t.Fatal(err)
		}
		return append(iv[:16:16], text...)
	}
	correct := encrypt(crypto.PadAES([]byte("an answer of the BMC")))
	for _, tt := range []struct {
		name    string
		flags   byte
		payload []byte
		valid   bool
	}{
		{"correct", encrypted | authentic, correct, true},
		{"without encryption", authentic, []byte("an answer"), true},
		{"without authentication", encrypted, correct, false},
		{"empty", encrypted | authentic, nil, false},
		{"without text", encrypted | authentic, iv, false},
		{"half a block", encrypted | authentic, correct[:len(correct)-8], false},
		{"padding longer than the text", encrypted | authentic, encrypt(bytes.Repeat([]byte{16}, 16)), false},
	} {
		packet := protocol.BuildRMCPPlusPacket(byte(types.PayloadTypeIPMI), tt.flags, 1, 1, tt.payload)
		code, err := crypto.SessionIntegrityAuthCode(types.IntegrityAlg_HMAC_SHA256_128, packet[4:], k1, "")
		if err != nil {
			t.Fatal(err)
		}
		packet = append(packet, code...)
		s := &socket{suite: types.CipherSuiteID17, k1: k1, k2: k2}
		if got := s.valid(packet); got != tt.valid {
			t.Errorf("%s: valid returned %v", tt.name, got)
		}
		packet[len(packet)-1]++
		if s.valid(packet) {
			t.Errorf("%s: the socket accepts a wrong authentication code", tt.name)
		}
	}
}
