package browser

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// fallSilent records that nodes were up for a day, and no longer answer.
func (s story) fallSilent(list string) {
	names, err := hostlist.Expand(list)
	must(s, err)
	now := time.Now()
	yesterday := now.Add(-24 * time.Hour)
	for _, status := range []inventory.Status{{Stage: plan.StageSuccess, Time: yesterday, Head: "h1"}, {Up: true, UpSince: yesterday}, {UpSince: now}} {
		var c inventory.RecordStatus
		for _, name := range names {
			c.Statuses = append(c.Statuses, inventory.NodeStatus{Name: name, Status: status})
		}
		s.head.Do(s.T, c)
	}
}

// TestRackAndMaintenance shows a silent rack, and a node in maintenance, at a real head.
func TestRackAndMaintenance(t *testing.T) {
	const reason = "<img src=x> ticket #4712"
	s := newStory(t, agenttest.Mesh(t, 1)[0])
	s.luna("node add c[081-120] -g compute tags=rack3")
	s.luna("node add c300 -g compute tags=rack10 comment=spare")
	s.record(inventory.Status{Stage: plan.StageSuccess})
	s.record(inventory.Status{Up: true, UpSince: time.Now()})
	s.fallSilent("c[081-120]")
	s.show("#/", "c[081-120]: down")
	s.press(".card a[href*=search]", kb.Enter)
	s.lists("40 of 42 nodes", "c081 c082")

	s.fallSilent("c300")
	s.head.Do(t, inventory.Apply{Document: kit.Document(`{"nodes": {"c300": {"maintenance": "` + reason + `"}}}`)})
	s.show("#/", "40 down", "1 maintenance", "No power or no network D c[081-120]: down")
	s.tab.wait(t, `![...document.querySelectorAll(".card")].some(card => card.textContent.match(/c300|,300/))`)
	s.tab.wait(t, `document.querySelector("#grid .m").textContent === "M" && document.querySelector("#grid .d").textContent.length === 40`)
	s.show("#/boot", "compute 0 of 42 0 0 40 2")
	s.show("#/node/c300", "In maintenance ("+reason+"), down")
	s.show("#/nodes?sort=state&order=desc", "c300 M maintenance "+reason, "rack10 spare")
	s.lists("42 nodes", "c300 n1 c081")
	s.tab.wait(t, `!document.querySelector("main img")`)
	s.press(searchField, "Ticket #4712")
	s.lists("1 of 42 nodes", "c300")

	s.show("#/nodes?sort=tags")
	s.lists("42 nodes", "c081")
	s.press(`[name="tag"]`, kb.End)
	s.lists("1 of 42 nodes", "c300")
	s.isAt("#/nodes?sort=tags&tag=rack10")

	s.placeholdersFit()
	s.hostlistsAreComplete()
	s.tab.noErrors(t, "rack")
}

// cutPlaceholders returns the placeholders that would not fit into their field as its value.
const cutPlaceholders = `[...document.querySelectorAll("[placeholder]")].filter(field => {
	field.value = field.placeholder;
	const isCut = field.scrollWidth > field.clientWidth;
	field.value = "";
	return isCut;
}).map(field => field.placeholder)`

func (s story) placeholdersFit() {
	for _, width := range []int64{390, 1024, 1440} {
		s.tab.do(s, chromedp.EmulateViewport(width, 1000))
		if cut := evaluate[[]string](s, s.tab, cutPlaceholders); len(cut) > 0 {
			s.Errorf("with %d pixels, the placeholders %q are cut off", width, cut)
		}
	}
}

// hostlistsAreComplete verifies that Luna reads the hostlists of the page as the same nodes.
func (s story) hostlistsAreComplete() {
	for _, list := range []string{"n[8-12,20]", "n[098-101],n[7-9],n08,n10", "login,r1n[1-3],r2n[1-3],gpu[09-10]-ib,gpu11"} {
		names, err := hostlist.Expand(list)
		must(s, err)
		call := fmt.Sprintf(`import("./words.js").then(words => words.hostlist(%q.slice(1, -1).split(" ")))`, fmt.Sprint(names))
		short := evaluate[string](s, s.tab, call, chromedp.EvalAwaitPromise)
		read, err := hostlist.Expand(short)
		must(s, err)
		if !slices.Equal(slices.Sorted(slices.Values(read)), slices.Sorted(slices.Values(names))) {
			s.Errorf("the page writes %s for %s", short, list)
		}
	}
}
