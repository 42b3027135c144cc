package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/clustervision/luna/swarm"
	"github.com/clustervision/luna/test/lab"
)

// method is a way to distribute the image. The functions return the command line of the program of a head or node.
//
// Each program runs in its own directory. A head has the image in the file "image". The program of a node
//
//  1. creates the file "ready", and waits for a line on stdin,
//  2. downloads the image to the file "image",
//  3. creates the file "done", and serves the image to other nodes until SIGTERM.
type method struct {
	port      int  // the program of a head opens this TCP port when the head can serve the image
	unicast   bool // each node downloads the image from a head
	usesRacks bool // package racks selects the head of a node
	head      func(*peer) []string
	node      func(*peer) []string
}

var methods = map[string]method{
	"http": {
		port: 80, unicast: true,
		head: func(p *peer) []string { return []string{"nginx", "-p", p.dir, "-c", p.shared("nginx.conf")} },
		node: func(p *peer) []string {
			return []string{"sh", "-c", `touch ready; read _; curl -sf -o image "$1" && touch done`, "sh", "http://" + p.heads[0] + "/image"}
		},
	},
	"aria2": {
		port: 6881,
		head: func(p *peer) []string { return aria2(p, "--check-integrity", "--bt-seed-unverified") },
		node: func(p *peer) []string {
			return append([]string{"sh", "-c", `touch ready; read _; exec "$@"`, "sh"},
				aria2(p, "--on-bt-download-complete="+p.shared("done.sh"))...)
		},
	},
	"libtorrent": {
		port: 6881,
		head: func(p *peer) []string { return libtorrent(p, "head") },
		node: func(p *peer) []string { return libtorrent(p, "node") },
	},
	"relay": {port: 7000, head: self("relay-head"), node: self("relay-node")},
	"luna":  {port: 7050, usesRacks: true, head: self("luna-head"), node: self("luna-node")},
}

func aria2(p *peer, flags ...string) []string {
	return append(append([]string{
		"aria2c", "--no-conf", "--quiet", "--listen-port=6881", "--disable-ipv6", "--enable-dht=false", "--bt-tracker-interval=5",
		"--bt-max-peers=0", "--bt-request-peer-speed-limit=1000M", "--file-allocation=none", "--seed-ratio=0.0", "--seed-time=99999",
	}, flags...), p.shared("image.torrent"))
}

//go:embed libtorrent.py
var libtorrentScript string

func libtorrent(p *peer, role string) []string {
	// Debian's package needs Debian's Python.
	return []string{"/usr/bin/python3", "-c", libtorrentScript, role, p.addr, p.shared("image.torrent")}
}

// self returns a function that returns the command line of a program in this executable.
func self(program string) func(*peer) []string {
	return func(p *peer) []string {
		executable, _ := os.Executable()
		return []string{executable, program, p.shared(p.image + ".json"), p.addr, strings.Join(p.heads, ",")}
	}
}

// prepare creates the image and the files that the programs share.
func (b *bench) prepare(ctx context.Context) error {
	for i := range b.extraImages {
		if _, err := b.writeImage(ctx, imageName(i+1)); err != nil {
			return err
		}
	}
	desc, err := b.writeImage(ctx, imageName(0))
	if err != nil {
		return err
	}
	torrent, err := desc.Torrent([]string{"http://" + headAddr(0) + trackerPort + "/announce"}, nil)
	if err != nil {
		return err
	}
	// The flag "private" disables the exchange of peer addresses between nodes. aria2 needs half of the time without the flag.
	torrent = bytes.Replace(torrent, []byte("7:privatei1e"), nil, 1)
	for name, content := range map[string]string{
		"image.torrent": string(torrent),
		"done.sh":       "#!/bin/sh\ntouch done\n",
		"nginx.conf": `daemon off; user root; pid nginx.pid; events {}
			http { access_log off; sendfile on; send_timeout 600; server { listen 80; root .; } }`,
	} {
		if err := os.WriteFile(filepath.Join(b.dir, name), []byte(content), 0o755); err != nil {
			return err
		}
	}
	return nil
}

// writeImage creates an image, and the file NAME.json with its descriptor.
func (b *bench) writeImage(ctx context.Context, name string) (desc swarm.Descriptor, err error) {
	image := filepath.Join(b.dir, name)
	if err := writeRandom(image, b.imageSize); err != nil {
		return desc, err
	}
	if desc, err = swarm.Describe(ctx, image, name); err != nil {
		return desc, err
	}
	text, err := json.Marshal(desc)
	if err != nil {
		return desc, err
	}
	return desc, os.WriteFile(image+".json", text, 0o644)
}

// enlargeARPCache makes room for each host to know all others, as with BitTorrent. All network namespaces share the limits.
func (b *bench) enlargeARPCache() (restore func()) {
	hosts := b.nodeCount + b.headCount
	enlarge := func(old string) string {
		limit, _ := strconv.Atoi(old)
		return strconv.Itoa(max(limit, 2*hosts*hosts))
	}
	restoreSoft := lab.ChangeSysctl("net/ipv4/neigh/default/gc_thresh2", enlarge)
	restoreHard := lab.ChangeSysctl("net/ipv4/neigh/default/gc_thresh3", enlarge)
	return func() {
		restoreSoft()
		restoreHard()
	}
}

const trackerPort = ":6969"

// tracker returns a BitTorrent tracker for aria2 and libtorrent. The answer to an announce has the addresses of all heads
// and of all nodes that announced themselves.
func tracker(heads []string) http.Handler {
	var mu sync.Mutex
	peers := map[string]bool{} // addresses in the compact format of BEP 23
	add := func(addr string) {
		var ip [4]byte
		_, _ = fmt.Sscanf(addr, "%d.%d.%d.%d", &ip[0], &ip[1], &ip[2], &ip[3])
		peers[string(ip[:])+"\x1a\xe1"] = true // port 6881
	}
	for _, head := range heads {
		add(head)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		add(r.RemoteAddr)
		var list strings.Builder
		for p := range peers {
			list.WriteString(p)
		}
		fmt.Fprintf(w, "d8:intervali5e5:peers%d:%se", list.Len(), list.String())
	})
}
