package system

import (
	"log/slog"

	"github.com/clustervision/luna/installer/internal/tree"
	"github.com/clustervision/luna/internal/install/nodefiles"
	"github.com/clustervision/luna/internal/install/plan"
)

// ApplySetup writes files and accounts into the tree in dir. Without a setup, it only takes back those of an earlier attempt.
func ApplySetup(dir string, setup *plan.Setup, log *slog.Logger) (problems []string) {
	const stopped = "files and accounts are incomplete: "
	t, err := tree.Open(dir)
	if err != nil {
		return []string{stopped + err.Error()}
	}
	defer t.Close()
	if setup == nil {
		if !t.Has(nodefiles.RecordDir[1:]) {
			return nil
		}
		setup = &plan.Setup{}
	}
	result, err := nodefiles.Apply(nodefiles.Tree{Root: t.Root}, *setup, nodefiles.Options{})
	for _, note := range result.Notes {
		log.Info("a part of the setup is left out", "reason", note)
	}
	for _, path := range setup.Unrendered {
		result.Problems = append(result.Problems, "file "+path+": the head cannot render the file: `luna cluster status` has the reason")
	}
	if err != nil {
		return append(result.Problems, stopped+err.Error())
	}
	log.Info("applied the files and accounts", "changes", len(result.Changes))
	return result.Problems
}
