package boot

import (
	"sync"
	"time"
)

// bufferedSize is the first part of a download, which the kernel may accept faster than the link sends it: see package netguard.
const bufferedSize = 512 << 10

// linkLoad compares the present rate of all downloads with the highest rate since the start of the agent. The speed of the
// network card is no substitute, because the narrowest link can be in a switch.
type linkLoad struct {
	mu       sync.Mutex
	began    time.Time // start of the present second
	present  int64     // bytes in the present second
	previous int64     // bytes in the second before
	steady   int64     // the part of present after the bufferedSize of each download
	peak     int64     // highest value of steady
}

// add counts n bytes of a download that has now reached the position.
func (l *linkLoad) add(n, position int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advance()
	l.present += n
	if position > bufferedSize {
		l.steady += n
		l.peak = max(l.peak, l.steady)
	}
}

// isHigh reports whether the downloads have more than a third of the highest rate.
func (l *linkLoad) isHigh() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advance()
	return max(l.present, l.previous) > l.peak/3
}

// advance begins a new second if the present second is over.
func (l *linkLoad) advance() {
	switch age := time.Since(l.began); {
	case age < time.Second:
		return
	case age < 2*time.Second:
		l.began = l.began.Add(time.Second)
		l.previous = l.present
	default:
		l.began = time.Now()
		l.previous = 0
	}
	l.present = 0
	l.steady = 0
}
