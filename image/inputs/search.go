package inputs

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/internal/bounded"
)

// libraryCache is the list of all libraries, which each program reads at its start.
const libraryCache = "/etc/ld.so.cache"

var (
	// sharedDir matches the directories to which nearly each package adds a program or a library.
	sharedDir = regexp.MustCompile(`^(/usr(/local)?)?/(s?bin|lib(64)?|lib/\w+-linux-gnu)$`)
	// wildcard matches a pattern with a fixed start in a shell script, up to the first character with another meaning.
	wildcard = regexp.MustCompile(`\w[\w.+-]{2,}[*?][\w.+*?-]*/?`)
	unquote  = strings.NewReplacer(`"`, "", "'", "")
)

// Search describes the programs and libraries for which a build has searched. Other ones are no inputs of the build,
// although it has listed their directories and read libraryCache.
type Search struct {
	Patterns  []string // for path.Match; a pattern for directories has a slash
	Libraries []string // see Record.libraries
}

// Narrow is for a finished build whose scripts search programs and libraries only by their names, or by patterns with a fixed
// start such as "libnss_files*". Narrow takes the patterns from the scripts among the inputs.
func (r *Recorder) Narrow() {
	r.mu.Lock()
	defer r.mu.Unlock()
	var patterns []string
	for name, f := range r.record.Files {
		if f.Mode&unix.S_IFMT != unix.S_IFREG {
			continue
		}
		script, err := readScript(r.imageDir + name)
		if err != nil {
			return // each name counts
		}
		patterns = append(patterns, patternsOf(string(script))...)
	}
	slices.Sort(patterns)
	r.record.Search = &Search{Patterns: slices.Compact(patterns), Libraries: r.record.libraries(r.imageDir)}
}

func patternsOf(script string) (patterns []string) {
	for word := range strings.FieldsSeq(script) {
		if !strings.ContainsAny(word, "*?") { // much faster than the expression
			continue
		}
		for _, start := range wildcard.FindAllString(unquote.Replace(word), -1) {
			patterns = append(patterns, start+"*")
		}
	}
	return patterns
}

// ignores reports whether the build passes over a name in a listed directory.
func (s *Search) ignores(imageDir, dir, name string) bool {
	if s == nil || !sharedDir.MatchString(dir) {
		return false
	}
	if info, err := os.Lstat(path.Join(imageDir, dir, name)); err == nil && info.IsDir() && s.matches(name+"/") {
		return false
	}
	return !s.matches(name)
}

func (s *Search) matches(name string) bool {
	return slices.ContainsFunc(s.Patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // all patterns are valid
		return matches
	})
}

// maxText is the size of the largest script or libraryCache.
const maxText = 16 << 20

// readScript returns the content of a script, and nothing for another file.
func readScript(file string) ([]byte, error) {
	in, err := open(file, 0)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	buffered := bufio.NewReader(in)
	if start, _ := buffered.Peek(2); string(start) != "#!" && path.Ext(file) != ".sh" {
		return nil, nil
	}
	return bounded.ReadAll(buffered, maxText)
}

// readCache returns the content of libraryCache, or nothing after an error.
func readCache(imageDir string) []byte {
	in, err := open(imageDir+libraryCache, 0)
	if err != nil {
		return nil
	}
	defer in.Close()
	cache, _ := bounded.ReadAll(in, maxText)
	return cache
}

// findsSameLibraries reports whether libraryCache still gives the build the same answers.
func (r Record) findsSameLibraries(imageDir string) bool {
	if r.Search == nil || len(r.Search.Libraries) == 0 {
		return false
	}
	return slices.Equal(r.Search.Libraries, r.libraries(imageDir))
}

// libraries returns the entries of libraryCache that concern the build, and the directories of all entries, in which dracut
// searches. The result is empty for an unknown format. If the dynamic linker wants a library, it looks the name up in some
// directory, also if the cache lacks the library.
func (r Record) libraries(imageDir string) (entries []string) {
	wanted := map[string]bool{}
	for name := range r.Files {
		wanted[path.Base(name)] = true
	}
	var dirs []string
	for _, l := range parseLibraries(readCache(imageDir)) {
		dirs = append(dirs, path.Dir(l.file))
		if wanted[l.name] || wanted[path.Base(l.file)] {
			entries = append(entries, fmt.Sprint(l))
		}
	}
	slices.Sort(dirs)
	return append(entries, slices.Compact(dirs)...)
}

type library struct {
	name, file string
	flags      uint32 // the architecture
}

// parseLibraries reads the format of sysdeps/generic/dl-cache.h in glibc. Before glibc 2.32, a table in an older format
// comes first.
func parseLibraries(cache []byte) (all []library) {
	const (
		magic      = "glibc-ld.so.cache1.1"
		headerSize = 48
		entrySize  = 24
	)
	start := bytes.Index(cache, []byte(magic))
	if start < 0 || len(cache) < start+headerSize {
		return nil
	}
	cache = cache[start:]
	number := func(at int) uint32 { return binary.LittleEndian.Uint32(cache[at:]) }
	text := func(at int) string {
		offset := min(int(number(at)), len(cache))
		return unix.ByteSliceToString(cache[offset:min(offset+unix.PathMax, len(cache))])
	}
	end := headerSize + int(number(len(magic)))*entrySize
	if end > len(cache) {
		return nil
	}
	for at := headerSize; at < end; at += entrySize {
		all = append(all, library{flags: number(at), name: text(at + 4), file: text(at + 8)})
	}
	return all
}
