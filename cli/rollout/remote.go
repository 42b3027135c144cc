package rollout

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/netip"
	"sync"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/microcode"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan/kernopts"
	"github.com/clustervision/luna/rollout/canary"
)

// recordTimeout limits the record of a restart, which also has to happen after an interruption.
const recordTimeout = 10 * time.Second

// Remote is the Cluster behind the API of the heads and the SSH servers of the nodes.
type Remote struct {
	Head *api.Client
	// Patient is a client for the requests that take long: BMCs and downloads.
	Patient *api.Client
	// Login returns the SSH keys. Without them, each node with an SSH server counts as busy.
	Login func() (*filesync.Login, error)
	Port  int
	// Warn receives problems that do not change the result of a node. Calls are concurrent.
	Warn func(node string, err error)

	mu    sync.Mutex
	files map[[4]string][]byte // by version, file, card and CPUs
	once  sync.Once
	slots chan struct{}
}

// slot limits the concurrent connections to nodes and BMCs. The result releases the slot.
func (r *Remote) slot() func() {
	r.once.Do(func() { r.slots = make(chan struct{}, filesync.DefaultParallel) })
	r.slots <- struct{}{}
	return func() { <-r.slots }
}

// fresh makes a stale answer an error: a head without contact to the others does not see the nodes return.
func fresh[T any](head api.Client, ask func(*api.Client) (T, error)) (T, error) {
	var stale error
	head.Stale = func(reason string) { stale = inventory.Errorf(inventory.KindUnavailable, "", "", "%s", reason) }
	answer, err := ask(&head)
	if err == nil && stale != nil {
		return *new(T), stale
	}
	return answer, err
}

// Deployments implements Cluster.
func (r *Remote) Deployments(ctx context.Context, nodes string, kexec bool, drafts canary.Drafts) ([]api.Deployment, error) {
	return fresh(*r.Head, func(c *api.Client) ([]api.Deployment, error) { return c.Deployments(ctx, nodes, kexec, drafts) })
}

// States implements Cluster.
func (r *Remote) States(ctx context.Context, nodes string) ([]state.NodeState, error) {
	return fresh(*r.Head, func(c *api.Client) ([]state.NodeState, error) { return c.States(ctx, nodes) })
}

// Turns implements Cluster. The request gets two seconds after an interruption, because the rollout has to give granted turns back.
func (r *Remote) Turns(ctx context.Context, request canary.TurnRequest) (canary.Turns, error) {
	if err := ctx.Err(); err != nil {
		return canary.Turns{}, err
	}
	own, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(2*time.Second, cancel) })()
	head := *r.Head
	head.DryRun = false // the request has the field Plan
	return head.Turns(own, request)
}

// Busy implements Cluster.
func (r *Remote) Busy(ctx context.Context, nodes string) ([]string, error) {
	return fresh(*r.Head, func(c *api.Client) ([]string, error) { return c.Busy(ctx, nodes) })
}

// Show implements Cluster.
func (r *Remote) Show(ctx context.Context, rollout string, p api.RolloutProgress) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second) // the last message follows an interruption
	defer cancel()
	_ = r.Head.SendProgress(ctx, rollout, p) // the next message replaces a lost one
}

// Power implements Cluster.
func (r *Remote) Power(ctx context.Context, node, do string) (string, error) {
	defer r.slot()()
	return r.power(ctx, node, api.PowerRequest{Do: do})
}

// Shutdown implements Cluster. It takes no slot, because all nodes of a batch wait at the same time.
func (r *Remote) Shutdown(ctx context.Context, node string, limit time.Duration) (string, error) {
	return r.power(ctx, node, api.PowerRequest{Do: "shutdown", Timeout: limit, ThenOn: true})
}

func (r *Remote) power(ctx context.Context, node string, request api.PowerRequest) (state string, err error) {
	var failed error
	err = r.Patient.Power(ctx, node, request, func(e api.JobEvent) {
		if e.Power == nil {
			return
		}
		state = e.Power.Power
		if e.Power.Error != "" {
			failed = errors.New(e.Power.Error)
		}
	})
	return state, errors.Join(err, failed)
}

// Reach implements Cluster.
func (r *Remote) Reach(ctx context.Context, d api.Deployment) filesync.Reach {
	if !d.Address.IsValid() {
		return filesync.Silent
	}
	defer r.slot()()
	return filesync.Knock(ctx, netip.AddrPortFrom(setupOf(d).Address, uint16(r.Port)))
}

