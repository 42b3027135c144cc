package cli

import (
	"bytes"
	"os"

	"github.com/clustervision/luna/cli/internal/input"
)

// readFile returns the content of a file and its name for messages. "-" is stdin.
func readFile(s *session, file string, limit int64) (content []byte, name string, err error) {
	in, name := s.cmd.InOrStdin(), "stdin"
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, file, input.BadFile("%v", err)
		}
		defer f.Close()
		in, name = f, file
	}
	b, err := input.ReadUpTo(in, name, limit)
	if err == nil && len(bytes.TrimSpace(b)) == 0 {
		err = input.BadFile("%s is empty", name)
	}
	return b, name, err
}

// readDocument reads a document in YAML or JSON.
func readDocument(s *session, file string) (*input.Document, error) {
	b, name, err := readFile(s, file, input.MaxFile)
	if err != nil {
		return nil, err
	}
	return input.ParseDocument(name, b)
}
