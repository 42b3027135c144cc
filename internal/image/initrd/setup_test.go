package initrd_test

import (
	"os"
	"testing"

	"github.com/clustervision/luna/internal/image/imagetest"
	"github.com/clustervision/luna/internal/image/sandbox"
)

var must, run, needRoot = imagetest.Must, imagetest.Run, imagetest.NeedRoot

func TestMain(m *testing.M) {
	sandbox.ChrootChild()
	os.Exit(m.Run())
}
