package browser

import (
	"fmt"
	"net/netip"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

const (
	searchField = `[name="search"]`
	tableBox    = `document.querySelector("#nodes .scroll")`
)

// lists waits until the table has a summary, and begins with the names.
func (s story) lists(summary, names string) {
	s.Helper()
	s.tab.wait(s, fmt.Sprintf(`document.querySelector("#matching")?.textContent === %q &&
		([...document.querySelectorAll("#nodes tbody a")].map(a => a.textContent).join(" ") + " ").startsWith(%q)`, summary, names+" "))
}

// press gives a control the focus, and types keys.
func (s story) press(selector, keys string) {
	s.Helper()
	evaluate[bool](s, s.tab, fmt.Sprintf(`document.querySelector(%q).focus(), true`, selector))
	s.tab.do(s, chromedp.KeyEvent(keys))
}

func (s story) isAt(hash string) {
	s.Helper()
	s.tab.wait(s, fmt.Sprintf("location.hash === %q", hash))
}

// TestTable uses the table of nodes at a real head, with the keyboard.
func TestTable(t *testing.T) {
	s := newStory(t, agenttest.Mesh(t, 1)[0])
	s.luna("group add gpu -o compute -N cluster")
	s.luna("node add n[2-120] -g compute")
	s.luna("node add gpu[1-2] -g gpu")
	s.record(inventory.Status{Stage: "install.partscript", Version: s.build("1"), Failed: true, Message: noDisk})
	s.show("#/nodes", "n1 F failed compute compute 11111111 10.30.0.1 52:54:00:00:00:01")

	s.sortAndTurnPages()
	s.filter()
	s.findNodes()
	s.keepPlace()
	s.tab.noErrors(t, "table")

	s.press(searchField, "n[7-")
	s.tab.wait(t, `document.querySelector("#matching").textContent.startsWith("Invalid filter") && document.querySelector("#alarm").hidden`)
	s.press(searchField, "8]")
	s.lists("2 of 121 nodes", "n7 n8")
	s.show("#/nodes?group=gone", "No node matches")
	s.luna("node delete n[1-96,98-120],gpu[1-2]")
	s.show("#/nodes", "There are no nodes yet")
}

func (s story) sortAndTurnPages() {
	s.lists("122 nodes", "gpu1 gpu2 n1 n2")
	s.press("#next", kb.Enter)
	s.lists("122 nodes", "n99 n100")
	s.press("#sort-address", kb.Enter)
	s.lists("122 nodes", "n1 n2 n3")
	s.tab.do(s, chromedp.KeyEvent(kb.Enter))
	s.lists("122 nodes", "gpu2 gpu1 n120")
	s.isAt("#/nodes?sort=address&order=desc")
	sorted := evaluate[[]string](s, s.tab, `[...document.querySelectorAll("[aria-sort]")].map(e => e.textContent + " " + e.ariaSort)`)
	if !slices.Equal(sorted, []string{"IP addresses descending"}) {
		s.Errorf("a screen reader announces the order %q", sorted)
	}
}

func (s story) filter() {
	s.press(searchField, "*1"+kb.Tab+"n"+kb.ArrowDown+kb.Tab+"g") // the state new follows netboot
	s.lists("1 of 122 nodes", "gpu1")
	s.tab.do(s, chromedp.Reload())
	s.lists("1 of 122 nodes", "gpu1")
	s.tab.wait(s, `[...new FormData(document.querySelector(".filters")).values()].join() === "*1,new,gpu,,"`)
	s.press("#clear", kb.Enter)
	s.lists("122 nodes", "gpu2 gpu1 n120")
}

func (s story) findNodes() {
	for _, c := range []struct{ search, hash string }{
		{"52-54-00-00-00-01", "#/node/n1"},
		{"10.30.0.12", "#/node/n12"},
		{"gpu", "#/nodes?search=gpu"},
		{"n2", "#/node/n2"},
	} {
		s.press("#name", c.search+kb.Enter)
		s.isAt(c.hash)
	}
	s.luna("node set n2 comment=spare")
	s.show("#/node/n2", "Inventory", "log entry")
	s.tab.wait(s, `!/change\s+change/i.test(document.body.innerText)`)
}

// keepPlace verifies the focus and the scroll position after new data, and after a visit to a node.
func (s story) keepPlace() {
	s.show("#/nodes?sort=group&order=desc")
	s.press("#sort-comment", kb.Tab+kb.End+kb.ArrowUp)
	top := evaluate[float64](s, s.tab, tableBox+".scrollTop")
	if top == 0 {
		s.Error("the table has not followed the focus")
	}
	staysAt := func(name string) {
		s.Helper()
		s.tab.wait(s, fmt.Sprintf("document.activeElement.textContent === %q && %s.scrollTop === %v", name, tableBox, top))
	}
	s.luna("node set n120 group=gpu")
	s.lists("122 nodes", "gpu1 gpu2 n120 n1")
	staysAt("n97")

	s.tab.do(s, chromedp.KeyEvent(kb.Enter))
	s.tab.wait(s, `document.title === "n97 - Luna" && document.querySelector("#state")`)
	evaluate[bool](s, s.tab, "history.back(), true")
	staysAt("n97")

	s.luna("node delete n97")
	staysAt("n98")
}

// reverseOrder clicks a heading, and ends when the browser has painted the new rows.
const reverseOrder = `new Promise(resolve => {
	new MutationObserver((_, observer) => {
		observer.disconnect();
		requestAnimationFrame(() => setTimeout(resolve, 0, true));
	}).observe(document.querySelector("#nodes tbody"), {childList: true});
	document.querySelector("#sort-address").click();
})`

// BenchmarkTable measures the time from a click to the sorted table, at a real head with 10,000 installed nodes. The head runs in
// this process, and a refresh costs it as much as a click.
func BenchmarkTable(b *testing.B) {
	h := agenttest.Mesh(b, 1)[0]
	add := kit.AddNodes{Group: "compute"}
	var report inventory.RecordStatus
	installed := inventory.Status{Stage: plan.StageSuccess, Time: time.Now(), Head: "h1"}
	for i := range nodes {
		add.Names = append(add.Names, nameOf(i))
		report.Statuses = append(report.Statuses, inventory.NodeStatus{Name: nameOf(i), Status: installed})
	}
	h.Do(b,
		kit.AddNetwork{Name: "cluster", Prefix: netip.MustParsePrefix("10.30.0.0/16"), NSHostname: "h1", NSIP: netip.MustParseAddr("10.30.255.254")},
		kit.AddOSImage{Name: "compute", Path: h.Config.DataDir},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: "cluster"},
		add, report,
	)
	link, err := h.WebLink(b.Context())
	must(b, err)
	page := open(b, link.URL)
	evaluate[string](b, page, `location.hash = "#/nodes?sort=address"`)
	page.wait(b, `document.querySelector("#nodes tbody a")`)
	before := cpuTime(b)
	for b.Loop() {
		evaluate[bool](b, page, reverseOrder, chromedp.EvalAwaitPromise)
	}
	used := cpuTime(b) - before
	b.ReportMetric(float64(used.Milliseconds())/float64(b.N), "head-cpu-ms/op")
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
