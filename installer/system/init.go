package system

import (
	"bytes"
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/internal/bounded"
)

// Init is the program that both initrds start, unless the kernel option init names another program.
const Init = "/sbin/init"

// linkInit creates Init in a tree that has systemd without this link, as Debian without the package systemd-sysv.
func linkInit(t tree.Tree) error {
	if _, err := resolve(t.Root.Name(), Init); err == nil || !t.Has("sbin") {
		return nil
	}
	for _, systemd := range []string{"/usr/lib/systemd/systemd", "/lib/systemd/systemd"} {
		if _, err := resolve(t.Root.Name(), systemd); err == nil {
			_ = t.Root.Remove(Init[1:]) // a broken link
			return t.Root.Symlink(systemd, Init[1:])
		}
	}
	return nil
}

// CheckStart returns an error if the kernel could not start the system in dir. The first existing program counts, as in the
// initrds. After the hand-over, the node has no installer and no address to report such an error.
func CheckStart(ctx context.Context, dir string, programs ...string) (err error) {
	for _, program := range programs {
		if program == "" {
			continue
		}
		if _, err = resolve(dir, program); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		return checkProgram(ctx, dir, program, maxInterpreters)
	}
	return err
}

// maxInterpreters is the number of scripts that the kernel follows to a program.
const maxInterpreters = 4

// resolve returns the file of an executable program in the system in dir.
func resolve(dir, program string) (string, error) {
	file, err := securejoin.SecureJoin(dir, program)
	if err == nil {
		err = unix.Access(file, unix.X_OK)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", program, err)
	}
	return file, nil
}

// checkProgram checks a program with its interpreter and its libraries, without running the program.
func checkProgram(ctx context.Context, dir, program string, depth int) error {
	file, err := resolve(dir, program)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_RDONLY|unix.O_NONBLOCK, 0) // a FIFO must not block
	if err != nil {
		return err
	}
	defer f.Close()
	start := make([]byte, 256)
	n, _ := f.ReadAt(start, 0) // an unreadable file is no program
	if line, isScript := bytes.CutPrefix(start[:n], []byte("#!")); isScript && depth > 0 {
		line, _, _ = bytes.Cut(line, []byte("\n"))
		words := strings.FieldsFunc(string(line), func(r rune) bool { return r == ' ' || r == '\t' })
		if len(words) > 0 {
			if err := checkProgram(ctx, dir, words[0], depth-1); err != nil {
				return fmt.Errorf("the interpreter of %s: %w", program, err)
			}
			return nil
		}
	}
	binary, err := elf.NewFile(f)
	if err != nil {
		return fmt.Errorf("%s is not a program", program)
	}
	return checkLibraries(ctx, dir, strings.TrimPrefix(file, dir), binary)
}

// checkLibraries lets the dynamic linker of a program list the libraries, as ldd(1) does. The linker also fails on a machine with
// another architecture.
func checkLibraries(ctx context.Context, dir, program string, binary *elf.File) error {
	for _, segment := range binary.Progs {
		if segment.Type != elf.PT_INTERP {
			continue
		}
		linker, err := bounded.ReadAll(segment.Open(), unix.PathMax)
		if err != nil {
			return fmt.Errorf("%s is damaged: %w", program, err)
		}
		out, err := tree.Command(ctx, dir, string(bytes.TrimRight(linker, "\x00")), "--list", program).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%s cannot be loaded: %s", program, lastLine(out, err))
		}
	}
	return nil
}

// lastLine returns the last line of the output of a failed program, or else its error.
func lastLine(output []byte, err error) string {
	if text := strings.TrimSpace(string(output)); text != "" {
		return strings.TrimSpace(text[strings.LastIndexByte(text, '\n')+1:])
	}
	return err.Error()
}
