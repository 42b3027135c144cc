// Package bounded reads input of a limited size. Longer input is an error, while [io.LimitReader] cuts it in silence.
package bounded

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// ErrTooLong is in the error for input above its limit.
var ErrTooLong = errors.New("the content is too long")

// ReadAll is [io.ReadAll] for at most limit bytes. Of longer input, it returns nothing.
func ReadAll(r io.Reader, limit int64) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, limit+1))
	if int64(len(b)) > limit {
		return nil, fmt.Errorf("%w: at most %d bytes are possible", ErrTooLong, limit)
	}
	return b, err
}

// ReadFile is [os.ReadFile] for at most limit bytes.
func ReadFile(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(f, limit)
}
