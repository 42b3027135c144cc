package browser

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// tab is a tab of the browser.
type tab struct {
	ctx    context.Context
	mu     sync.Mutex
	errors []string // messages in the console of the browser
}

// open starts Chromium and opens a link.
func open(t testing.TB, link string) *tab {
	t.Helper()
	return openFor(t, 3*time.Minute, link)
}

// openFor is like open, with a limit for the life of the browser and with further options.
func openFor(t testing.TB, limit time.Duration, link string, more ...chromedp.ExecAllocatorOption) *tab {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.IgnoreCertErrors, chromedp.WindowSize(1280, 800))
	options = append(options, more...)
	ctx, cancel = chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	b := &tab{ctx: ctx}
	console := chromedp.Console(ctx)
	go func() {
		for m, err := range console { // ends with ctx
			if err != nil {
				return
			}
			b.mu.Lock()
			b.errors = append(b.errors, m.String()+" "+m.URL)
			b.mu.Unlock()
		}
	}()
	call(t, b, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: measurePaint})
	b.do(t, chromedp.Navigate(link))
	return b
}

func (b *tab) do(t testing.TB, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	if err := chromedp.Do(b.ctx, steps...); err != nil {
		t.Fatal(err)
	}
}

func call[P, R any](t testing.TB, b *tab, command cdp.Command[P, R], params P) {
	t.Helper()
	if _, err := chromedp.Call(b.ctx, command, params); err != nil {
		t.Fatal(err)
	}
}

// evaluate returns the value of a JavaScript expression.
func evaluate[T any](t testing.TB, b *tab, expression string, options ...chromedp.EvaluateOption) T {
	t.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](expression, options...))
	if err != nil {
		t.Fatalf("%s: %v", expression, err)
	}
	return v
}

// noErrors fails the test if the console has messages.
func (b *tab) noErrors(t testing.TB, when string) {
	t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range b.errors {
		t.Errorf("%s: the console of the browser has a message: %s", when, e)
	}
	b.errors = nil
}

// wait waits until the expression is true.
func (b *tab) wait(t testing.TB, expression string) {
	t.Helper()
	text := evaluate[string](t, b, fmt.Sprintf(`new Promise(resolve => {
		const end = Date.now() + 15000;
		const check = () => (%s) ? resolve("") : Date.now() > end ? resolve(document.body.innerText.slice(0, 2000)) : setTimeout(check, 20);
		check();
	})`, expression), chromedp.EvalAwaitPromise)
	if text != "" {
		b.noErrors(t, "timeout")
		t.Fatalf("not true after 15 seconds: %s\n%s", expression, text)
	}
}

// measurePaint stores the time at which the browser has painted the first nodes, in milliseconds since the start of the navigation.
const measurePaint = `new MutationObserver((_, observer) => {
	if (!document.querySelector("#grid i")) return;
	observer.disconnect();
	requestAnimationFrame(() => setTimeout(() => { window.painted = performance.now(); }));
}).observe(document, {childList: true, subtree: true});`

// view is a view of the page.
type view struct {
	name, hash string
	shown      string // true when the view shows all data
}

var views = []view{
	{"overview", "#/", fmt.Sprintf(`[...document.querySelectorAll("#grid .squares")].reduce((sum, e) => sum + e.textContent.length, 0) === %d && document.body.innerText.includes("luna doctor")`, nodes)},
	{"nodes", "#/nodes?sort=state", `document.querySelector("#nodes tbody a")?.textContent === "node00182" && document.body.innerText.includes("Page 1 of 100")`},
	{"boot", "#/boot", `document.body.innerText.includes("Longest boots") && document.querySelectorAll("progress").length === 7`},
	{"node", "#/node/" + nameOf(1), `document.querySelector("#state b")?.innerText === "up" && document.body.innerText.includes("This node has no problem") && ` +
		`["install.download", "ipxe.efi", "Check B2", "/etc/munge/munge.key", "erases"].every(text => document.body.innerText.includes(text))`},
	{"heads", "#/heads", `document.body.innerText.includes("h3: does not answer")`},
	{"images", "#/images", `document.body.innerText.includes("6.1.0-9-amd64")`},
	{"machines", "#/machines", `document.body.innerText.includes("luna node assign node00002 52:54:00:00:01:02")`},
	{"changes", "#/changes", `document.body.innerText.includes("luna undo")`},
}

