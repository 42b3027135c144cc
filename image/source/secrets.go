package source

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/plan/nodefiles"
)

// temporaryFiles matches what an interrupted installer or sync leaves beside a file.
const temporaryFiles = "- .luna-new\n- .luna-??????????/\n"

// Secrets is what the heads know of secret files. The host gets only the paths and the sizes.
type Secrets struct {
	Paths    []string
	Contents [][]byte
}

// GrabWithout is [Grab] without secret files. A file is secret if the heads or the record of the host say so, or if it has the content
// of a secret file. So links, copies and moved files need no rules of their own. If the host cannot be examined, nothing is copied.
//
// GrabWithout also copies the boot loaders that rpm packages have in the EFI system partition, and calls warn for each mount that it passes over.
func GrabWithout(ctx context.Context, spec GrabSpec, secrets Secrets, warn func(string)) error {
	if err := spec.check(); err != nil {
		return fmt.Errorf("grab host '%s': %w", spec.Host, err)
	}
	s := &secretSearch{spec: &spec, known: secrets, paths: map[string]bool{}, sizes: map[string]string{}}
	for _, step := range []func(context.Context) error{s.readRecord, s.followPaths, s.findLoaders, s.findCopies} {
		if err := step(ctx); err != nil {
			return fmt.Errorf("grab host '%s': nothing was copied, because the search for its secret files has failed: %w", spec.Host, err)
		}
	}
	spec.Never = slices.Sorted(maps.Keys(s.paths))
	spec.Exclude = temporaryFiles + textfile.Plain(spec.Exclude)
	err := Grab(ctx, spec)
	if err == nil {
		err = grabLoaders(ctx, spec, s.loaders)
	}
	if err == nil {
		spec.warnOfMounts(ctx, warn)
	}
	if spec.DryRun {
		return err
	}
	return errors.Join(err, s.correctRecord())
}

// secretSearch finds the secret files of a host.
type secretSearch struct {
	spec   *GrabSpec
	known  Secrets
	placed []nodefiles.Placed
	paths  map[string]bool   // to leave out
	sizes  map[string]string // of the secret contents, by their hash

	loaders []string // are copied in addition to the file systems
}

func (s *secretSearch) findLoaders(ctx context.Context) (err error) {
	s.loaders, err = s.spec.packagedLoaders(ctx)
	return err
}

func (s *secretSearch) readRecord(ctx context.Context) error {
	rows, err := s.spec.ask(ctx, 1, []string{"content", nodefiles.RecordPath})
	if err != nil || len(rows) == 0 {
		return err
	}
	s.placed, err = nodefiles.PlacedFiles([]byte(strings.Join(slices.Concat(rows...), "\x00")))
	if err != nil {
		return fmt.Errorf("%w: install the node again, or grab another node", err)
	}
	return nil
}

// followPaths finds the present places and contents of the secret files.
func (s *secretSearch) followPaths(ctx context.Context) error {
	secret := slices.Clone(s.known.Paths)
	others := slices.Clone(s.spec.Never)
	for _, f := range s.placed {
		if !f.Secret && !slices.Contains(s.known.Paths, f.Path) {
			continue
		}
		others = append(others, f.Saved) // may be an earlier secret
		if !f.Gone {
			secret = append(secret, f.Path, f.Resolved)
		}
	}
	paths := slices.Concat(secret, others)
	var calls [][]string
	for _, p := range paths {
		calls = append(calls, []string{"describe", p})
	}
	rows, err := s.spec.ask(ctx, 3, calls...)
	if err != nil {
		return err
	}
	if len(rows) != len(paths) {
		return fmt.Errorf("the host has described %d of %d paths: check its coreutils", len(rows), len(paths))
	}
	for i, row := range rows {
		s.leaveOut(paths[i])
		s.leaveOut(row[0])
		if i < len(secret) {
			s.addContent(row[1], row[2])
		}
	}
	missing := func(p string) bool { return slices.Equal(rows[slices.Index(paths, p)], []string{p, "", ""}) }
	for _, f := range s.placed {
		if f.Secret && !f.Gone && missing(f.Resolved) && rows[slices.Index(paths, f.Path)][1] == "" {
			return fmt.Errorf("the secret file %s is no longer in its place: remove it from its new place if it was moved, and run luna node sync", f.Resolved)
		}
	}
	return nil
}

func (s *secretSearch) leaveOut(p string) { s.paths[path.Clean(p)] = true }

// addContent records a secret content. An empty file has no secret.
func (s *secretSearch) addContent(size, sum string) {
	if size != "" && size != "0" {
		s.sizes[sum] = size
	}
}

// findCopies finds all files with a secret content. The host reads only the files with the size of a secret.
func (s *secretSearch) findCopies(ctx context.Context) error {
	for _, content := range s.known.Contents {
		s.addContent(strconv.Itoa(len(content)), fmt.Sprintf("%x", sha256.Sum256(content)))
	}
	if len(s.sizes) == 0 {
		return nil
	}
	var condition []string
	for _, size := range slices.Compact(slices.Sorted(maps.Values(s.sizes))) {
		condition = append(condition, "-o", "-size", size+"c")
	}
	var calls [][]string
	for _, fs := range s.spec.Filesystems {
		calls = append(calls, append([]string{"search", strings.TrimSuffix(fs, "/") + "/"}, condition[1:]...))
	}
	if len(s.loaders) > 0 {
		calls = append(calls, append([]string{"search", espDir + "/"}, condition[1:]...))
	}
	rows, err := s.spec.ask(ctx, 2, calls...)
	for _, row := range rows {
		if sum := row[1]; sum == "" || s.sizes[sum] != "" {
			s.leaveOut(row[0])
			fmt.Fprintf(s.spec.Log, "leaving out the secret file %q\n", row[0])
		}
	}
	return err
}

// correctRecord removes the omitted files from the record in the image directory. Otherwise a node with this image would take a file of the
// image for a file of Luna, and could not restore it.
func (s *secretSearch) correctRecord() error {
	file, ok := sandbox.FileIn(s.spec.ImageDir, nodefiles.RecordPath)
	if !ok {
		return nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	corrected, err := nodefiles.WithoutFiles(text, s.paths)
	if err != nil {
		return fmt.Errorf("in the image directory %s, %w: grab again", s.spec.ImageDir, err)
	}
	if bytes.Equal(text, corrected) {
		return nil
	}
	return os.WriteFile(file, corrected, 0o600)
}
