package system

import (
	"log/slog"

	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/nodefiles"
	"github.com/clustervision/luna/plan/problem"
)

// ApplySetup writes files and accounts into the tree in dir. Without a setup, it only takes back those of an earlier attempt.
func ApplySetup(dir string, setup *plan.Setup, log *slog.Logger) (problems []problem.Problem) {
	stopped := func(err error) problem.Problem {
		return problem.New(problem.Setup, "", "files and accounts are incomplete: "+err.Error())
	}
	t, err := tree.Open(dir)
	if err != nil {
		return []problem.Problem{stopped(err)}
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
	problems = problem.Join(result.Problems, result.Topics)
	for _, path := range setup.Unrendered {
		text := "file " + path + ": the head cannot render the file: `luna status` has the reason"
		problems = append(problems, problem.New(problem.Template, path, text))
	}
	if err != nil {
		return append(problems, stopped(err))
	}
	log.Info("applied the files and accounts", "changes", len(result.Changes))
	return problems
}
