package agent_test

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"github.com/clustervision/luna/cli"
	"github.com/clustervision/luna/image/sandbox"
)

// TestMain runs twice as many tests at a time as Go would, because they wait for elections and timeouts for most of their time.
// The option -parallel still takes precedence, since m.Run reads the command line afterwards.
func TestMain(m *testing.M) {
	sandbox.ChrootChild() // a build starts the test binary again
	if filepath.Base(os.Args[0]) == "luna" {
		os.Exit(cli.Run(context.Background(), cli.Root(), os.Args[1:])) // for the commands of a shell
	}
	if err := flag.Set("test.parallel", strconv.Itoa(2*runtime.GOMAXPROCS(0))); err != nil {
		panic(err)
	}
	m.Run()
}
