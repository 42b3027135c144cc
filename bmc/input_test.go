package bmc

import "testing"

// TestFullInput verifies that a console accepts no input while the buffer contains a refused packet in addition to maxBuffered
// bytes.
func TestFullInput(t *testing.T) {
	c := Console{packet: []byte("x"), input: make([]byte, maxBuffered+maxInput)}
	if n := c.Send([]byte("text")); n != 0 {
		t.Errorf("the console accepted %d bytes", n)
	}
}
