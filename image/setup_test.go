package image_test

import (
	"os"
	"testing"

	"github.com/clustervision/luna/image"
	"github.com/clustervision/luna/internal/image/imagetest"
)

var must, needRoot, dummyInstaller = imagetest.Must, imagetest.NeedRoot, imagetest.DummyInstaller

func TestMain(m *testing.M) {
	image.ChrootChild()
	os.Exit(m.Run())
}
