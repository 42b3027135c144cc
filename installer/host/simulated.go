package host

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/clustervision/luna/installer/bmc"
	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/root"
	"github.com/clustervision/luna/installer/script"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// simulated installs to any directory of a running system. The network, the kernel and all files outside of the directory stay
// unchanged, unless a script changes them.
type simulated struct {
	Config
	target  *root.Target
	workDir string
}

// NewSimulated returns the host for a simulated node.
func NewSimulated(cfg Config) (Host, error) {
	workDir := filepath.Join(cfg.Root, root.WorkName)
	target, err := root.New(cfg.Root, workDir, cfg.Log)
	return &simulated{cfg, target, workDir}, err
}

func (s *simulated) Run(ctx context.Context, run Script) (script.Result, error) {
	return script.Runner{Dir: s.workDir, Env: run.Env, Console: s.Console}.Run(ctx, run.Name, run.Text)
}

func (s *simulated) Target() *root.Target                            { return s.target }
func (*simulated) HasTools() bool                                    { return true }
func (*simulated) Kernel() string                                    { return "" }
func (*simulated) Begin() error                                      { return nil }
func (*simulated) Connect(context.Context) error                     { return nil }
func (*simulated) ConnectAlso(context.Context, plan.Interface) error { return nil }
func (*simulated) Interface() network.Interface                      { return network.Interface{} }
func (*simulated) Cards() []network.Card                             { return nil }
func (*simulated) HasCard(string) bool                               { return true }
func (*simulated) PreferNextCard()                                   {}
func (*simulated) SetHostname(string)                                {}
func (*simulated) Shell(context.Context, string, []string) error     { return errors.ErrUnsupported }

func (*simulated) SetupBMC(context.Context, plan.BMC) (bmc.Result, error)       { return bmc.Result{}, nil }
func (*simulated) MountTmpfs(string) error                                      { return nil }
func (*simulated) LoadModules(context.Context, []string) error                  { return errors.ErrUnsupported }
func (*simulated) CheckRoot() error                                             { return nil }
func (*simulated) ReleaseRoot()                                                 {}
func (*simulated) Prepare(context.Context) error                                { return nil }
func (*simulated) Finish(context.Context, plan.Plan) ([]problem.Problem, error) { return nil, nil }
func (*simulated) CheckStart(context.Context, ...string) error                  { return nil }
func (*simulated) Sync() error                                                  { return nil }
func (*simulated) Leave()                                                       {}
func (*simulated) Restart() error                                               { return errors.ErrUnsupported }
