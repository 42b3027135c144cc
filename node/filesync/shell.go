package filesync

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	mathrand "math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/internal/shellword"
	"github.com/clustervision/luna/plan/bootfiles"
	"github.com/clustervision/luna/plan/nodefiles"
)

//go:embed node.sh
var operations string

const (
	maxOutput = 80 << 20 // bytes of one call
	longLine  = 4 << 10  // bytes from which callLong is faster than call
)

// shell is the [nodefiles.System] of a running node: a POSIX shell with the functions of node.sh. Contents travel only through
// the input and the output of the shell, so users of the node cannot see them in the list of processes.
type shell struct {
	in   io.Writer
	out  *bufio.Reader
	mark string // begins the last line of each reply

	progress    func()        // is called after each reply; may be nil
	loginKey    string        // see nodefiles.Options
	copyTimeout time.Duration // of a preview

	unitsBefore func() []string // the troubled units at its first call
}

// startShell defines the functions in a shell. It also returns what the login has printed.
func startShell(in io.Writer, out io.Reader) (_ *shell, noise []byte, err error) {
	s := &shell{in: in, out: bufio.NewReader(out), mark: rand.Text(), copyTimeout: longestCopy}
	// A write fails if the login has ended. Its output has the reason.
	_, _ = fmt.Fprintf(in, "mark=%s temp=.luna-%s\n%s\nreply 0\n", s.mark, rand.Text()[:10], operations)
	noise, _, err = s.reply()
	return s, noise, err
}

// reply returns the output of a call, and its exit status or "send".
func (s *shell) reply() (output []byte, word string, _ error) {
	for line := 0; len(output) < maxOutput; {
		part, err := s.out.ReadSlice('\n')
		output = append(output, part...)
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		} else if err != nil {
			return output, "", nodefiles.ErrLost
		}
		if rest, ok := bytes.CutPrefix(output[line:], []byte(s.mark+" ")); ok {
			if s.progress != nil {
				s.progress()
			}
			return output[:max(line-1, 0)], strings.TrimSpace(string(rest)), nil
		}
		line = len(output)
	}
	return nil, "", fmt.Errorf("%w: the output of the node is too long", nodefiles.ErrLost)
}

// callError is a call with an exit status other than 0.
type callError struct{ status, output string }

func (e *callError) Error() string {
	if e.output == "" {
		return "exit status " + e.status
	}
	return e.output
}

// call runs commands in a subshell. The parentheses also keep the shell from running a line that has arrived only in part. Each reply
// "send" gets the next of the contents.
func (s *shell) call(commands string, contents ...[]byte) ([]byte, error) {
	for _, next := range append([][]byte{[]byte("(" + commands + "); reply $?\n")}, contents...) {
		if _, err := s.in.Write(next); err != nil {
			return nil, nodefiles.ErrLost
		}
		switch output, word, err := s.reply(); {
		case err != nil:
			return nil, err
		case word == "0":
			return output, nil
		case word != "send":
			return nil, &callError{word, lastLine(output)}
		}
	}
	return nil, fmt.Errorf("%w: the node asks for more content", nodefiles.ErrLost)
}

// callLong is call for commands that can be long. They travel as a content, because bash reads its input with a system call for each byte.
func (s *shell) callLong(commands string) ([]byte, error) {
	if len(commands) < longLine {
		return s.call(commands)
	}
	script := "{ " + commands + "; }" // a part of it is a syntax error
	return s.call(command("evaluate", len(script)), []byte(script))
}

// command quotes the arguments of a function.
func command(function string, args ...any) string {
	words := []string{function}
	for _, a := range args {
		words = append(words, shellword.Quote(fmt.Sprint(a)))
	}
	return strings.Join(words, " ")
}

// onPaths is command for a list of paths.
func onPaths(function string, paths []string) string {
	args := make([]any, len(paths))
	for i, p := range paths {
		args[i] = p
	}
	return command(function, args...)
}

// at is command for a function whose first arguments are the directory and the name of a file.
func at(function, file string, args ...any) string {
	return command(function, append([]any{path.Dir(file), path.Base(file)}, args...)...)
}

func lastLine(output []byte) string {
	text := strings.TrimSpace(string(output[max(0, len(output)-500):]))
	return strings.ToValidUTF8(text[strings.LastIndexByte(text, '\n')+1:], "?")
}

// lock waits until no other sync works on the node.
func (s *shell) lock(ctx context.Context) error {
	for waited := false; ; waited = true {
		output, err := s.call("lock")
		if waited && ctx.Err() != nil {
			return errors.New("another sync is still working on the node")
		}
		if err != nil || len(output) == 0 {
			return err
		}
		time.Sleep(mathrand.N(200 * time.Millisecond)) // two shells that have met must not meet again
	}
}

