package image_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/image"
	"github.com/clustervision/luna/internal/image/imagetest"
	"github.com/clustervision/luna/internal/image/sandbox"
)

func TestLockedErrorHasThePublicType(t *testing.T) {
	to := filepath.Join(t.TempDir(), "new")
	lock, err := sandbox.LockTree(to, "alice")
	imagetest.Must(t, err)
	defer lock.Close()
	err = image.Clone(t.Context(), t.TempDir(), to, nil)
	locked, ok := errors.AsType[*image.LockedError](err)
	if !ok || locked.PID != os.Getpid() || !strings.HasPrefix(err.Error(), "clone ") || strings.Count(err.Error(), "alice has been using the image directory") != 1 {
		t.Errorf("got %v", err)
	}
}
