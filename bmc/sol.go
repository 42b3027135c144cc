package bmc

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/bougou/go-ipmi/pkg/command/app"
	"github.com/bougou/go-ipmi/pkg/command/transport"
	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/clustervision/luna/internal/sleep"
)

// Serial over LAN (SOL, §15): the BMC sends the output of the serial port in packets with the sequence numbers 1 to 15,
// and repeats a packet until the console acknowledges the packet. The console sends input in the same way.
//
// The library has functions for SOL, too, but needs a packet every 100 ms and a goroutine for each BMC.

const (
	openConsole Op = "console" // only for the errors of a session

	solInstance = 1
	// maxInput is the number of bytes in a packet to the BMC. Some BMCs have a buffer of 32 bytes.
	maxInput = 16
	// maxBuffered limits the input that the BMC has not accepted yet.
	maxBuffered = 4 << 10

	// resendInterval doubles up to maxResendInterval while the BMC is silent, because a BMC refuses the packets of a session after
	// 16 lost packets (§6.12.13).
	resendInterval    = 500 * time.Millisecond
	maxResendInterval = 4 * time.Second
	// maxIgnored is the number of times that a BMC ignores a packet, although it answers other requests. Then the BMC expects a
	// different sequence number, and only a new session helps: OpenBMC drops all other numbers without an answer.
	maxIgnored = 6

	// keepAliveInterval is shorter than the session timeout of BMCs, 60 seconds (§6.12.15).
	keepAliveInterval = 10 * time.Second
	// silenceTimeout is the time without a packet from the BMC after which a console ends.
	silenceTimeout = 3 * keepAliveInterval

	takeAttempts = 20 // some BMCs need a second to end the session of another client
	takePause    = 200 * time.Millisecond
)

// The kinds of errors of a [Console].
var (
	// ErrConsoleInUse: the BMC has a console session with a different client. A BMC supports a single console session.
	ErrConsoleInUse = errors.New("another client uses the serial console")
	// ErrNoSOL: serial over LAN is missing or disabled.
	ErrNoSOL = errors.New("the BMC offers no serial console")
)

// Console is a connection to the serial port of a machine.
type Console struct {
	session *session
	id      int32 // in Consoles
	owner   uint32
	output  func([]byte)
	ended   func(error)
	all     *Consoles

	mu      sync.Mutex
	closed  bool
	heard   time.Time // last packet of the BMC
	alive   time.Time // last keep-alive request
	outSeq  uint8     // sequence number of packet
	packet  []byte    // input without an acknowledgement; nil if there is none
	sent    time.Time
	pause   time.Duration // until packet is sent again
	ignored int           // sends of packet after which the BMC has answered only other requests
	input   []byte        // input after packet
	inSeq   uint8         // last sequence number of the BMC
	inCount uint8         // accepted bytes of the packet with the number inSeq
}

// activate connects the session with the serial port (§24.1). With take, activate ends the session of another client.
func (s *session) activate(ctx context.Context, take bool) error {
	request := &transport.ActivatePayloadRequest{
		PayloadType: types.PayloadTypeSOL, PayloadInstance: solInstance, EnableEncryption: true, EnableAuthentication: true,
	}
	for attempt := 1; ; attempt++ {
		err := s.try(ctx, func() error {
			_, err := s.client.ActivatePayload(ctx, request)
			return err
		})
		var refused *refusal
		if !errors.As(err, &refused) {
			return err
		}
		switch refused.code {
		case types.CodeActivatePayloadAlreadyActive, types.CodeActivatePayloadActivationLimitReached:
			if !take || attempt == takeAttempts {
				return fmt.Errorf("%w of %s", ErrConsoleInUse, s.addr())
			}
		case types.CodeActivatePayloadTypeDisabled, types.CodeInvalidCommand:
			return fmt.Errorf("%w: serial over LAN is disabled at %s: enable it in the firmware setup, or with `ipmitool sol set enabled true` on the machine", ErrNoSOL, s.addr())
		default:
			return err
		}
		if _, err := s.client.DeactivatePayload(ctx, &transport.DeactivatePayloadRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: solInstance}); err != nil {
			if answer := (*types.ResponseError)(nil); !errors.As(err, &answer) { // an error code can mean that the session has just ended
				return s.noAnswer(ctx, err)
			}
		}
		if sleep.For(ctx, takePause) != nil {
			return s.noAnswer(ctx, ctx.Err())
		}
	}
}

