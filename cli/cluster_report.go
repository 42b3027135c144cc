package cli

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/agent/bugreport"
	"github.com/clustervision/luna/agent/hostlog"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// reportProbe is the time after which a report treats the agent as hanging.
const reportProbe = 10 * time.Second

func clusterReport(a *app) *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:   "report [NODES]",
		Short: "Write an archive for a bug report, without secrets",
		Long: `Write an archive for a bug report: versions, status, findings, settings, recent changes,
the logs of the heads, and the boots, events, console and hardware of NODES. Without
NODES, the command selects the nodes with a problem. The command sends nothing to anybody.

The command needs no quorum, and also writes an archive if the agent does not run. The
file index.txt in the archive names the missing parts with the reason.

Luna removes the secrets that it knows. The archive contains names and addresses, and a
console can show secrets that Luna does not know. Read the files before you pass them on.
`,
		Annotations: selectingNodes(),
		Example: `  luna cluster report
  luna cluster report node[001-004] --file /root/report.tar.gz`,
		Args: cobra.ArbitraryArgs,
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			now := time.Now().UTC().Truncate(time.Second)
			dir := "luna-report-" + now.Format("20060102-150405")
			path := cmp.Or(file, dir+".tar.gz")
			if _, err := os.Lstat(path); err == nil && path != "-" {
				return refusef("cluster", "general", "%s exists: name a new file with --file", path)
			}
			r, err := collectReport(ctx, a, s)
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			r.Files["index.txt"] = reportIndex(r, s.cmd.Root().Version, now)
			archive, err := archiveOf(r.Files, dir, now)
			if err != nil {
				return err
			}
			if path == "-" {
				_, err = s.stdout().Write(archive)
				return err
			}
			if err := createFile(path, archive); err != nil {
				return fmt.Errorf("write the report to %s: %w: name another place with --file", path, err)
			}
			s.note("the report is in %s, and its index.txt names the missing parts. Read the files before you pass them on", path)
			return nil
		})),
	}
	c.Flags().StringVar(&file, "file", "", "new file for the archive; - is stdout (default luna-report-DATE-TIME.tar.gz)")
	return c
}

// collectReport returns as much as the head gives. Only a wrong selection of nodes is an error.
func collectReport(ctx context.Context, a *app, s *session) (api.Report, error) {
	r := api.Report{Files: map[string]string{}, Missing: map[string]string{}}
	lost := "all data of the cluster"
	probe := reportProbe
	if s.given("timeout") {
		probe = a.timeout
	}
	_, err := s.within(probe).Self(ctx)
	if err == nil {
		if r, err = fullReport(ctx, *s.Client, s.name); err == nil {
			return r, nil
		}
		if e := inventory.AsError(err); e.Kind == inventory.KindInvalid || e.Kind == inventory.KindNotFound && e.Object != "" && e.Object != "cluster" {
			return r, err
		}
		r = bugreport.Reduced(ctx, s.Client, s.name)
		lost = "logs, consoles and messages"
	}
	s.warn("the report lacks %s: %v", lost, err)
	r.Missing[lost] = err.Error()
	if a.local() {
		if journal, err := hostlog.Journal(ctx); err != nil {
			r.Missing["journal.txt"] = err.Error()
		} else {
			r.Files["journal.txt"] = journal + "\n"
		}
	}
	return r, nil
}

// fullReport returns the report of a head, with a note about an old state.
func fullReport(ctx context.Context, c api.Client, nodes string) (api.Report, error) {
	stale := ""
	c.Stale = func(reason string) { stale = reason }
	r, err := c.Report(ctx, nodes)
	if err == nil && stale != "" {
		r.Missing["the newest state"] = stale
	}
	return r, err
}

func reportIndex(r api.Report, version string, now time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Report of %s\nClient: luna %s on %s\n", now.Format(time.RFC3339), version, hostlog.System())
	fmt.Fprintf(&b, "%s replaces a text that is or may be secret.\n\nMissing or incomplete:\n", inventory.Masked)
	for _, name := range slices.Sorted(maps.Keys(r.Missing)) {
		fmt.Fprintf(&b, "  %s: %s\n", name, r.Missing[name])
	}
	b.WriteString("\nFiles:\n")
	for _, name := range slices.Sorted(maps.Keys(r.Files)) {
		fmt.Fprintf(&b, "  %s\n", name)
	}
	return b.String()
}

// archiveOf returns a tar.gz with the files in one directory.
func archiveOf(files map[string]string, dir string, now time.Time) ([]byte, error) {
	var b bytes.Buffer
	zipped := gzip.NewWriter(&b)
	w := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		header := &tar.Header{Name: dir + filepath.Clean("/"+name), Mode: 0o600, Size: int64(len(files[name])), ModTime: now}
		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write([]byte(files[name])); err != nil {
			return nil, err
		}
	}
	err := errors.Join(w.Close(), zipped.Close())
	return b.Bytes(), err
}

// createFile writes a private file completely or not at all. Unlike a rename, the link fails if the file exists.
func createFile(path string, content []byte) error {
	temp, err := os.CreateTemp(filepath.Dir(path), ".luna-")
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name())
	_, err = temp.Write(content)
	if err := errors.Join(err, temp.Sync(), temp.Close()); err != nil {
		return err
	}
	return os.Link(temp.Name(), path)
}
