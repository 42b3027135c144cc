package slurm

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
)

// rack has machines whose names describe their behaviour.
type rack struct {
	mu       sync.Mutex
	commands map[string]string
	log      string
}

func (r *rack) States(context.Context, string) (all []state.NodeState, _ error) {
	for name := range r.commands {
		all = append(all, state.NodeState{Name: name, Maintenance: map[string]string{"repair": "ticket 4712"}[name]})
	}
	return all, nil
}

func (r *rack) Power(_ context.Context, nodes string, request api.PowerRequest, progress func(api.JobEvent)) error {
	names, err := hostlist.Expand(nodes)
	for _, name := range names {
		result := &api.PowerResult{Node: name, Power: name}
		if name == "dead" || request.Do == "shutdown" && (name == "hangs" || name == "registers") {
			result.Error = "no effect"
		}
		r.mu.Lock()
		r.commands[name] = strings.TrimSpace(r.commands[name] + " " + request.Do)
		r.mu.Unlock()
		progress(api.JobEvent{Power: result})
	}
	return err
}

func (r *rack) scontrol(context.Context, ...string) (out string, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, commands := range r.commands {
		state := "ALLOCATED+POWERING_UP"
		if name == "busy" || name == "registers" && strings.Contains(commands, "shutdown") {
			state = "ALLOCATED"
		}
		out += fmt.Sprintf("NodeName=%s\n   State=%s\n", name, state)
	}
	return out, nil
}

func (r *rack) note(line string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.log += line + "\n"
}

func TestSaver(t *testing.T) {
	for failure, tt := range map[string]struct {
		run  func(Saver, context.Context, []string) error
		want map[string]string
	}{
		"not suspended: dead,ghost,hangs": {Saver.Suspend, map[string]string{"on": "shutdown", "dead": "shutdown", "hangs": "shutdown", "repair": ""}},
		"not resumed: busy,dead,ghost,registers": {Saver.Resume, map[string]string{
			"off": "status on", "on": "status shutdown on", "hangs": "status shutdown off on", "dead": "status shutdown off on",
			"busy": "status on", "registers": "status shutdown on", "repair": "",
		}},
	} {
		r := &rack{commands: map[string]string{}}
		names := []string{"ghost"}
		for name := range tt.want {
			r.commands[name] = ""
			names = append(names, name)
		}
		err := tt.run(Saver{Head: r, Control: r.scontrol, Log: r.note}, t.Context(), names)
		if fmt.Sprint(err) != failure || !maps.Equal(r.commands, tt.want) {
			t.Errorf("got %q and %q, want %q and %q", err, r.commands, failure, tt.want)
		}
		if !strings.Contains(r.log, "repair: the node is in maintenance (ticket 4712)") {
			t.Errorf("the log lacks the maintenance:\n%s", r.log)
		}
		if !strings.Contains(r.log, "dead: shutdown failed: no effect") || !strings.Contains(r.log, "ghost: Luna has no such node") {
			t.Errorf("the log lacks an error:\n%s", r.log)
		}
	}
}
