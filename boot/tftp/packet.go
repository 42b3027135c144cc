package tftp

import (
	"encoding/binary"
	"strings"
)

// Opcodes of RFC 1350 and RFC 2347.
const (
	opRead      = 1
	opWrite     = 2
	opData      = 3
	opAck       = 4
	opError     = 5
	opOptionAck = 6
)

// Codes of errors.
const (
	codeNotFound        = 1
	codeUnknownTransfer = 5
)

// Lengths in bytes.
const (
	ipv4Header = 20
	ipv6Header = 40
	udpHeader  = 8
	header     = 4 // the opcode, and the number of a block or an error
	// defaultBlock is the size of a block without the option blksize. It fits into the smallest MTU.
	defaultBlock = 512
	minBlock     = 8
	maxBlock     = 65464
)

// packetOf returns the beginning of a packet.
func packetOf(words ...uint16) (b []byte) {
	for _, w := range words {
		b = binary.BigEndian.AppendUint16(b, w)
	}
	return b
}

// errorPacket returns a packet that ends a transfer.
func errorPacket(code uint16, text string) []byte {
	return append(packetOf(opError, code), text[:min(len(text), defaultBlock-1)]+"\x00"...)
}

// errorText returns the message in an error packet.
func errorText(packet []byte) string {
	return strings.TrimRight(string(packet[header:]), "\x00")
}

// request asks for a file.
type request struct {
	name    string
	isWrite bool
	isText  bool              // the mode is netascii
	options map[string]string // by name in lower case
}

// parseRequest returns false for any other packet.
func parseRequest(packet []byte) (request, bool) {
	if len(packet) < header {
		return request{}, false
	}
	opcode := binary.BigEndian.Uint16(packet)
	fields := strings.Split(string(packet[2:]), "\x00")
	if opcode != opRead && opcode != opWrite || len(fields) < 2 {
		return request{}, false
	}
	r := request{name: fields[0], isWrite: opcode == opWrite, isText: strings.EqualFold(fields[1], "netascii"), options: map[string]string{}}
	for i := 2; i+1 < len(fields); i += 2 {
		r.options[strings.ToLower(fields[i])] = fields[i+1]
	}
	return r, true
}
