package initrd_test

import (
	"os"
	"testing"

	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/test/imagetest"
)

var must, run, needRoot = imagetest.Must, imagetest.Run, imagetest.NeedRoot

func TestMain(m *testing.M) {
	sandbox.ChrootChild()
	os.Exit(m.Run())
}
