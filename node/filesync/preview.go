package filesync

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/plan/nodefiles"
)

const (
	// argumentsPerCall is an eighth of the usual limit of the kernel for the arguments of a program, in bytes.
	argumentsPerCall = 256 << 10
	// copiesPerCall limits the memory for the copies of one preview on the node, in bytes. Each copy wastes up to a page.
	copiesPerCall = 16 << 20
	pageSize      = 4 << 10
	// maxPreview is the size of the largest file in a preview.
	maxPreview = 1 << 20
	// The concurrent jobs of a preview.
	previewJobs    = 4
	minFilesPerJob = 250
	// longestCopy limits the wait for a file that a user has just replaced with a FIFO.
	longestCopy = 5 * time.Second
)

// Contents implements [nodefiles.Previewer].
func (s *shell) Contents(sizes map[string]int64) (map[string]string, error) {
	return s.preview("cat", sizes, func(output string, size int64) (value, rest string, ok bool) {
		if size < 0 || size > int64(len(output)) {
			return "", "", false
		}
		return output[:size], output[size:], true
	})
}

// Sums implements [nodefiles.Previewer].
func (s *shell) Sums(sizes map[string]int64) (map[string]string, error) {
	return s.preview("sha256sum", sizes, func(output string, _ int64) (value, rest string, ok bool) {
		line, rest, ok := strings.Cut(output, "\n")
		value, _, _ = strings.Cut(line, " ")
		return strings.TrimPrefix(value, `\`), rest, ok // the backslash announces escapes in the name
	})
}

// Targets implements [nodefiles.Previewer].
func (s *shell) Targets(links []string) (map[string]string, error) {
	found := map[string]string{}
	for _, batch := range batches(links, nil) {
		output, err := s.callLong(onPaths("readlink -z", batch))
		if errors.Is(err, nodefiles.ErrLost) {
			return nil, err
		}
		if targets := strings.Split(string(output), "\x00"); len(targets) == len(batch)+1 {
			for i, link := range batch {
				found[link] = targets[i]
			}
		}
	}
	return found, nil
}

// cutter splits the result for the first file from the output of a program.
type cutter func(output string, size int64) (value, rest string, ok bool)

// preview runs a program on copies of files.
func (s *shell) preview(program string, sizes map[string]int64, cut cutter) (map[string]string, error) {
	paths := slices.Sorted(maps.Keys(sizes))
	paths = slices.DeleteFunc(paths, func(p string) bool { return sizes[p] > maxPreview })
	found := map[string]string{}
	for _, batch := range batches(paths, sizes) {
		output, err := s.callLong(s.previewPipeline(program, batch, sizes))
		if errors.Is(err, nodefiles.ErrLost) {
			return nil, err
		}
		for part := range strings.SplitSeq(string(output), s.mark) {
			maps.Copy(found, parsePreview(part, sizes, cut))
		}
	}
	return found, nil
}

// previewPipeline returns a command that divides files among concurrent calls of the function preview.
func (s *shell) previewPipeline(program string, paths []string, sizes map[string]int64) string {
	jobs := []string{"true"} // the first job must not read the input of the shell
	for part := range slices.Chunk(paths, max(len(paths)/previewJobs+1, minFilesPerJob)) {
		var largest int64
		names := make([]string, len(part))
		for i, p := range part {
			largest = max(largest, sizes[p])
			names[i] = "." + p
		}
		function := command("preview", len(jobs), program, s.copyTimeout.Seconds(), largest/512+1)
		jobs = append(jobs, "("+onPaths(function, names)+")")
	}
	return strings.Join(jobs, " | ")
}

// parsePreview returns the results for the copies with the expected size. Other copies may be incomplete.
func parsePreview(output string, sizes map[string]int64, cut cutter) map[string]string {
	descriptions, results, _ := strings.Cut(output, "\x00\x00")
	found := map[string]string{}
	for p, info := range described(descriptions) {
		value, rest, ok := cut(results, info.Size)
		if !ok {
			return nil
		}
		if info.Size == sizes[p] {
			found[p] = value
		}
		results = rest
	}
	if results != "" {
		return nil
	}
	return found
}

// batches splits paths into the parts for one call each. sizes has the files that the calls copy.
func batches(paths []string, sizes map[string]int64) (all [][]string) {
	var arguments, copies int64
	start := 0
	for i, p := range paths {
		arguments += int64(len(p))
		if size, isCopied := sizes[p]; isCopied {
			copies += size + pageSize
		}
		isFull := arguments >= argumentsPerCall || copies >= copiesPerCall
		if isFull || i == len(paths)-1 {
			all = append(all, paths[start:i+1])
			start = i + 1
			arguments, copies = 0, 0
		}
	}
	return all
}