// LogIn implements Cluster. It also tells the heads about missing cards, so that other administrators see them.
func (r *Remote) LogIn(ctx context.Context, d api.Deployment) (filesync.Survey, error) {
	defer r.slot()()
	login, err := r.Login()
	if err != nil {
		return filesync.Survey{}, err
	}
	survey, err := login.Try(ctx, setupOf(d), r.Port)
	if survey.IsFinal() && !r.Head.DryRun {
		ctx, cancel := context.WithTimeout(ctx, recordTimeout)
		defer cancel()
		_ = r.Head.RecordSurveys(ctx, []filesync.Survey{survey}) // the next login tries again
	}
	return survey, reword(err)
}

// reword replaces the error of a refused login, whose advice is for a sync.
func reword(err error) error {
	if errors.Is(err, filesync.ErrKeysRefused) {
		return errors.New("the node refuses your SSH keys. Check PermitRootLogin of its sshd, and the keys of root")
	}
	return err
}

// Keys implements Cluster.
func (r *Remote) Keys() string {
	login, err := r.Login()
	if err != nil {
		return ""
	}
	return login.Digest()
}

func setupOf(d api.Deployment) filesync.NodeSetup {
	n := filesync.NodeSetup{Name: d.State.Name, Hostname: d.Hostname, Address: cmp.Or(d.OldAddress, d.Address), MACs: d.MACs, HostKeys: d.HostKeys, ImageKeys: d.ImageKeys}
	n.Interfaces = d.Interfaces
	return n
}

// on calls do with a login on the node.
func (r *Remote) on(ctx context.Context, d api.Deployment, onlyIdle bool, do func(*filesync.Session) error) error {
	defer r.slot()()
	login, err := r.Login()
	if err != nil {
		return err
	}
	s, err := login.Open(ctx, setupOf(d), r.Port)
	if err != nil {
		return reword(err)
	}
	defer s.Close()
	if onlyIdle {
		if err := s.Idle(); err != nil {
			return err
		}
	}
	return do(s)
}

// Check implements Cluster.
func (r *Remote) Check(ctx context.Context, d api.Deployment, command string) error {
	return r.on(ctx, d, false, func(s *filesync.Session) error { return s.Run(command) })
}

// Idle implements Cluster.
func (r *Remote) Idle(ctx context.Context, d api.Deployment) error {
	return r.on(ctx, d, false, (*filesync.Session).Idle)
}

// Reboot implements Cluster.
func (r *Remote) Reboot(ctx context.Context, d api.Deployment, onlyIdle bool) error {
	return r.on(ctx, d, onlyIdle, func(s *filesync.Session) error { return r.record(ctx, d, "", s.Reboot()) })
}

// Kexec implements Cluster.
func (r *Remote) Kexec(ctx context.Context, d api.Deployment, onlyIdle bool) error {
	return r.on(ctx, d, onlyIdle, func(s *filesync.Session) error {
		card, err := s.Card(d.MAC)
		if err != nil {
			return err
		}
		k, err := patiently(ctx, func(string) {}, func() (api.Kexec, error) { return r.Head.Kexec(ctx, d.State.Name) })
		if err != nil {
			return err
		}
		if !k.SmallInitrd {
			card = ""
		}
		kernel, err := r.file(ctx, k.Version, "kernel", "", "")
		if err != nil {
			return err
		}
		initrd, err := r.file(ctx, k.Version, "initrd", card, kernopts.Value(k.Args, microcode.Option))
		if err != nil {
			return err
		}
		return r.record(ctx, d, k.Version, s.Kexec(k.Args, kernel, k.Token, initrd, onlyIdle))
	})
}

// file downloads a kernel or an initrd once for all nodes with the same card and CPUs. The initrd keeps only the microcode for these CPUs.
func (r *Remote) file(ctx context.Context, version, name, card, cpus string) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := [4]string{version, name, card, cpus}
	if content, ok := r.files[key]; ok {
		return content, nil
	}
	content, err := r.Patient.BootFile(ctx, version, name, card)
	if err != nil {
		return nil, err
	}
	selected, _ := microcode.Select(bytes.NewReader(content), int64(len(content)), cpus)
	if content, err = io.ReadAll(selected); err != nil {
		return nil, err
	}
	if r.files == nil {
		r.files = map[[4]string][]byte{}
	}
	r.files[key] = content
	return content, nil
}

// record tells the heads about a restart, unless the restart has failed. It returns failed.
func (r *Remote) record(ctx context.Context, d api.Deployment, kexec string, failed error) error {
	if failed != nil {
		return failed
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	_, err := patiently(ctx, func(string) {}, func() (any, error) {
		return nil, r.Head.RecordRestart(ctx, d.State.Name, api.Restart{Reported: d.State.Reported, Kexec: kexec})
	})
	if err != nil {
		r.Warn(d.State.Name, err)
	}
	return nil
}