// owner returns the session that uses the serial port (§24.5), or 0 if the BMC does not support the request.
func (s *session) owner(ctx context.Context) uint32 {
	info, err := s.client.GetPayloadInstanceInfo(ctx, types.PayloadTypeSOL, solInstance)
	if err != nil {
		return 0
	}
	return info.SessionID
}

// control calls f with the file descriptor of the socket.
func (s *session) control(f func(fd int)) error {
	raw, err := s.conn.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(func(fd uintptr) { f(int(fd)) })
}

// Send buffers input for the machine, and returns the number of buffered bytes. The number is smaller than the length
// of the input while the BMC does not accept more data.
func (c *Console) Send(input []byte) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := max(0, min(len(input), maxBuffered-len(c.input))) // a refused packet returns to the full buffer
	c.input = append(c.input, input[:n]...)
	c.next()
	return n
}

// Close ends the session. The BMC then accepts a new client immediately.
func (c *Console) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.end()
	}
}

// end ends the session in the BMC, and closes the socket. The caller holds the lock.
func (c *Console) end() {
	c.write(&transport.DeactivatePayloadRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: solInstance})
	c.write(&app.CloseSessionRequest{SessionID: c.session.id})
	c.close()
}

// Closed reports whether the session has ended.
func (c *Console) Closed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

// close closes the socket. The caller holds the lock.
func (c *Console) close() {
	c.closed = true
	c.all.remove(c.id)
	c.session.conn.Close()
}

// write sends a packet without waiting for an answer. A lost packet is repeated, or the BMC ends the session after a
// minute.
func (c *Console) write(r types.Request) {
	if packet, err := c.session.client.BuildRmcpRequest(context.Background(), r); err == nil {
		_, _ = c.session.conn.Write(packet.Pack())
	}
}

// next sends the next packet of input, unless the BMC has not acknowledged the previous packet.
func (c *Console) next() {
	if c.packet != nil || len(c.input) == 0 || c.closed {
		return
	}
	n := min(len(c.input), maxInput)
	c.packet, c.input = c.input[:n:n], c.input[n:]
	c.start()
}

// start sends the packet with a new sequence number.
func (c *Console) start() {
	c.outSeq, c.ignored, c.pause = c.outSeq%15+1, 0, resendInterval
	c.resend()
}

func (c *Console) resend() {
	c.sent = time.Now()
	c.write(&types.SOLPayloadRequest{SequenceNumber: c.outSeq, CharacterData: c.packet})
}

// tick repeats lost packets, keeps the session alive, and ends the console of a silent BMC. During an outage, the input waits.
func (c *Console) tick(now time.Time) {
	c.mu.Lock()
	var err error
	overdue := c.packet != nil && now.Sub(c.sent) > c.pause
	switch {
	case c.closed:
	case now.Sub(c.heard) > silenceTimeout:
		err = fmt.Errorf("%w: %s stopped answering", ErrNoAnswer, c.session.addr())
	case !overdue:
		c.next()
	case c.ignored < maxIgnored:
		if c.pause = min(2*c.pause, maxResendInterval); c.heard.After(c.sent) {
			c.ignored, c.pause = c.ignored+1, resendInterval
		}
		c.resend()
	case len(c.packet) == 0: // the first packet, which some BMCs do not acknowledge
		c.packet = nil
	default:
		err = fmt.Errorf("the BMC at %s does not accept input any more", c.session.addr())
	}
	if err != nil {
		c.all.abandon(c)
		c.end()
	}
	if !c.closed && (overdue || now.Sub(c.alive) > keepAliveInterval) {
		c.alive = now
		c.write(&transport.GetPayloadInstanceInfoRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: solInstance})
	}
	c.mu.Unlock()
	if err != nil {
		c.ended(err)
	}
}

