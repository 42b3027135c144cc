package filesync

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan/nodefiles"
)

const (
	// The size of one call. Each call is short, because only a reply counts as progress.
	putsPerCall  = 900
	bytesPerCall = 256 << 10
	// maxInline is the size from which a file is cheaper in a call of its own.
	maxInline = 64 << 10
	// chownJobs is the number of concurrent processes. Each owner needs one run of chown, and these runs take most of the time.
	chownJobs = 4
)

// Create implements [nodefiles.Creator]. The node builds the new trees of a directory in a temporary directory, and moves them to
// their places.
func (s *shell) Create(puts []nodefiles.Put) (map[string]bool, error) {
	puts = slices.DeleteFunc(puts, func(p nodefiles.Put) bool { return len(p.Content) > maxInline })
	slices.SortFunc(puts, func(a, b nodefiles.Put) int { return strings.Compare(a.Path+"/", b.Path+"/") })
	created := map[string]bool{}
	for len(puts) > 0 {
		count := firstCall(puts)
		for dir, trees := range byParent(puts[:count]) {
			script := creation(dir, trees)
			_, err := s.call(command("create", dir, len(script)), []byte(script))
			if errors.Is(err, nodefiles.ErrLost) {
				return created, err
			}
			for _, p := range trees {
				created[p.Path] = err == nil
			}
		}
		puts = puts[count:]
	}
	return created, nil
}

// firstCall returns the number of puts that fit into one call.
func firstCall(puts []nodefiles.Put) int {
	size := 0
	for i, p := range puts {
		size += len(p.Path) + len(p.Content)
		if i == putsPerCall || size > bytesPerCall {
			return i
		}
	}
	return len(puts)
}

// byParent groups sorted puts by the nearest directory that none of them creates.
func byParent(puts []nodefiles.Put) map[string][]nodefiles.Put {
	groups := map[string][]nodefiles.Put{}
	parents := map[string]string{}
	for _, p := range puts {
		dir := path.Dir(p.Path)
		if above, isNew := parents[dir]; isNew {
			dir = above
		}
		parents[p.Path] = dir
		groups[dir] = append(groups[dir], p)
	}
	return groups
}

// creation returns the script for the function create.
func creation(dir string, puts []nodefiles.Put) string {
	var all, dirs, tops []any
	var steps []string
	owners := map[string][]any{}
	modes := map[string][]any{}
	for _, p := range puts {
		name := "." + strings.TrimPrefix(p.Path, strings.TrimSuffix(dir, "/"))
		all = append(all, p.Path)
		if path.Dir(p.Path) == dir {
			tops = append(tops, name)
		}
		chown := fmt.Sprintf("chown -h +%d:+%d", p.UID, p.GID)
		owners[chown] = append(owners[chown], name)
		switch p.Kind {
		case nodefiles.Link:
			steps = append(steps, command("ln -s --", string(p.Content), name))
			continue
		case nodefiles.Directory:
			dirs = append(dirs, name)
		default:
			steps = append(steps, command("printf '"+printfFormat(p.Content)+"' >", name))
		}
		chmod := fmt.Sprintf("chmod %05o", p.Mode)
		modes[chmod] = append(modes[chmod], name)
	}
	if dirs != nil {
		steps = slices.Insert(steps, 0, command("mkdir", dirs...))
	}
	steps = append(steps, concurrently(commands(owners)))
	steps = append(steps, commands(modes)...) // chown removes the setuid bit
	steps = append(steps, command("publish", tops...), command("relabel", all...))
	return strings.Join(steps, " || exit\n") + "\n"
}

// commands returns one command for each function, with its arguments.
func commands(arguments map[string][]any) (all []string) {
	for _, function := range slices.Sorted(maps.Keys(arguments)) {
		all = append(all, command(function, arguments[function]...))
	}
	return all
}

// concurrently returns a command that runs commands in chownJobs processes, and fails after any failure.
func concurrently(all []string) string {
	var text strings.Builder
	for job := range slices.Chunk(all, len(all)/chownJobs+1) {
		text.WriteString(strings.Join(job, " &&\n") + " &\nstarted=\"$started $!\"\n")
	}
	return "started=\n" + text.String() + "await $started"
}

// printfFormat returns the format with which printf writes a content. The format can stand in single quotes.
func printfFormat(content []byte) string {
	var format strings.Builder
	for i, c := range content {
		if i == 0 || c < ' ' || c > '~' || strings.IndexByte(`%'\`, c) >= 0 { // a first '-' would begin an option
			format.Write([]byte{'\\', '0' + c>>6, '0' + c>>3&7, '0' + c&7})
		} else {
			format.WriteByte(c)
		}
	}
	return format.String()
}
