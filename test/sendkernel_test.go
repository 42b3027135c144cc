package test

import (
	"fmt"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// BenchmarkSendKernel compares the CPU time of a head for the kernel and the initrd of the Debian 13 recipe with that of nginx
// for the same bytes. Four curl processes download from both servers in turn. The result is the median of the rounds.
// The limit is for sending the bytes. The other cases also show the cost of new connections and of the queue.
func BenchmarkSendKernel(b *testing.B) {
	const (
		turns        = 6 // of each server in a round, because the speed of a shared host changes within seconds
		allMicrocode = "?card=01:1a:f4:10:00"
		ownMicrocode = "?card=01:15:b3:10:1b&cpu=intel-06-8f-08-80"
	)
	k := newKernelSite(b)
	oneNode := downloads{slices.Repeat(k.nodes[:1], 4), 1, 25}
	boots := downloads{k.nodes, 25, 1}
	for _, c := range []struct {
		name, query string
		downloads
		maxRatio float64
	}{
		{"one-node-all-microcode", allMicrocode, oneNode, 1.3},
		{"one-node-own-microcode", ownMicrocode, oneNode, 1.3},
		{"boots-all-microcode", allMicrocode, boots, math.Inf(1)},
		{"boots-own-microcode", ownMicrocode, boots, math.Inf(1)},
	} {
		b.Run(c.name, func(b *testing.B) {
			atLuna := func(n *lab.Node) []string {
				return []string{k.url + "/vmlinuz", k.url + "/initrd/" + k.tickets[n] + c.query}
			}
			copies := k.copyToNginx(b, atLuna(k.nodes[0]))
			atNginx := func(*lab.Node) []string { return copies }
			var ratios []float64
			for b.Loop() {
				var luna, nginx time.Duration
				for range turns {
					luna += c.cost(b, k.head.Agent, atLuna) / turns
					nginx += c.cost(b, k.nginx, atNginx) / turns
				}
				b.Logf("CPU time for one boot: Luna %s, nginx %s", luna, nginx)
				ratios = append(ratios, luna.Seconds()/nginx.Seconds())
			}
			slices.Sort(ratios)
			ratio := ratios[len(ratios)/2]
			b.ReportMetric(ratio, "cpu-ratio")
			if ratio > c.maxRatio {
				b.Errorf("the head needs %.2f times the CPU time of nginx, want at most %v", ratio, c.maxRatio)
			}
		})
	}
}

// kernelSite is a head with a built osimage and with nginx, and nodes that have their addresses.
type kernelSite struct {
	head    *site.Head
	url     string // of the boot files on the head
	nginx   *lab.Process
	root    string // of nginx
	nodes   []*lab.Node
	tickets map[*lab.Node]string
}

func newKernelSite(b *testing.B) *kernelSite {
	ctx := b.Context()
	tree := labtest.CopyTree(b, labtest.FirstImageOf(b, recipesPage, "trixie"))
	s := sitetest.Mesh(ctx, b, labtest.New(b, "kernel"), sitetest.Bin(b), 1)
	sitetest.AddCompute(b, s, tree, "quiet")
	sitetest.Luna(b, s, "osimage", "pack", "compute")
	k := &kernelSite{head: s.Heads[0], root: b.TempDir(), tickets: map[*lab.Node]string{}}
	var image struct{ Versions []api.Version }
	imagetest.Must(b, k.head.JSON(ctx, &image, "osimage", "show", "compute"))
	k.url = fmt.Sprintf("http://%s:7050/boot/%s", k.head.Addr, image.Versions[0].ID)
	for i := 1; i <= 4; i++ {
		n, err := s.Lab.Node(ctx, lab.NodeConfig{Name: nodeName(i)})
		imagetest.Must(b, err)
		sitetest.Luna(b, s, "node", "add", n.Name(), "-g", "compute", "--mac", n.MAC().String())
		lease, err := n.DHCP(ctx, true)
		imagetest.Must(b, err)
		k.nodes = append(k.nodes, n)
		k.tickets[n] = path.Base(lease.File)
	}
	k.startNginx(b)
	return k
}

func (k *kernelSite) startNginx(b *testing.B) {
	const config = `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http { access_log off; sendfile on; server { listen 80; root .; } }`
	err := os.WriteFile(filepath.Join(k.root, "nginx.conf"), []byte(config), 0o644)
	imagetest.Must(b, err)
	k.nginx, err = k.head.Serve(b.Context(), "nginx", lab.Listens("tcp", 80), "nginx", "-p", k.root, "-c", "nginx.conf")
	imagetest.Must(b, err)
}

// copyToNginx downloads files, and returns the URLs of their copies.
func (k *kernelSite) copyToNginx(b *testing.B, urls []string) (copies []string) {
	for i, url := range urls {
		content, err := k.nodes[0].Command(b.Context(), "curl", "-sSf", "--noproxy", "*", url).Output()
		imagetest.Must(b, err)
		name := fmt.Sprint("file", i+1)
		b.Logf("%s has %.1f MB", name, float64(len(content))/1e6)
		imagetest.Must(b, os.WriteFile(filepath.Join(k.root, name), content, 0o644))
		copies = append(copies, fmt.Sprintf("http://%s/%s", k.head.Addr, name))
	}
	return copies
}

// downloads has a client on each of the nodes. Each of its connections fetches the files of several boots.
type downloads struct {
	nodes              []*lab.Node
	connections, boots int
}

// cost returns the CPU time of a server for the downloads of one boot.
func (d downloads) cost(b *testing.B, server *lab.Process, urls func(*lab.Node) []string) time.Duration {
	script := fmt.Sprintf(`for _ in $(seq %d); do curl -sSf --fail-early --noproxy '*' "$@" >/dev/null || exit; done`, d.connections)
	before := processCPU(b, server)
	var all errgroup.Group
	for _, n := range d.nodes {
		client := n.Command(b.Context(), append([]string{"sh", "-c", script, "sh"}, slices.Repeat(urls(n), d.boots)...)...)
		client.Stderr = os.Stderr
		all.Go(client.Run)
	}
	imagetest.Must(b, all.Wait())
	return (processCPU(b, server) - before) / time.Duration(len(d.nodes)*d.connections*d.boots)
}

func processCPU(b *testing.B, p *lab.Process) time.Duration {
	var t unix.Timespec
	imagetest.Must(b, unix.ClockGettime(int32(^p.Pid()<<3|2), &t)) // as clock_getcpuclockid(3)
	return time.Duration(t.Nano())
}
