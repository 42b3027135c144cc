// Package relay is the prototype of the relay transfer. The benchmark compares package swarm with the prototype.
//
// Each head has a chain of nodes, in the order of their arrival. A node downloads the image from its predecessor in the chain,
// and forwards each piece as soon as the piece is verified. The first node downloads from the head. So the links of all nodes
// are busy at the same time, and each head sends the image about once.
//
//   - If a node receives no data and no heartbeat for 500 ms, the node continues with the next predecessor in its list, and
//     finally with the next head.
//   - The head moves a node with a slow link to the end of the chain, see [chain.report].
package relay

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha1" //nolint:gosec // the hash of BitTorrent
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/swarm"
)

const (
	port         = "7000"
	sendBuffer   = 16 << 10 // bytes. A large buffer delays heartbeats
	heartbeat    = 100 * time.Millisecond
	silence      = 500 * time.Millisecond // timeout of a predecessor without data
	reportPeriod = 200 * time.Millisecond
	headerSize   = 8
)

// store is the image of a head or node. The pieces arrive in order.
type store struct {
	image swarm.Descriptor
	file  *os.File

	mu      sync.Mutex
	have    int           // number of verified pieces
	ahead   int           // number of verified pieces of the predecessor
	changed chan struct{} // closed when a piece is added
}

func (s *store) total() int { return len(s.image.Pieces) / sha1.Size }

func (s *store) state() (have, ahead int, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.have, s.ahead, s.changed
}

func (s *store) setAhead(ahead int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ahead = ahead
}

// add verifies and writes the next piece.
func (s *store) add(piece []byte) error {
	have, _, _ := s.state()
	hash := sha1.Sum(piece) //nolint:gosec // the hash of BitTorrent
	if !bytes.Equal(hash[:], s.image.Pieces[have*sha1.Size:(have+1)*sha1.Size]) {
		return fmt.Errorf("piece %d is damaged", have)
	}
	if _, err := s.file.WriteAt(piece, int64(have)*s.image.PieceLength); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.have++
	close(s.changed)
	s.changed = make(chan struct{})
	return nil
}

// Head serves the file "image" and assigns predecessors to nodes until ctx ends.
func Head(ctx context.Context, image swarm.Descriptor, addr string, _ []string, _ func()) error {
	file, err := os.Open("image")
	if err != nil {
		return err
	}
	defer file.Close()
	s := &store{image: image, file: file, changed: make(chan struct{})}
	s.have, s.ahead = s.total(), s.total()
	if err := s.listen(addr, &chain{head: addr, total: s.total()}); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}

// Node downloads the file "image", calls done, and serves the file to other nodes until ctx ends.
func Node(ctx context.Context, image swarm.Descriptor, addr string, heads []string, done func()) error {
	file, err := os.Create("image")
	if err != nil {
		return err
	}
	defer file.Close()
	s := &store{image: image, file: file, changed: make(chan struct{})}
	if err := s.listen(addr, nil); err != nil {
		return err
	}
	var failed atomic.Int64 // number of failed heads
	head := func() string { return heads[int(failed.Load())%len(heads)] }
	moves := make(chan string, 1)
	go s.report(ctx, head, moves)
	for have := 0; have < s.total() && ctx.Err() == nil; have, _, _ = s.state() {
		predecessors, err := join(head())
		if err != nil {
			fmt.Fprintf(os.Stderr, "head %s: %v\n", head(), err)
			failed.Add(1)
			continue
		}
		if s.download(predecessors, moves) == head() {
			failed.Add(1)
		}
	}
	if ctx.Err() == nil {
		done()
	}
	<-ctx.Done()
	return nil
}

// join asks a head for a place in the chain. The answer lists the predecessors, nearest first. The last address is the head.
func join(head string) ([]string, error) {
	c, err := net.DialTimeout("tcp", net.JoinHostPort(head, port), time.Second)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(2 * time.Second))
	fmt.Fprintln(c, "join")
	line, err := bufio.NewReader(c).ReadString('\n')
	return strings.Split(strings.TrimSpace(line), ","), err
}

// download receives the image from the first predecessor, and after an error from the next one. The head can select a
// different predecessor at any time. download returns "" if the image is complete, and the last failed predecessor otherwise.
func (s *store) download(predecessors []string, moves <-chan string) (failed string) {
	for len(predecessors) > 0 {
		have, _, _ := s.state()
		fmt.Fprintf(os.Stderr, "piece %d: from %s\n", have, predecessors[0])
		move, err := s.receive(predecessors[0], moves)
		switch {
		case err != nil:
			fmt.Fprintf(os.Stderr, "%s: %v\n", predecessors[0], err)
			failed, predecessors = predecessors[0], predecessors[1:]
		case move == "":
			return ""
		default:
			predecessors[0] = move
		}
	}
	return failed
}

