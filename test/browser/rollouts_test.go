package browser

import (
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/agenttest"
)

// TestRunningRollout verifies that the page follows a rollout from its start to its end, and that the names in it remain text.
func TestRunningRollout(t *testing.T) {
	s := newStory(t, agenttest.Mesh(t, 1)[0])
	const isShown = `document.body.innerText.includes("Running rollouts")`
	p := api.RolloutProgress{Nodes: []string{"n1", markup}, Versions: []string{"1234567890abcdef"}, Since: time.Now(), Done: 1, Failed: 1}
	send := func() { must(t, s.head.SendProgress(t.Context(), "r", p)) }
	send()
	s.tab.wait(t, isShown)
	for _, hash := range []string{"#/", "#/boot"} {
		send()
		s.show(hash, "Running rollouts", markup, "1 of 2 1 ", " from h1", "12345678")
	}
	if evaluate[bool](t, s.tab, `document.querySelector("main img") !== null`) {
		t.Error("a name has created an element")
	}
	p.Done = 2
	send()
	s.tab.wait(t, "!"+isShown)
	s.tab.noErrors(t, "rollout")
}
