package slurm

import (
	"context"
	"encoding/json"
	"regexp"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// otherKernel makes the second kernel of the tree the only one, and prints its version. $1 is the running kernel.
const otherKernel = `rm -r "$tree/lib/modules/$1" "$tree"/boot/*-"$1"
ls "$tree/lib/modules"`

// brokenInit passes all checks of the build and of the installer, and ends in a kernel panic.
const brokenInit = `init=$tree/usr/sbin/init
rm "$init"; printf '#!/bin/sh\nexit 1\n' >"$init"; chmod +x "$init"`

// show decodes the JSON of a command.
func (h *head) show(ctx context.Context, command string, into any) {
	h.t.Helper()
	if err := json.Unmarshal([]byte(h.run(ctx, "luna "+command+" -o json")), into); err != nil {
		h.t.Fatal(err)
	}
}

// checkRedeploy changes the kernel of the running node through Slurm, and then tries a broken draft.
func checkRedeploy(ctx context.Context, h *head, node *lab.Machine, job func(string) string) {
	t := h.t
	h.follow(ctx, labtest.CodeBlocks(t, page, "Set up reboots through Slurm", 2)...)
	var image api.OSImage
	h.show(ctx, "osimage show compute", &image)
	tree := "tree=" + image.Path + "\n"
	kernel := h.run(ctx, tree+"set -- "+job("uname -r")+"\n"+otherKernel)
	h.run(ctx, "luna osimage set compute kernver="+kernel+"; luna osimage build compute --promote")
	firmwareStarts := strings.Count(node.Console(), "SeaBIOS")

	// The job ends after Slurm has accepted the reboot.
	h.run(ctx, `cd /home/alice; runuser -u alice -- sbatch --wrap 'touch began; until ls | grep -q ^go; do sleep 1; done; uname -r >ended'
until test -e began; do sleep 1; done`)
	h.follow(ctx, labtest.CodeBlocks(t, page, "Reboot nodes between jobs", 1)...)
	h.run(ctx, "sinfo -hN -o %T | grep drain; test -z \"$("+journal+")\"; touch /home/alice/go")
	begin := time.Now()
	log := h.run(ctx, "until "+journal+" | grep -q .; do sleep 2; done; while "+isWorking+"; do sleep 2; done; "+journal)
	took := time.Since(begin)
	t.Logf("the reboot has taken %v:\n%s", took, log)
	var good api.Node
	h.show(ctx, "node show node001", &good)
	if !strings.Contains(log, "node001: redeployed to version "+good.TargetVersion+" by kexec") {
		t.Fatal("the node has not returned by kexec")
	}
	if old := h.run(ctx, "cat /home/alice/ended"); old == kernel || old == "" {
		t.Errorf("the job has ended with the kernel %q", old)
	}
	if got := job("uname -r"); got != kernel {
		t.Errorf("the next job has the kernel %s, want %s", got, kernel)
	}
	if got := strings.Count(node.Console(), "SeaBIOS"); got != firmwareStarts || got == 0 {
		t.Errorf("the firmware has printed its name %d times before the reboot, and %d times in all", firmwareStarts, got)
	}
	if script, args := h.run(ctx, "luna node show node001 --script boot"), job("cat /proc/cmdline"); !strings.Contains(script, "imgargs kernel "+args+" ||") {
		t.Errorf("the command line %q is not that of the boot script:\n%s", args, script)
	}

	h.run(ctx, tree+brokenInit+"\nluna osimage build compute; luna node add node002 group=compute mac=52:54:00:00:00:02")
	out, err := h.try(ctx, "luna node redeploy %compute --kexec --force --timeout "+(took*3/2).Round(time.Second).String())
	t.Log(out, err)
	want := regexp.MustCompile(`(?s)node001: failed: not back within .*: installed, but .*\nnode002: pending\nstopped: the canary node001 has failed\n.*` +
		`To roll back:\n  luna node redeploy node001 --kexec`)
	if err == nil || !want.MatchString(out) || !strings.Contains(node.Console(), "Attempted to kill init") {
		t.Errorf("the broken version has not stopped the rollout after its canary")
	}
	var other api.Node
	h.show(ctx, "node show node002", &other)
	if other.TargetVersion != good.TargetVersion {
		t.Errorf("node002 would boot version %s, want the promoted version %s", other.TargetVersion, good.TargetVersion)
	}
}