// watch makes the node end a locked shell that has been silent for some time.
func (s *shell) watch(silence time.Duration) error {
	if _, err := fmt.Fprintf(s.in, "{ watch %d; reply 0; }\n", silence/time.Second+2); err != nil {
		return nodefiles.ErrLost
	}
	_, _, err := s.reply()
	return err
}

func (s *shell) Stat(paths []string) (map[string]nodefiles.Info, error) {
	found := map[string]nodefiles.Info{}
	for _, batch := range batches(paths, nil) {
		output, err := s.callLong(onPaths("describe", batch))
		if err != nil {
			return nil, err
		}
		maps.Insert(found, described(string(output)))
	}
	if _, ok := found["/"]; !ok && slices.Contains(paths, "/") {
		return nil, errors.New("stat on the node has no option --printf: the image needs coreutils")
	}
	return found, nil
}

// described returns the files in an output of the function describe.
func described(output string) iter.Seq2[string, nodefiles.Info] {
	return func(yield func(string, nodefiles.Info) bool) {
		for line := range strings.SplitSeq(output, "\x00") {
			numbers, name, _ := strings.Cut(line, "/")
			if info, ok := parseInfo(numbers); ok && !yield("/"+name, info) {
				return
			}
		}
	}
}

// parseInfo parses the mode in hex, the uid, the gid and the size.
func parseInfo(text string) (_ nodefiles.Info, ok bool) {
	var numbers [4]int64
	for i, base := range [...]int{16, 10, 10, 10} {
		word, rest, _ := strings.Cut(text, " ")
		number, err := strconv.ParseInt(word, base, 64)
		if err != nil {
			return nodefiles.Info{}, false
		}
		numbers[i] = number
		text = rest
	}
	return nodefiles.InfoOf(uint32(numbers[0]), uint32(numbers[1]), uint32(numbers[2]), numbers[3]), true
}

func (s *shell) Readlink(p string) (string, error) {
	output, err := s.call(command("readlink -n", p))
	return string(output), err
}

func (s *shell) Read(p string, limit int64) ([]byte, error) {
	content, err := s.call(at("content", p, limit+1))
	if int64(len(content)) > limit {
		return nil, bounded.ErrTooLong
	}
	return content, err
}

func (s *shell) Sum(p string) (string, error) {
	output, err := s.call(at("checksum", p))
	sum, _, _ := strings.Cut(string(output), " ")
	return sum, err
}

func (s *shell) Mounts() (map[string]string, error) {
	output, err := s.call("cat /proc/self/mounts")
	types := map[string]string{}
	for line := range strings.Lines(string(output)) {
		if f := strings.Split(line, " "); len(f) > 3 {
			types[bootfiles.Unescape(f[1])] = nodefiles.MountType(f[2], f[3])
		}
	}
	return types, err
}

func (s *shell) Put(p nodefiles.Put) error {
	steps := []string{at("begin", p.Path)}
	own := command("own", p.UID, p.GID, fmt.Sprintf("%05o", p.Mode)) // with five digits, chmod clears the setgid bit of a directory
	switch {
	case p.CopyOf != "":
		steps = append(steps, at("copy", p.CopyOf))
	case p.Kind == nodefiles.Link:
		steps = append(steps, command("symlink", string(p.Content)), command("own", p.UID, p.GID))
	case p.Kind == nodefiles.Directory:
		steps = append(steps, "directory", own)
	default:
		steps = append(steps, "receive "+strconv.Itoa(len(p.Content)), own)
	}
	if p.Was != nil {
		steps = append(steps, command("unchanged", fmt.Sprintf("%d %o", p.Was.UID, p.Was.Mode), p.Was.Sum))
	}
	_, err := s.call(strings.Join(append(steps, "finish"), " && "), p.Content)
	return err
}

func (s *shell) Remove(p string) error {
	_, err := s.call(at("remove", p))
	return err
}

func (s *shell) List(p string) ([]string, error) {
	output, err := s.call(command("list", p))
	names := strings.Split(string(output), "/")
	return slices.DeleteFunc(names, func(name string) bool { return name == "" || name == "." || name == ".." }), err
}

func (s *shell) Own(p string, info nodefiles.Info) error {
	_, err := s.call(command("own_directory", p, info.UID, info.GID, fmt.Sprintf("%05o", info.Mode)))
	return err
}

// reload runs a reload command. The output is its last line.
func (s *shell) reload(text string) (output string, err error) {
	_, err = s.call(command("reload", text))
	if failed, ok := errors.AsType[*callError](err); ok {
		return failed.output, errors.New("exit status " + failed.status)
	}
	return "", err
}
