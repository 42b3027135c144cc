// Package datachannel replaces github.com/pion/datachannel. See package webrtc in the parent directory.
package datachannel

import "io"

// ReadWriteCloser is a connection over a data channel.
type ReadWriteCloser interface{ io.ReadWriteCloser }