// TestPage shows each view with 10,000 nodes in Chromium. The views must have no error in the console, sufficient contrast in both
// colour schemes, and no horizontal scrolling on a phone.
func TestPage(t *testing.T) {
	b := open(t, newHead(t, noDisk).link(t))
	b.wait(t, views[0].shown)
	evaluate[bool](t, b, `document.querySelector("#by").value = "tag", document.querySelector("#by").dispatchEvent(new Event("change"))`)
	b.wait(t, `document.querySelectorAll("#grid .row").length === 250`)
	b.wait(t, `document.querySelector(".card:not(.notice)").offsetWidth > 550`)
	b.wait(t, `new Set(["i", "u"].map(s => getComputedStyle(document.querySelector(".counts ." + s)).backgroundColor)).size === 2`)
	for _, v := range views {
		evaluate[string](t, b, fmt.Sprintf("location.hash = %q", v.hash))
		b.wait(t, v.shown)
		for _, scheme := range []string{"dark", "light"} {
			call(t, b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
			if poor := evaluate[[]string](t, b, contrast); len(poor) > 0 {
				t.Errorf("%s, %s: the contrast is below 4.5: %s", v.name, scheme, strings.Join(poor, "; "))
			}
		}
		b.do(t, chromedp.EmulateViewport(390, 800, chromedp.EmulateMobile))
		if width := evaluate[int](t, b, "document.documentElement.scrollWidth"); width > 390 {
			t.Errorf("%s: on a phone with 390 pixels, the page has %d pixels", v.name, width)
		}
		b.do(t, chromedp.EmulateViewport(1280, 800))
		b.noErrors(t, v.name)
	}
}

// contrast returns the texts whose contrast to the background is below 4.5 (WCAG 2.2, level AA).
const contrast = `(() => {
	const channels = c => c.match(/[\d.]+/g).map(Number);
	const light = c => channels(c).slice(0, 3).map(v => v / 255).map(v => v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)
		.reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0);
	const back = e => {
		const c = getComputedStyle(e).backgroundColor;
		return channels(c)[3] === 0 ? e.parentElement ? back(e.parentElement) : "rgb(255, 255, 255)" : c;
	};
	const poor = new Set(), seen = new Set();
	for (const e of document.body.querySelectorAll("*")) {
		const kind = e.tagName + e.className + e.parentElement.className;
		if (seen.has(kind) || !e.innerText || ![...e.childNodes].some(n => n.nodeType === 3 && n.data.trim())) continue;
		seen.add(kind);
		const [a, b] = [light(getComputedStyle(e).color), light(back(e))].sort((x, y) => y - x);
		if ((a + 0.05) / (b + 0.05) < 4.5) poor.add(kind + " " + e.innerText.slice(0, 20));
	}
	return [...poor];
})()`

// BenchmarkFirstPaint measures the time until the browser has painted 10,000 nodes. Other programs on the machine only increase the time,
// so the shortest attempt counts. Attempts after the first use the cache of the browser.
func BenchmarkFirstPaint(b *testing.B) {
	page := open(b, newHead(b, noDisk).link(b))
	const limit = 500 * time.Millisecond
	best := time.Hour
	for range 10 * b.N {
		page.wait(b, "window.painted > 0")
		best = min(best, time.Duration(evaluate[float64](b, page, "window.painted")*float64(time.Millisecond)))
		page.do(b, chromedp.Reload())
	}
	b.ReportMetric(float64(best.Milliseconds()), "ms/paint")
	if best > limit {
		b.Errorf("the browser paints the nodes after %s, the limit is %s", best, limit)
	}
}

// TestKeyboardAndLostHead selects a node with the keyboard and with the mouse. The test also verifies that the page does not interpret texts of nodes, and
// that the page reports a head that does not answer.
func TestKeyboardAndLostHead(t *testing.T) {
	h := newHead(t, markup)
	b := open(t, h.link(t))
	b.wait(t, views[0].shown)
	b.wait(t, `location.hash === "#/"`) // the address no longer contains the key
	b.do(t, chromedp.Focus("#grid"), chromedp.KeyEvent(kb.ArrowRight), chromedp.KeyEvent(kb.ArrowRight))
	b.wait(t, `document.querySelector("#selected").textContent.startsWith("node00002: up")`)
	b.do(t, chromedp.KeyEvent(kb.Enter))
	b.wait(t, `location.hash === "#/node/node00002"`)
	evaluate[string](t, b, `location.hash = "#/"`)
	b.wait(t, views[0].shown)
	evaluate[bool](t, b, `(() => {
		const {left, top} = document.querySelector("#grid .squares").getBoundingClientRect(), clientX = left + 2.5 * 16, clientY = top + 8;
		return document.elementFromPoint(clientX, clientY).dispatchEvent(new MouseEvent("click", {bubbles: true, clientX, clientY}));
	})()`)
	b.wait(t, `location.hash === "#/node/node00003"`)
	b.do(t, chromedp.SendKeys("#name", nameOf(181)+kb.Enter))
	b.wait(t, `document.querySelector("dl")?.innerText.includes("<img src=x") && !document.querySelector("main img")`)
	for _, v := range views {
		evaluate[string](t, b, fmt.Sprintf("location.hash = %q", v.hash))
		b.wait(t, v.shown+` && !document.querySelector("main img")`)
	}
	b.noErrors(t, "keyboard")

	h.server.Listener.Close()
	h.server.CloseClientConnections()
	b.wait(t, `document.querySelector("#alarm").innerText.includes("has not answered since")`)
}
