package browser

import (
	"crypto/rand"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

var update = flag.Bool("update", false, "write the pictures in docs/web")

const (
	pictureDir      = "../../docs/web"
	maxPictureBytes = 400 << 10

	// With this size and rate, a download takes half a minute, which is enough for a picture.
	imageBytes = 4 << 20
	linkMbit   = 1

	// patience is the time in which the page must show what has happened in the lab.
	patience = 3 * time.Minute
)

var must = imagetest.Must

// TestPictures makes the pictures of the README and the manual. Three real heads boot simulated nodes in the lab, and all states and
// findings come from the requests of these nodes. Only -update writes the files.
func TestPictures(t *testing.T) {
	if !*update {
		soak.Only(t, "boots 48 simulated nodes over slow links")
	}
	s := newStudio(t)
	gpu := s.addGroup("gpu", "gpu", 8)
	storage := s.addGroup("storage", "store", 4)
	compute := s.addGroup("compute", "node", 35)

	firstWave := s.switchOn(slices.Concat(gpu, storage, compute[:19]))
	must(t, firstWave.Wait())
	secondWave := s.switchOn(compute[19:])
	s.openPage()
	s.photograph("boot.png", "#/boot", 875,
		"compute 19 of 35 16 0 0 0", "gpu 8 of 8", "storage 4 of 4", "Image 47", `install.download [1-9]\d %`, "No node has a problem")
	must(t, secondWave.Wait())
	s.waitFor("#/", "47 up")

	s.breakPartscript("storage", storage[:2])
	s.addNodeWithTypo("node36", "compute")
	const noDisk = "The machine has no disk /dev/nvme9n1"
	s.photograph("nodes.png", "#/", 654,
		"2 failed", "1 new", "45 up", "A disk is missing F store01, store02: failed", noDisk, `luna undo \d+`,
		`The node has the MAC address \S+, but its machine probably has`, "luna node assign node36", "3 of 3 voting heads are online")
	if cards := evaluate[int](t, s.tab, `document.querySelectorAll(".card").length`); cards != 2 {
		t.Errorf("the page has %d cards, want one for each of the two faults: %s", cards, s.text())
	}
	s.photograph("table.png", "#/nodes?sort=state", 688, "48 nodes", "store01 F failed storage base", "node36 N new compute", "gpu01 U up gpu")
	s.photograph("node.png", "#/node/store01", 853,
		"failed since", noDisk, `luna undo \d+`, "No difference from group storage", "install.success")
	s.tab.noErrors(t, "pictures")
}

// studio is a cluster in the lab, and a browser in the network of its heads.
type studio struct {
	*testing.T
	site *site.Site
	tab  *tab
}

// newStudio starts three heads with a network and a built osimage. No kernel starts, so the image has only filler.
func newStudio(t *testing.T) *studio {
	l := labtest.New(t, "pictures")
	must(t, site.StubInstaller(l))
	s := &studio{T: t, site: sitetest.Mesh(t.Context(), t, l, sitetest.Bin(t), 3)}
	must(t, s.site.Settle(t.Context()))
	_, err := s.site.ServeDHCP(t.Context())
	must(t, err)

	tree := filepath.Join(l.Dir(), "tree")
	data := make([]byte, imageBytes)
	_, err = rand.Read(data)
	must(t, err)
	for name, content := range map[string][]byte{
		"boot/vmlinuz-6.1.0":            []byte("a kernel\n"),
		"boot/initramfs-6.1.0.img":      []byte("an initrd\n"),
		"lib/modules/6.1.0/modules.dep": []byte("\n"),
		"data":                          data,
	} {
		path := filepath.Join(tree, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, content, 0o644))
	}
	s.luna("osimage", "add", "base", "-p", tree)
	s.luna("osimage", "pack", "base", "--copy_boot")
	return s
}

// luna runs a command, and waits until all heads have its change.
func (s *studio) luna(args ...string) {
	s.Helper()
	sitetest.Luna(s, s.site, args...)
	s.catchUp()
}

// catchUp waits until all heads have the last change. A read waits for the change, but a DHCP request does not.
func (s *studio) catchUp() {
	s.Helper()
	for _, h := range s.site.Heads {
		_, err := h.Luna(s.Context(), "group", "list")
		must(s, err)
	}
}

