package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/clustervision/luna/swarm"
	"github.com/clustervision/luna/test/swarmbench/relay"
)

// program is the program of a head or node in this executable. The program runs until ctx ends. A node calls done when the
// image is complete.
type program func(ctx context.Context, image swarm.Descriptor, addr string, heads []string, done func()) error

var programs = map[string]program{
	"luna-head": lunaHead, "luna-node": lunaNode,
	"relay-head": relay.Head, "relay-node": relay.Node,
}

// runProgram runs a program with the arguments DESCRIPTOR ADDRESS HEADS. See [method] for the files ready and done.
func runProgram(name string, args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var image swarm.Descriptor
	if err := readJSON(args[0], &image); err != nil {
		return err
	}
	if strings.HasSuffix(name, "-node") {
		if err := os.WriteFile("ready", nil, 0o644); err != nil {
			return err
		}
		if _, err := bufio.NewReader(os.Stdin).ReadString('\n'); err != nil {
			return err
		}
	}
	return programs[name](ctx, image, args[1], strings.Split(args[2], ","), func() { _ = os.WriteFile("done", nil, 0o644) })
}

func readJSON(path string, to any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, to)
}

// openSwarm starts a swarm. The function end stops the swarm and waits until all resources are released.
func openSwarm(addr string, peers int) (s *swarm.Swarm, end func(), err error) {
	listen, err := netip.ParseAddr(addr)
	if err != nil {
		return nil, nil, err
	}
	text, _ := os.ReadFile("link") // a virtual card does not know the rate of its link
	link, _ := strconv.Atoi(string(text))
	s, err = swarm.New(swarm.Config{
		LinkMbit: link, Listen: listen, PortMin: 7052, PortMax: 7200, MaxPeers: peers, Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})),
	})
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = s.Run(ctx) // always returns nil
	}()
	return s, func() { cancel(); <-ended }, nil
}

// lunaHead serves the image as luna agent does: with package swarm, a tracker and HTTP.
func lunaHead(ctx context.Context, image swarm.Descriptor, addr string, _ []string, _ func()) error {
	s, end, err := openSwarm(addr, 64)
	if err != nil {
		return err
	}
	defer end()
	if err := s.Seed(image, "image"); err != nil {
		return err
	}
	if err := seedExtraImages(ctx, s); err != nil {
		return err
	}
	var racks map[netip.Addr]string
	if err := readJSON("racks", &racks); err != nil {
		return err
	}
	locate := func(a netip.Addr) (network, location string) { return "", racks[a] }
	mux := http.NewServeMux()
	mux.Handle("/announce", swarm.NewTracker(swarm.TrackerConfig{Swarm: s, Location: locate}))
	mux.Handle("/", http.FileServer(http.Dir(".")))
	srv := &http.Server{Addr: net.JoinHostPort(addr, "7050"), Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	defer context.AfterFunc(ctx, func() { _ = srv.Close() })()
	if err := srv.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// seedExtraImages serves the further images in the directory of a head.
func seedExtraImages(ctx context.Context, s *swarm.Swarm) error {
	names, _ := filepath.Glob("image-*") // the pattern is valid
	for _, name := range names {
		image, err := swarm.Describe(ctx, name, name)
		if err != nil {
			return err
		}
		if err := s.Seed(image, name); err != nil {
			return err
		}
	}
	return nil
}

// lunaNode downloads the image as luna-install does, and reads the image during the download.
func lunaNode(ctx context.Context, image swarm.Descriptor, addr string, heads []string, done func()) error {
	s, end, err := openSwarm(addr, 0)
	if err != nil {
		return err
	}
	defer end()
	var src swarm.Source
	for _, head := range heads {
		src.Trackers = append(src.Trackers, "http://"+head+":7050/announce")
		src.HTTP = append(src.HTTP, "http://"+head+":7050/"+image.Name)
	}
	began := time.Now()
	d, err := s.Fetch(ctx, image, "image", src)
	if err != nil {
		return err
	}
	defer d.Close()
	progress := func() { fmt.Fprintf(os.Stderr, "%5.1f s %+v\n", time.Since(began).Seconds(), d.Progress()) }
	go func() {
		for range time.Tick(time.Second) {
			progress()
		}
	}()
	r := d.Reader()
	defer r.Close()
	if _, err := io.Copy(io.Discard, r); err != nil {
		return fmt.Errorf("read the image: %w", err)
	}
	if err := d.Wait(ctx); err != nil {
		return err
	}
	done()
	progress()
	<-ctx.Done()
	return nil
}
