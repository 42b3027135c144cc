package diagnosis

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

func TestOldInstaller(t *testing.T) {
	c := newCluster(t)
	status := inventory.Status{Stage: plan.StageRequest, Failed: true, Message: "no head has a plan: " + released.OldInstaller + ": reset the node"}
	c.do(t, time.Hour, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Status: status}}})
	f := ruleFor(t, "old-installer", c.explain(state.NodeState{State: state.Failed}))
	if got := fmt.Sprint(f.Remedies); !strings.Contains(got, "start the installer of this release") || strings.Contains(got, "rollback") {
		t.Errorf("the remedies are %s", got)
	}
}

func TestOtherArchitecture(t *testing.T) {
	c := newCluster(t)
	message := released.Architecture + " arm64, but version 0123456789abcdef of osimage 'compute' is for amd64: move node"
	c.do(t, time.Hour, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Stage: inventory.StageRequest, Failed: true, Message: message}}})
	f := ruleFor(t, "other-architecture", c.explain(state.NodeState{State: state.Failed}))
	if want := "the machine has the architecture arm64, and osimage compute is for amd64"; f.Cause != want {
		t.Errorf("the cause is %q, want %q", f.Cause, want)
	}
}

func TestDisksWithoutTools(t *testing.T) {
	c := newCluster(t)
	built, _ := c.View().Version("0123456789abcdef")
	v := *built
	v.DiskTools = []string{"mkswap"}
	c.do(t, time.Hour, inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: v})
	c.change(t, time.Hour, `{"groups": {"compute": {"root": "disk"}}}`)
	f := ruleFor(t, "disks-without-tools", c.explain(state.NodeState{State: state.New}))
	if got := strings.Join(f.Evidence, "\n"); !strings.Contains(got, "mkfs.ext4") {
		t.Errorf("the evidence is %q", got)
	}
}