// receive stores pieces from a predecessor until the image is complete. If the head selects a different predecessor, receive
// returns its address.
func (s *store) receive(predecessor string, moves <-chan string) (move string, err error) {
	c, err := net.DialTimeout("tcp", net.JoinHostPort(predecessor, port), time.Second)
	if err != nil {
		return "", err
	}
	defer c.Close()
	have, _, _ := s.state()
	fmt.Fprintln(c, "pieces", have)
	r := bufio.NewReaderSize(silenceReader{c}, 32<<10)
	header, piece := make([]byte, headerSize), make([]byte, s.image.PieceLength)
	for ; have < s.total(); have, _, _ = s.state() {
		if _, err := io.ReadFull(r, header); err != nil {
			return "", err
		}
		s.setAhead(int(binary.BigEndian.Uint32(header)))
		select {
		case move := <-moves:
			return move, nil
		default:
		}
		length := int64(binary.BigEndian.Uint32(header[4:]))
		if length == 0 {
			continue // a heartbeat
		}
		if length > s.image.PieceLength {
			return "", fmt.Errorf("a piece of %d bytes", length)
		}
		if _, err := io.ReadFull(r, piece[:length]); err != nil {
			return "", err
		}
		if err := s.add(piece[:length]); err != nil {
			return "", err
		}
	}
	return "", nil
}

// silenceReader returns an error if no data arrives for the time silence.
type silenceReader struct{ net.Conn }

func (r silenceReader) Read(b []byte) (int, error) {
	_ = r.SetReadDeadline(time.Now().Add(silence))
	return r.Conn.Read(b)
}

// report sends the progress to the head. The head answers with the address of a new predecessor, or with an empty line.
func (s *store) report(ctx context.Context, head func() string, moves chan<- string) {
	tick := time.NewTicker(reportPeriod)
	defer tick.Stop()
	var c net.Conn
	for have := 0; have < s.total() && ctx.Err() == nil; <-tick.C {
		var err error
		if c == nil {
			if c, err = net.DialTimeout("tcp", net.JoinHostPort(head(), port), time.Second); err != nil {
				c = nil
				continue
			}
		}
		var ahead int
		have, ahead, _ = s.state()
		_ = c.SetDeadline(time.Now().Add(2 * time.Second))
		fmt.Fprintln(c, "progress", have, ahead)
		line, err := bufio.NewReader(c).ReadString('\n')
		if err != nil {
			c.Close()
			c = nil
		}
		if move := strings.TrimSpace(line); move != "" {
			select {
			case moves <- move:
			default:
			}
		}
	}
}

// listen answers the requests of nodes. Only a head has a chain.
func (s *store) listen(addr string, members *chain) error {
	l, err := net.Listen("tcp", net.JoinHostPort(addr, port))
	if err != nil {
		return err
	}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				s.answer(c, members)
			}()
		}
	}()
	return nil
}

func (s *store) answer(c net.Conn, members *chain) {
	node, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	r := bufio.NewReader(c)
	for {
		var request string
		var have, ahead int
		line, err := r.ReadString('\n')
		if err != nil {
			return
		}
		_, _ = fmt.Sscan(line, &request, &have, &ahead) // requests have 0 to 2 numbers
		switch {
		case request == "pieces":
			s.send(c, have)
			return
		case members == nil:
			return
		case request == "join":
			fmt.Fprintln(c, strings.Join(members.join(node), ","))
		case request == "progress":
			fmt.Fprintln(c, members.report(node, have, ahead))
		}
	}
}

// send streams the pieces from the given one to the last one. A frame has the number of verified pieces of the sender, the
// length of the piece, and the piece. While the next piece is missing, send sends frames of length 0 as heartbeats.
func (s *store) send(c net.Conn, piece int) {
	_ = c.(*net.TCPConn).SetWriteBuffer(sendBuffer)
	frame := make([]byte, headerSize+s.image.PieceLength)
	for piece < s.total() {
		have, _, changed := s.state()
		length := 0
		if piece < have {
			offset := int64(piece) * s.image.PieceLength
			length = int(min(s.image.PieceLength, s.image.Size-offset))
			if _, err := s.file.ReadAt(frame[headerSize:headerSize+length], offset); err != nil {
				return
			}
			piece++
		} else {
			select {
			case <-changed:
				continue
			case <-time.After(heartbeat):
			}
		}
		binary.BigEndian.PutUint32(frame, uint32(have))
		binary.BigEndian.PutUint32(frame[4:], uint32(length))
		_ = c.SetWriteDeadline(time.Now().Add(20 * time.Second))
		if _, err := c.Write(frame[:headerSize+length]); err != nil {
			return
		}
	}
	_, _ = io.Copy(io.Discard, c) // wait until the receiver closes the connection
}