// receive reads a packet from the socket into the buffer, and handles the packet.
func (c *Console) receive(buffer []byte) {
	c.mu.Lock()
	n := 0
	_ = c.session.control(func(fd int) { n, _ = syscall.Read(fd, buffer) }) // an error of the network ends the console after silenceTimeout
	data, owner, err := c.decode(buffer[:max(0, n)])
	var output []byte
	if err == nil {
		c.heard = time.Now()
		if data != nil {
			output = c.handle(data)
		}
		switch {
		case data != nil && data.ControlByte&(1<<4) != 0: // "SOL is deactivating" (table 15-2)
			err = fmt.Errorf("the BMC at %s has ended the session", c.session.addr())
		case owner != nil && c.owner != 0 && *owner != c.owner:
			err = fmt.Errorf("%w of %s now", ErrConsoleInUse, c.session.addr())
		}
		if err != nil {
			c.close()
		}
	} else {
		err = nil // a damaged packet
	}
	c.mu.Unlock()
	if len(output) > 0 {
		c.output(output)
	}
	if err != nil {
		c.ended(err)
	}
}

var errPacket = errors.New("invalid packet")

// decode returns the SOL data in a packet, or the session that uses the serial port. Both are nil in other valid
// packets. Packets without encryption are invalid.
func (c *Console) decode(packet []byte) (data *types.SOLPayloadPacket, owner *uint32, err error) {
	if !c.session.conn.valid(packet) || packet[messageType]&encrypted == 0 {
		return nil, nil, errPacket
	}
	ctx := context.Background()
	if types.PayloadType(packet[messageType]&^(encrypted|authentic)) == types.PayloadTypeSOL {
		var r types.SOLPayloadResponse
		err := c.session.client.ParseRmcpResponse(ctx, packet, types.CommandSOLPayload, &r)
		return &r.SOLPayloadPacket, nil, err
	}
	var info transport.GetPayloadInstanceInfoResponse
	err = c.session.client.ParseRmcpResponse(ctx, packet, types.CommandGetPayloadInstanceInfo, &info)
	if answer := (*types.ResponseError)(nil); errors.As(err, &answer) { // the BMC does not support the request, but is alive
		return nil, nil, nil
	}
	return nil, &info.SessionID, err
}

// handle processes the acknowledgement in a SOL packet, acknowledges the data in the packet, and returns new data.
func (c *Console) handle(p *types.SOLPayloadPacket) (output []byte) {
	if c.packet != nil && p.AckedSequenceNumber == c.outSeq {
		accepted := min(int(p.AcceptedCharacterCount), len(c.packet))
		if accepted == 0 && !p.NACK { // some BMCs do not count
			accepted = len(c.packet)
		}
		c.input = append(c.packet[accepted:len(c.packet):len(c.packet)], c.input...)
		c.packet = nil
		if !p.NACK { // otherwise tick sends the rest later
			c.next()
		}
	}
	if p.SequenceNumber == 0 {
		return nil
	}
	// A repeated packet can have more data than the first packet with the number. The BMC sends the additional data again,
	// because the acknowledgement has the old count.
	if p.SequenceNumber != c.inSeq {
		output = p.CharacterData[:min(len(p.CharacterData), 255)]
		c.inSeq, c.inCount = p.SequenceNumber, uint8(len(output))
	}
	c.write(&types.SOLPayloadRequest{AckedSequenceNumber: c.inSeq, AcceptedCharacterCount: c.inCount})
	return output
}
