package console

import (
	"bytes"
	"regexp"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"
)

const (
	// maxLines is the number of recorded lines of a console.
	maxLines = 500
	// blockSize is the size of a compressed block of lines. Kernel messages shrink to a quarter, so the lines of 10,000
	// consoles need about 150 MB.
	blockSize = 8 << 10
	// maxBlocks limits output without line breaks.
	maxBlocks = 16
)

// history has the last output of a console.
type history struct {
	blocks []block // the oldest first
	tail   []byte
	last   time.Time // of the last output
}

type block struct {
	compressed []byte
	lines      int
}

var (
	encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(blockSize), zstd.WithLowerEncoderMem(true)) // the options are valid
	decoder, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
)

// write adds output, and removes blocks that are not needed for maxLines lines.
func (h *history) write(data []byte, now time.Time) {
	h.last = now
	h.tail = append(h.tail, data...)
	if len(h.tail) < blockSize {
		return
	}
	h.blocks = append(h.blocks, block{bytes.Clone(encoder.EncodeAll(h.tail, nil)), bytes.Count(h.tail, []byte("\n"))})
	h.tail = nil
	lines := 0
	for _, b := range h.blocks {
		lines += b.lines
	}
	for len(h.blocks) > maxBlocks || lines-h.blocks[0].lines >= maxLines {
		lines -= h.blocks[0].lines
		h.blocks = h.blocks[1:]
	}
}

// text returns the last lines as bytes from the serial port.
func (h *history) text(lines int) []byte {
	var all []byte
	for _, b := range h.blocks {
		all, _ = decoder.DecodeAll(b.compressed, all) // own data
	}
	all = append(all, h.tail...)
	start := len(all)
	for ; lines >= 0 && start >= 0; lines-- {
		start = bytes.LastIndexByte(all[:start], '\n')
	}
	return all[start+1:]
}

// escapes matches the control sequences of terminals (ECMA-48): colours, positions and titles.
var escapes = regexp.MustCompile("\x1b(?:\\[[0-?]*[ -/]*[@-~]|\\][^\x07\x1b]*(?:\x07|\x1b\\\\)?|[ -/]*[0-~])")

// lastLines returns the last lines of console output as printable text.
func lastLines(text []byte, limit int) []string {
	var lines []string
	for line := range strings.SplitSeq(escapes.ReplaceAllString(strings.ToValidUTF8(string(text), "\uFFFD"), ""), "\n") {
		line = strings.TrimRight(line, "\r ")
		line = line[strings.LastIndexByte(line, '\r')+1:] // the terminal overwrites the text before a carriage return
		lines = append(lines, strings.Map(func(r rune) rune {
			if r < ' ' && r != '\t' || r >= 0x7f && r < 0xa0 {
				return -1
			}
			return r
		}, line))
	}
	for len(lines) > 0 && lines[len(lines)-1] == "" {
		lines = lines[:len(lines)-1]
	}
	return lines[max(0, len(lines)-limit):]
}
