package installer

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/plan"
)

// TestConfirmInstallation: with root=disk, the installer begins only when the heads have stored its report, and never on an
// installed node. The success repeats the request.
func TestConfirmInstallation(t *testing.T) {
	t.Parallel()
	s := newSmallSite(t, 1)
	s.plan.RootType, s.plan.Disks = plan.RootDisk, &plan.Disks{Request: 7}
	cfg := s.config(t)
	cfg.PlanTimeout = 50 * time.Millisecond
	reported := func(text string) bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return strings.Contains(fmt.Sprint(s.reports), text)
	}
	done := make(chan error, 1)
	go func() { done <- install(t, cfg) }()
	eventually(t, func() bool { return reported("no quorum") })
	s.replan(func() { s.plan.Disks = &plan.Disks{Request: 7, Installed: true, Run: s.reports[0].Run} })
	eventually(t, func() bool { return reported("only luna node reinstall") })
	if files, _ := os.ReadDir(cfg.Root); len(files) > 0 {
		t.Fatalf("the installer has written %v", files)
	}
	s.replan(func() { s.plan.Disks.Installed = false })
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if got := s.last().Disks; got == nil || *got != (plan.DisksReport{Request: 7, Root: true}) {
		t.Errorf("the success has %+v", got)
	}
}