// addGroup adds a group with nodes, and returns their machines.
func (s *studio) addGroup(group, prefix string, count int) (machines []*lab.Node) {
	s.luna("group", "add", group, "-o", "base", "-N", "cluster")
	table := "name,mac\n"
	for i := range count {
		n := s.machine(fmt.Sprintf("%s%02d", prefix, i+1))
		table += fmt.Sprintf("%s,%s\n", n.Name(), n.MAC())
		machines = append(machines, n)
	}
	_, err := s.site.Heads[0].LunaIn(s.Context(), table, "import", "-", "-g", group)
	must(s, err)
	s.catchUp()
	return machines
}

func (s *studio) machine(name string) *lab.Node {
	n, err := s.site.Lab.Node(s.Context(), lab.NodeConfig{Name: name, RateMbit: linkMbit})
	must(s, err)
	return n
}

// switchOn boots and installs machines in the background.
func (s *studio) switchOn(machines []*lab.Node) *errgroup.Group {
	ctx := labtest.Context(s, 2*patience)
	boots := new(errgroup.Group)
	for _, n := range machines {
		boots.Go(func() error { return site.BootOnce(ctx, s.site.Lab, s.site.Bin, n) })
	}
	s.Cleanup(func() { _ = boots.Wait() }) // the test has checked the result, or has failed before
	return boots
}

// breakPartscript gives a group a script for a disk that the machines do not have, and restarts some of them.
func (s *studio) breakPartscript(group string, machines []*lab.Node) {
	// The script sees the disks of the host, so it must only read.
	s.luna("group", "set", group, "partscript=wipefs --no-act /dev/nvme9n1")
	ctx := labtest.Context(s, patience)
	for _, n := range machines {
		booted, err := n.Boot(ctx)
		must(s, err)
		installer, err := n.Install(booted, filepath.Join(s.site.Bin, "luna-install"), s.TempDir(), "--once", "--scripts")
		must(s, err)
		if installer.Wait(ctx) == nil {
			s.Fatalf("the partscript of %s has not failed", n.Name())
		}
	}
}

// addNodeWithTypo adds a node with one wrong digit in its MAC address. Its machine tries to boot until the test ends.
func (s *studio) addNodeWithTypo(name, group string) {
	n := s.machine(name)
	mac := slices.Clone(n.MAC())
	mac[5] ^= 1
	s.luna("node", "add", name, "-g", group, "--mac", mac.String())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = n.Boot(s.Context()) // only the end of the test stops the attempts
	}()
	s.Cleanup(func() { <-ended })
}

// openPage starts Chromium on the first head, with the link of luna web.
func (s *studio) openPage() {
	head := s.site.Heads[0]
	out := sitetest.Luna(s, s.site, "web")
	link := regexp.MustCompile(`https://\S+`).FindString(out)
	onHead := chromedp.ModifyCmdFunc(func(browser *exec.Cmd) {
		wrapped := head.Command(s.Context(), browser.Args...)
		browser.Path = wrapped.Path
		browser.Args = wrapped.Args
		browser.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	})
	s.tab = openFor(s, 4*patience, link, onHead, chromedp.Flag("no-proxy-server", true))
	s.tab.wait(s, `document.querySelector("#source").textContent !== ""`)
}

// text returns the visible text of the page, with single blanks between the words.
func (s *studio) text() string {
	text := evaluate[string](s, s.tab, "document.body.innerText")
	return strings.Join(strings.Fields(text), " ")
}

// shows returns an error unless the page has a text for each regular expression.
func (s *studio) shows(patterns []string) error {
	text := s.text()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			return fmt.Errorf("the page lacks %q: %s", pattern, text)
		}
	}
	return nil
}

// waitFor opens a view, and waits until it has a text for each regular expression.
func (s *studio) waitFor(hash string, patterns ...string) {
	s.Helper()
	evaluate[string](s, s.tab, fmt.Sprintf("location.hash = %q", hash))
	must(s, site.Until(s.Context(), patience, "the view "+hash+" has its texts", func() error { return s.shows(patterns) }))
}

// photograph takes a picture of a view at a moment when the view has the texts.
func (s *studio) photograph(file, hash string, height int64, patterns ...string) {
	s.Helper()
	s.tab.do(s, chromedp.EmulateViewport(1280, height))
	s.waitFor(hash, patterns...)
	picture, err := chromedp.Run(s.tab.ctx, chromedp.CaptureScreenshot())
	must(s, err)
	must(s, s.shows(patterns))
	if len(picture) > maxPictureBytes {
		s.Errorf("%s has %d bytes, the limit is %d", file, len(picture), maxPictureBytes)
	}
	if *update {
		must(s, os.WriteFile(filepath.Join(pictureDir, file), picture, 0o644))
	}
}
