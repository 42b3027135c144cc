package sandbox_test

import (
	"github.com/clustervision/luna/test/imagetest"
)

var must, run, needRoot = imagetest.Must, imagetest.Run, imagetest.NeedRoot
