package cli

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"

	"filippo.io/age"
	"golang.org/x/text/encoding/unicode"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/internal/textfile"
)

// maxPassphrase limits a passphrase, in bytes.
const maxPassphrase = 4096

// passphrase is the first line of a file.
type passphrase struct {
	file string
	text string
	raw  string // with the marks and the encoding of the editor; incomplete above maxPassphrase
	// isCut means that the file has text in further lines.
	isCut bool
}

// readPassphrase returns the first line of a file. Without a file name, the text is "".
func readPassphrase(s *session, file string) (p passphrase, err error) {
	in := s.cmd.InOrStdin()
	switch file {
	case "":
		return p, nil
	case "-":
	default:
		f, err := os.Open(file)
		if err != nil {
			return p, fmt.Errorf("read the passphrase: %w", err)
		}
		defer f.Close()
		in = f
		p.isCut = hasSeveralLines(f)
	}
	p.text, p.raw, err = textfile.FirstLine(in, maxPassphrase+1)
	if err != nil {
		return p, fmt.Errorf("read the passphrase: %w", err)
	}
	p.file, p.raw = file, strings.TrimRight(p.raw, "\r")
	if p.text == "" {
		return p, refusef("cluster", "general", "there is no passphrase in the first line of %s", file)
	}
	return p, nil
}

// hasSeveralLines reads a regular file without moving its position.
func hasSeveralLines(f *os.File) bool {
	start := make([]byte, maxPassphrase)
	n, _ := f.ReadAt(start, 0) // a pipe gives nothing
	return bytes.Contains(bytes.TrimSpace(textfile.Decode(start[:n])), []byte("\n"))
}

// checkEncoding refuses UTF-32, and UTF-16 without a mark. Random bytes are a valid passphrase, but have few zeros.
func (p passphrase) checkEncoding() error {
	zeros := strings.Count(p.text, "\x00")
	if isWideText := zeros > len(p.text)/3 && zeros < len(p.text); !isWideText {
		return nil
	}
	_, err := textfile.Read(p.file, []byte(p.text))
	return input.BadFile("%v", err)
}

// oddity describes a part of the passphrase that a person would miss on the screen, or returns "".
func (p passphrase) oddity() string {
	if p.text != strings.TrimSpace(p.text) {
		return "a blank at its beginning or end"
	}
	return textfile.Artifact(p.text)
}

// identities returns the keys for a backup with this passphrase. Earlier releases have encrypted with the bytes of the file, so
// further keys are these bytes, and the bytes that Notepad and PowerShell write for the text.
func (p passphrase) identities() (all []age.Identity, err error) {
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(p.text) // replaces invalid bytes
	spellings := []string{p.text, p.raw, "\ufeff" + p.text, wide + "\r\x00", wide}
	for i, spelling := range spellings {
		if slices.Contains(spellings[:i], spelling) {
			continue
		}
		identity, err := age.NewScryptIdentity(strings.TrimRight(spelling[:min(len(spelling), maxPassphrase)], "\r"))
		if err != nil {
			return nil, err
		}
		identity.SetMaxWorkFactor(workFactor)
		all = append(all, identity)
	}
	return all, nil
}
