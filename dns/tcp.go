package dns

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"time"

	miekg "github.com/miekg/dns"
)

var errLongQuery = errors.New("the query is too long")

// tcpReader reads queries of up to maxQuery bytes. The server closes the connection after an error.
//
// The reader of the library allocates up to 64 KiB for each message, also after invalid messages. With a flood of random data,
// the garbage collector then delays the heartbeats of Raft.
type tcpReader struct {
	miekg.Reader

	ctx context.Context // ends when the server stops; the library passes no context
}

// ReadTCP returns the next query of a connection.
func (r tcpReader) ReadTCP(conn net.Conn, timeout time.Duration) ([]byte, error) {
	if err := conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	// The new deadline may have replaced the deadline with which a stopping server ends its reads.
	if err := r.ctx.Err(); err != nil {
		return nil, err
	}
	var length uint16
	if err := binary.Read(conn, binary.BigEndian, &length); err != nil {
		return nil, err
	}
	if length > maxQuery {
		return nil, errLongQuery
	}
	message := make([]byte, length)
	_, err := io.ReadFull(conn, message)
	return message, err
}
