package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/anacrolix/torrent/bencode"

	"github.com/clustervision/luna/swarm"
	"github.com/clustervision/luna/test/site"
)

const (
	reportingHead  = "127.77.0.1"
	reportingNodes = 3000
	reportingTime  = 10 * time.Second
)

// BenchmarkReports measures the process of a head while 3,000 nodes start at the same moment and report their positions for
// ten seconds. Each node has its own address and HTTP connection.
func BenchmarkReports(b *testing.B) {
	dir := b.TempDir()
	if err := writeRandom(filepath.Join(dir, "image"), 32<<20); err != nil { // 1,024 pieces
		b.Fatal(err)
	}
	image, err := swarm.Describe(b.Context(), filepath.Join(dir, "image"), "image")
	if err != nil {
		b.Fatal(err)
	}
	text, _ := json.Marshal(image)
	if err := os.WriteFile(filepath.Join(dir, "descriptor.json"), text, 0o644); err != nil {
		b.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "racks"), []byte("{}"), 0o644); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		measureReports(b, dir, image)
	}
}

func measureReports(b *testing.B, dir string, image swarm.Descriptor) {
	executable, _ := os.Executable()
	head := exec.CommandContext(b.Context(), executable, "luna-head", "descriptor.json", reportingHead, "")
	head.Dir = dir
	if err := head.Start(); err != nil {
		b.Fatal(err)
	}
	if err := site.Until(b.Context(), time.Minute, "the head listens", func() error {
		c, err := net.Dial("tcp", reportingHead+":7050")
		if err == nil {
			c.Close()
		}
		return err
	}); err != nil {
		b.Fatal(err)
	}
	var mu sync.Mutex
	var all []time.Duration
	var nodes sync.WaitGroup
	begin := time.Now()
	for i := range reportingNodes {
		nodes.Go(func() {
			waits, err := reportPositions(i, image, begin)
			if err != nil {
				b.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			all = append(all, waits...)
		})
	}
	nodes.Wait()
	took := time.Since(begin)
	_ = head.Process.Signal(syscall.SIGTERM)
	_ = head.Wait()
	slices.Sort(all)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(len(all))/took.Seconds(), "reports/s")
	b.ReportMetric((head.ProcessState.UserTime()+head.ProcessState.SystemTime()).Seconds()/took.Seconds(), "cores")
	b.ReportMetric(float64(head.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10), "MiB")
	b.ReportMetric(all[len(all)/2].Seconds()*1e3, "ms-median")
	b.ReportMetric(all[len(all)-1].Seconds()*1e3, "ms-longest")
}

// reportPositions reports for node i, which keeps up with its predecessor. The result has the time of each answer.
func reportPositions(i int, image swarm.Descriptor, begin time.Time) (waits []time.Duration, err error) {
	dialer := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 78, byte(i / 200), byte(1 + i%200)}), 0))}
	client := http.Client{Transport: &http.Transport{DialContext: dialer.DialContext}, Timeout: time.Minute}
	defer client.CloseIdleConnections()
	hash, _ := hex.DecodeString(image.InfoHash)
	q := url.Values{"info_hash": {string(hash)}, "peer_id": {fmt.Sprintf("%020d", i)}, "port": {"1"}, "left": {"1"}, "compact": {"1"}, "numwant": {"0"}, "oldest": {"0"}}
	for time.Since(begin) < reportingTime {
		q.Set("position", strconv.Itoa(int(1000*time.Since(begin)/reportingTime)))
		if !q.Has("from") {
			q.Set("position", "0")
		}
		q.Set("ahead", q.Get("position"))
		q.Set("calls", "1")
		sent := time.Now()
		answer, err := askHead(&client, q)
		if err != nil || len(answer.Predecessors) == 0 {
			return waits, fmt.Errorf("node %d has no predecessor: %w", i, err)
		}
		waits = append(waits, time.Since(sent))
		q.Set("from", answer.Predecessors[0])
		time.Sleep(min(time.Duration(answer.Pause)*time.Millisecond, reportingTime-time.Since(begin)))
	}
	return waits, nil
}

type headAnswer struct {
	Predecessors []string `bencode:"predecessors"`
	Pause        int64    `bencode:"pause"`
}

func askHead(client *http.Client, q url.Values) (answer headAnswer, err error) {
	req, err := http.NewRequestWithContext(context.Background(), http.MethodGet, "http://"+reportingHead+":7050/announce?"+q.Encode(), nil)
	if err != nil {
		return answer, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return answer, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return answer, err
	}
	err = bencode.Unmarshal(body, &answer)
	return answer, err
}
