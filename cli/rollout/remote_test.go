package rollout

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/cavaliergopher/cpio"

	"github.com/clustervision/luna/api"
)

func TestInitrdForEachCPU(t *testing.T) {
	update := []byte("the update of AMD")
	head := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		archive := cpio.NewWriter(w)
		_ = archive.WriteHeader(&cpio.Header{Name: "kernel/x86/microcode/AuthenticAMD.bin", Size: int64(len(update))})
		_, _ = archive.Write(update)
		_ = archive.Close()
	}))
	defer head.Close()
	r := &Remote{Patient: &api.Client{HTTP: head.Client(), Base: head.URL}}
	for cpus, want := range map[string]bool{"": true, "amd": true, "intel-06-55-04-80": false} {
		if got, err := r.file(t.Context(), "version", "initrd", "", cpus); err != nil || bytes.Contains(got, update) != want {
			t.Errorf("%q gets %q: %v", cpus, got, err)
		}
	}
}
