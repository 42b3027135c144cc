package agent_test

import (
	"archive/zip"
	"bytes"
	"io"
	"net"
	"net/http"
	"net/netip"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cavaliergopher/cpio"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// TestSendfile pauses each kind of download from a head. The head must then wait in sendfile, below all wrappers of the response
// and of the connection. The test is not parallel, because it reads the stacks of the process.
func TestSendfile(t *testing.T) {
	const node, stranger, mac = "127.252.63.1", "127.252.63.2", "52:54:00:00:00:01"
	h := agenttest.Mesh(t, 1)[0]
	content := bytes.Repeat([]byte("more than the buffers of a socket"), 250_000)
	version := publishBootFiles(t, h, content)
	a := administrator{t, h}
	a.luna("network add cluster -N 127.252.63.0/24")
	a.luna("group add compute -o compute -N cluster")
	a.luna("node add n1 -g compute --mac " + mac)
	c, _ := h.View().Cluster()
	url := "http://" + netip.AddrPortFrom(h.Config.Bind, uint16(h.Config.HTTPPort)).String() + "/boot/"
	initrd := version + "/initrd/" + boot.NewTicket(c.Secrets, mac, time.Now())
	for name, path := range map[string]string{
		"kernel":                    version + "/vmlinuz",
		"name of Luna 1.2":          "compute-initramfs-6.1",
		"initrd without a token":    version + "/initrd",
		"complete initrd":           initrd,
		"complete initrd for a CPU": initrd + "?cpu=intel-06-55-04-80",
		"small initrd":              initrd + "?card=01:1a:f4:10:00",
		"small initrd for a CPU":    initrd + "?card=01:1a:f4:10:00&cpu=intel-06-55-04-80",
	} {
		t.Run(name, func(t *testing.T) {
			whole := readAfterPause(t, askFrom(t, node, "GET", url+path, ""), "queuedResponse")
			if !bytes.Contains(whole, content) {
				t.Fatal("the content differs")
			}
			part := readAfterPause(t, askFrom(t, stranger, "GET", url+path, "bytes=100-8000000"), "boot.(*Handler)")
			if !bytes.Equal(part, whole[100:8000001]) {
				t.Error("the range differs")
			}
			if size := askFrom(t, node, "HEAD", url+path, "").ContentLength; size != int64(len(whole)) {
				t.Errorf("HEAD announces %d of %d bytes", size, len(whole))
			}
		})
	}
}

// publishBootFiles publishes a version whose kernel and initrds have the content, and returns its ID.
func publishBootFiles(t *testing.T, h *agenttest.Head, content []byte) string {
	var microcode, small bytes.Buffer
	archive := cpio.NewWriter(&microcode)
	archive.WriteHeader(&cpio.Header{Name: "kernel/x86/microcode/AuthenticAMD.bin", Size: 3})
	archive.Write([]byte("zen"))
	noError(t, archive.Close())
	parts := zip.NewWriter(&small)
	for name, data := range map[string][]byte{"microcode": microcode.Bytes(), "base": []byte("init"), "virtio": content, "drivers": []byte("1af4: virtio\n")} {
		entry, err := parts.CreateHeader(&zip.FileHeader{Name: name})
		noError(t, err)
		entry.Write(data)
	}
	noError(t, parts.Close())
	v := publish(t, h).ImageVersion
	v.ID, v.Created = "1111111111111111", time.Now().UTC()
	v.Compression = inventory.CompressionGzip
	v.Kernel = storeArtifact(t, h, "kernel", content)
	v.Initrd = storeArtifact(t, h, "initrd", append(microcode.Bytes(), content...))
	v.SmallInitrd = storeArtifact(t, h, "small", small.Bytes())
	h.Do(t, inventory.PublishVersion{OSImage: "compute", Version: v, Head: h.Name})
	return v.ID
}

// askFrom sends a request on a new connection from an address.
func askFrom(t *testing.T, from, method, url, ranges string) *http.Response {
	request, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	noError(t, err)
	request.Header.Set("Range", ranges)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	transport := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
	response, err := transport.RoundTrip(request)
	noError(t, err)
	t.Cleanup(func() { response.Body.Close() })
	return response
}

// readAfterPause reads a body after the caller has blocked in sendfile, and waits until the caller has returned.
func readAfterPause(t *testing.T, response *http.Response, caller string) []byte {
	agenttest.Eventually(t, 10*time.Second, caller+" waits in sendfile", func() bool { return hasStack(caller, "poll.SendFile") })
	body, err := io.ReadAll(response.Body)
	noError(t, err)
	agenttest.Eventually(t, 10*time.Second, caller+" returns", func() bool { return !hasStack(caller, "http.ServeContent") })
	return body
}

// hasStack reports whether a goroutine is in both functions.
func hasStack(one, other string) bool {
	var stacks strings.Builder
	pprof.Lookup("goroutine").WriteTo(&stacks, 1)
	return slices.ContainsFunc(strings.Split(stacks.String(), "\n\n"), func(stack string) bool {
		return strings.Contains(stack, one) && strings.Contains(stack, other)
	})
}
