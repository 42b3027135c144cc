package agent

import (
	"context"
	"fmt"
	"os"

	"github.com/clustervision/luna/agent/boottest"
	"github.com/clustervision/luna/agent/config"
)

// ImageTestChild must be called at the start of main by a program that runs an agent. If the process is the child for
// luna osimage test, ImageTestChild runs the test with a temporary head, and exits.
func ImageTestChild() {
	boottest.Child(func(cfg config.Config) (boottest.Head, error) {
		a, err := New(cfg)
		if err != nil {
			return nil, err
		}
		go func() {
			err := a.Run(context.Background())
			fmt.Fprintln(os.Stderr, "the temporary head has stopped:", err)
			os.Exit(1)
		}()
		return a, nil
	})
}
