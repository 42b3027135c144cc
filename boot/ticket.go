package boot

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/clustervision/luna/inventory"
)

// A boot ticket proves that a request comes from the firmware of a machine. Only DHCP replies to firmware contain
// a ticket. Ordinary users of a node cannot read DHCP replies, because the replies go to a port below 1024. The
// machine sends the ticket with each request until its kernel runs. Any head can check a ticket without stored state.
//
// A ticket consists of a version (1 byte), the machine's MAC address (6), the time in Unix seconds (4; 0: never
// expires) and the start of an HMAC-SHA256 with the cluster's boot key (13), in base64url. The 32 characters fit into
// the file name of a DHCP reply, and into the first script, which is a single TFTP packet.
const (
	ticketVersion = 1
	ticketHeader  = 1 + 6 + 4
	ticketSize    = ticketHeader + 13
)

// TicketLife is the lifetime of a ticket. A machine in the boot menu gets a new ticket about every two minutes. The
// lifetime also covers differences between the clocks of the heads.
const TicketLife = 24 * time.Hour

// Errors of CheckTicket.
var (
	ErrTicketMissing = errors.New("only a machine that boots can ask for this, with the boot ticket that DHCP gave it: see luna node show NODE --script boot")
	ErrTicketWrong   = errors.New("the boot ticket is not of this cluster: the machine must ask DHCP again")
	ErrTicketExpired = fmt.Errorf("the boot ticket is older than %d hours by the clock of this head: the machine must ask DHCP again", int(TicketLife.Hours()))
)

// NewTicket returns a ticket for the machine. A ticket with the zero time never expires. Such tickets are for the
// configuration of another DHCP server.
func NewTicket(s inventory.Secrets, mac inventory.MAC, now time.Time) string {
	hw, err := net.ParseMAC(string(mac))
	if err != nil || len(hw) != 6 || len(s.BootKey) == 0 {
		return ""
	}
	seconds := uint32(0)
	if !now.IsZero() {
		seconds = uint32(now.Unix())
	}
	b := append(make([]byte, 0, ticketSize), ticketVersion)
	b = binary.BigEndian.AppendUint32(append(b, hw...), seconds)
	return base64.RawURLEncoding.EncodeToString(append(b, sign(s.BootKey, ticketWord, b)[:ticketSize-ticketHeader]...))
}

// CheckTicket returns the MAC address of the machine to which the ticket was given.
func CheckTicket(s inventory.Secrets, ticket string, now time.Time) (inventory.MAC, error) {
	if ticket == "" {
		return "", ErrTicketMissing
	}
	b, err := base64.RawURLEncoding.DecodeString(ticket)
	if err != nil || len(b) != ticketSize || b[0] != ticketVersion || !signed(s, ticketWord, b[:ticketHeader], b[ticketHeader:]) {
		return "", ErrTicketWrong
	}
	if seconds := binary.BigEndian.Uint32(b[7:]); seconds != 0 && now.Sub(time.Unix(int64(seconds), 0)).Abs() > TicketLife {
		return "", ErrTicketExpired
	}
	return inventory.ParseMAC(net.HardwareAddr(b[1:7]).String())
}

// cardOf returns the MAC address in a ticket that has passed CheckTicket, or "" for a masked ticket.
func cardOf(ticket string) inventory.MAC {
	b, err := base64.RawURLEncoding.DecodeString(ticket)
	if err != nil || len(b) != ticketSize {
		return ""
	}
	return inventory.MAC(net.HardwareAddr(b[1:7]).String())
}

// timeOf returns the time in a ticket that has passed CheckTicket, or 0 for a masked ticket.
func timeOf(ticket string) uint32 {
	b, err := base64.RawURLEncoding.DecodeString(ticket)
	if err != nil || len(b) != ticketSize {
		return 0
	}
	return binary.BigEndian.Uint32(b[7:])
}

// Prefixes of signed messages. They prevent that a ticket is accepted as a token.
const (
	ticketWord = "luna boot ticket\x00"
	tokenWord  = "luna boot token\x00"
)

// sign returns the HMAC-SHA256 of a word and a message.
func sign(key []byte, word string, message []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(word))
	mac.Write(message)
	return mac.Sum(nil)
}

// signed reports whether a signature was made with a boot key of the cluster. The signature may be truncated.
func signed(s inventory.Secrets, word string, message, signature []byte) bool {
	for _, key := range s.BootKeys() {
		if len(key) > 0 && hmac.Equal(signature, sign(key, word, message)[:len(signature)]) {
			return true
		}
	}
	return false
}
