package cli

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/spf13/cobra"
)

// TestPassphrasesOfEditors: a backup opens with each spelling of its passphrase, also if a release has encrypted it with the bytes of
// the file.
func TestPassphrasesOfEditors(t *testing.T) {
	withMark, err := os.ReadFile("testdata/passphrase-with-bom")
	if err != nil {
		t.Fatal(err)
	}
	wide := "\xff\xfe" + strings.Join(strings.Split("correct horse\r\n", ""), "\x00") + "\x00"
	files := []string{"correct horse\n", string(withMark), wide}
	read := func(file string) passphrase {
		s := &session{cmd: &cobra.Command{}}
		s.cmd.SetIn(strings.NewReader(file))
		p, err := readPassphrase(s, "-")
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	for _, used := range files {
		if got := read(used).text; got != "correct horse" {
			t.Errorf("%q gives the passphrase %q", used, got)
		}
		line, _, _ := strings.Cut(used, "\n")
		backup := encryptQuickly(t, strings.TrimRight(line, "\r"))
		for _, given := range append(files, "correct horse \n") {
			identities, err := read(given).identities()
			if err == nil {
				_, err = age.Decrypt(bytes.NewReader(backup), identities...)
			}
			if isWrong := given == "correct horse \n"; (err != nil) != isWrong {
				t.Errorf("a backup with %q, opened with %q: %v", used, given, err)
			}
		}
	}
}

func TestEncodingOfPassphrase(t *testing.T) {
	for text, isRefused := range map[string]bool{"": false, "word": false, "\x9c\x00\xf1\x17\xe4\x80": false, "a\x00b\x00": true} {
		if err := (passphrase{file: "f", text: text}).checkEncoding(); (err != nil) != isRefused {
			t.Errorf("%q: got %v", text, err)
		}
	}
}

func TestPassphraseWithFurtherLines(t *testing.T) {
	for text, want := range map[string]bool{"secret\r\n\r\n": false, "-----BEGIN KEY-----\nsecret\n": true} {
		file := filepath.Join(t.TempDir(), "passphrase")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		p, err := readPassphrase(&session{cmd: &cobra.Command{}}, file)
		if err != nil || p.isCut != want || !strings.HasPrefix(text, p.text) {
			t.Errorf("%q gives %+v, %v", text, p, err)
		}
	}
}

// The scripts encrypt with a lower work factor.
func TestWorkFactor(t *testing.T) {
	sealed, err := encrypt([]byte("backup"), "word")
	if err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`\n-> scrypt \S+ 18\n`).Match(sealed) {
		t.Errorf("the header has no work factor of 18: %.80q", sealed)
	}
	identities, err := passphrase{text: "word", raw: "word"}.identities()
	if err == nil {
		_, err = age.Decrypt(bytes.NewReader(sealed), identities...)
	}
	if err != nil {
		t.Error(err)
	}
}

func encryptQuickly(t *testing.T, secret string) []byte {
	t.Helper()
	recipient, err := age.NewScryptRecipient(secret)
	if err != nil {
		t.Fatal(err)
	}
	recipient.SetWorkFactor(1)
	var out bytes.Buffer
	w, err := age.Encrypt(&out, recipient)
	if err == nil {
		_, err = io.WriteString(w, "backup")
	}
	if err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}
