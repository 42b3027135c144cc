package artifact_test

import (
	"github.com/clustervision/luna/internal/image/imagetest"
)

var must, run, needRoot = imagetest.Must, imagetest.Run, imagetest.NeedRoot
