package installer

import (
	"bytes"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/plan"
)

// TestSetup: the postscript finds the files, a changed setup is applied after a failure, a faulty file is only a problem, and
// nothing but the secret file has the secret.
func TestSetup(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("the owners of files need root")
	}
	t.Parallel()
	const secret = "the-munge-key"
	s := newSite(t, 1)
	s.plan.PostScript = `grep -q second "$NEWROOT/etc/motd"`
	s.plan.Setup = &plan.Setup{Files: []plan.File{
		{Path: "/etc/machine", Content: []byte("of Luna\n"), Mode: 0o644},
		{Path: "/etc/motd", Content: []byte("first\n"), Mode: 0o644},
	}}
	var log bytes.Buffer
	cfg := s.config(t)
	cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	done := make(chan error, 1)
	go func() { done <- install(t, cfg) }()
	eventually(t, func() bool { return len(s.failures()) == maxTries })
	s.replan(func() {
		s.plan.Setup = &plan.Setup{Unrendered: []string{"/etc/hosts"}, Files: []plan.File{
			{Path: "/etc/key", Content: []byte(secret), Mode: 0o400, Secret: true},
			{Path: "/etc/motd", Content: []byte("second\n"), Mode: 0o644},
			{Path: "/usr", Content: []byte(secret), Mode: 0o400, Secret: true},
		}}
	})
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	checkTree(t, cfg.Root) // has /etc/machine of the image again
	want := []string{
		"file /usr: the node has a directory or a special file at this path",
		"file /etc/hosts: the head cannot render the file: `luna status` has the reason",
	}
	if !slices.Equal(s.last().Problems, want) {
		t.Errorf("the problems are %q, want %q", s.last().Problems, want)
	}
	if got := fmt.Sprint(s.last().Topics); got != "[{file /usr} {template /etc/hosts}]" {
		t.Errorf("the topics are %s", got)
	}
	if strings.Contains(log.String()+fmt.Sprint(s.reports), secret) {
		t.Error("the log or a report has the secret")
	}
	var copies []string
	err := filepath.Walk(cfg.Root, func(p string, info fs.FileInfo, err error) error {
		if text, _ := os.ReadFile(p); err == nil && info.Mode().IsRegular() && bytes.Contains(text, []byte(secret)) {
			copies = append(copies, fmt.Sprint(strings.TrimPrefix(p, cfg.Root), " ", info.Mode()))
		}
		return err
	})
	if want := []string{"/etc/key -r--------"}; err != nil || !slices.Equal(copies, want) {
		t.Errorf("the secret is in %q (%v), want %q", copies, err, want)
	}
}
