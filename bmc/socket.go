package bmc

import (
	"encoding/binary"
	"net"
	"sync/atomic"
	"time"

	"github.com/bougou/go-ipmi/pkg/crypto"
	"github.com/bougou/go-ipmi/pkg/types"
)

// socket is a UDP connection with a BMC. Read drops packets that are damaged or forged, because the library decrypts
// packets without a check, and panics if the length or the padding is wrong.
type socket struct {
	*net.UDPConn
	suite  types.CipherSuiteID
	rakp1  []byte       // RAKP Message 1, which contains input for the keys
	k1, k2 []byte       // keys for authentication and encryption (§13.32); nil during the login
	heard  *atomic.Bool // if not nil, set by a valid packet
}

const (
	headerSize  = 16 // RMCP header and session header (§13.6)
	messageType = 5  // offset of the payload type
	encrypted   = 1 << 7
	authentic   = 1 << 6
)

// Dial implements the library's proxy.Dialer. So the library uses an existing connection, which also supports IPv6.
func (s *socket) Dial(string, string) (net.Conn, error) { return s, nil }

// SetDeadline limits only the wait for an answer. The library leaves the deadline of its last request in place, and a
// console still writes to the socket long after that.
func (s *socket) SetDeadline(t time.Time) error { return s.SetReadDeadline(t) }

// Write sends a packet.
func (s *socket) Write(packet []byte) (int, error) {
	if packet[messageType] == byte(types.PayloadTypeRAKPMessage1) {
		s.rakp1 = packet[headerSize:]
	}
	return s.UDPConn.Write(packet)
}

// Read waits for a valid packet.
func (s *socket) Read(buffer []byte) (int, error) {
	for {
		n, err := s.UDPConn.Read(buffer)
		if err != nil {
			return n, err
		}
		if s.valid(buffer[:n]) {
			if s.heard != nil {
				s.heard.Store(true)
			}
			return n, nil
		}
	}
}

// loggedIn derives the keys of the session after the login. random is the random number of the BMC.
func (s *socket) loggedIn(user, password string, random [16]byte) (err error) {
	algorithm, _, _, _ := types.GetCipherSuiteAlgorithms(s.suite)
	_, s.k1, s.k2, err = crypto.DeriveSessionKeys(algorithm, s.rakp1[8:24], random[:], s.rakp1[24], user, crypto.PadPassword20([]byte(password)))
	return err
}

// valid reports whether the library can parse the packet. During the login, valid accepts only messages of the login.
// After the login, the packet must have the authentication code of the session.
func (s *socket) valid(packet []byte) bool {
	if len(packet) < headerSize || packet[3] != byte(types.MessageClassIPMI) || packet[4] != byte(types.AuthTypeRMCPPlus) {
		return false
	}
	payload, kind := packet[headerSize:], packet[messageType]
	if s.k1 == nil {
		switch types.PayloadType(kind) {
		case types.PayloadTypeRmcpOpenSessionResponse, types.PayloadTypeRAKPMessage2, types.PayloadTypeRAKPMessage4:
			return true
		}
		return false
	}
	_, algorithm, _, _ := types.GetCipherSuiteAlgorithms(s.suite)
	size, _ := crypto.IntegrityAuthCodeLen(algorithm)
	end, length := len(packet)-size, int(binary.LittleEndian.Uint16(packet[headerSize-2:]))
	if kind&authentic == 0 || headerSize+length > end {
		return false
	}
	code, err := crypto.SessionIntegrityAuthCode(algorithm, packet[4:end], s.k1, "")
	if err != nil || !crypto.Equal(code, packet[end:]) {
		return false
	}
	if kind&encrypted == 0 {
		return true
	}
	if length%16 != 0 {
		return false
	}
	_, err = crypto.DecryptAESPayload(payload[:length], s.k2)
	return err == nil
}
