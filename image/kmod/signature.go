package kmod

import (
	"bytes"
	"context"
	"maps"
	"path"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

// signatureMark ends a module with a signature (include/linux/module_signature.h).
const signatureMark = "~Module signature appended~\n"

// Unsigned returns the sorted names of the modules without a signature. A file that cannot be read does not count.
//
// The signature is at the end of the decompressed file, and decompressing all modules of a distribution is slow. Without all,
// Unsigned therefore leaves out the compressed modules that the kernel lists as its own.
func (k *Kernel) Unsigned(ctx context.Context, all bool) ([]string, error) {
	own := map[string]bool{}
	for words := range lines(k.index("order")) {
		own[path.Join(k.dir, strings.TrimSuffix(words[0], path.Ext(words[0])))] = true
	}
	names := slices.Sorted(maps.Keys(k.Modules))
	var readers errgroup.Group
	readers.SetLimit(min(runtime.NumCPU(), 8))
	for i, name := range names {
		file := k.Modules[name].File
		if base, compression, _ := strings.Cut(file, ".ko"); !all && compression != "" && own[base] {
			names[i] = ""
			continue
		}
		readers.Go(func() error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if content, err := k.readCompressed(file); err != nil || bytes.HasSuffix(content, []byte(signatureMark)) {
				names[i] = ""
			}
			return nil
		})
	}
	err := readers.Wait()
	return slices.DeleteFunc(names, func(name string) bool { return name == "" }), err
}
