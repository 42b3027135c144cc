package cli

import (
	"context"
	"errors"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/maintenance"
)

// aboutSelections explains inventory.SelectNodes in the help of every command for existing nodes.
const aboutSelections = `
NAME selects nodes with these expressions, evaluated from left to right:
  node001, node[001-003,007]   nodes by name, as a hostlist
  '*', 'gpu*', 'node00?'       all nodes, or those with a matching name
  10.30.0.7, 52:54:00:a1:b2:c3 the node with an IP address or a MAC address
  %GROUP, %rack[1-4]           all nodes of a group or of several groups
  @TAG                         all nodes with a tag
  @maintenance                 all nodes in maintenance
  A,B or A B                   nodes in A or in B
  A,-B or 'A!B'                nodes in A, but not in B
  'A&B'                        nodes in A and in B
For example, %compute,-node007 selects the group compute without node007.`

// isPlainName reports whether a selection can only stand for a single node.
func isPlainName(selection string) bool { return !strings.ContainsAny(selection, "[,%@!&*?") }

// selectsNodes reports whether NAME is a selection of nodes, which can consist of several arguments.
func selectsNodes(c *cobra.Command) bool { return c.Annotations[annotationSelects] != "" }

// selectingNodes returns the annotations of a command whose NAME is a selection. Its help ends with aboutSelections.
func selectingNodes() map[string]string { return map[string]string{annotationSelects: "yes"} }

var numbers = regexp.MustCompile(`[0-9]+`)

// isSeries reports whether words differ only in their numbers, like login1 and login2. Such words are names of new objects, while
// others may be values without a key.
func isSeries(words []string) bool {
	stem := numbers.ReplaceAllString(words[0], "0")
	return !slices.ContainsFunc(words, func(w string) bool { return numbers.ReplaceAllString(w, "0") != stem })
}

// requestWarnings prints the warnings that the heads send about requests. A command can send its selection many times, also
// concurrently, so each warning is printed once.
type requestWarnings struct {
	print func(text string)
	mu    sync.Mutex
	codes map[string]string // by text
}

func (w *requestWarnings) add(code, text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, isTold := w.codes[text]; !isTold {
		w.codes[text] = code
		w.print(text)
	}
}

func (w *requestWarnings) hasText(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, isTold := w.codes[text]
	return isTold
}

func (w *requestWarnings) hasCode(code string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(slices.Collect(maps.Values(w.codes)), code)
}

// missingNode returns the error if it says that a node does not exist.
func missingNode(err error) (_ *inventory.Error, isMissing bool) {
	e, ok := errors.AsType[*inventory.Error](err)
	return e, ok && e.Kind == inventory.KindNotFound && e.Object == "node"
}

// strayArgument turns the error for a missing node into a usage error if the command has several arguments, because
// the word may be meant as something else, such as a value without its key.
func strayArgument(cmd *cobra.Command, args []string, err error) error {
	e, isMissing := missingNode(err)
	hasSeveral := len(args) > 1 && cmd.Flag("name") != nil
	if !isMissing || !hasSeveral {
		return err
	}
	if _, isKey := findField("node", e.Name); isKey && cmd.Annotations[annotationKeys] != "" {
		return usagef("unrecognized arguments: %s (write %[1]s=VALUE)", e.Name)
	}
	return usagef("unrecognized arguments: %s (%s)", e.Name, e.Text)
}

// nodeName returns the name of the node with an IP or MAC address, for commands that take only one node. Other words stay.
func (s *session) nodeName(ctx context.Context, word string) (string, error) {
	if _, err := net.ParseMAC(word); err != nil && net.ParseIP(word) == nil {
		return word, nil
	}
	nodes, err := s.NodesNamed(ctx, word)
	if err != nil {
		return "", err
	}
	return nodes[0].Name, nil
}

// ofOneObject lets the command for one object find a node by its address.
func ofOneObject(object string, fn func(context.Context, *session) error) func(context.Context, *session) error {
	if object != "node" {
		return fn
	}
	return func(ctx context.Context, s *session) (err error) {
		if s.name, err = s.nodeName(ctx, s.name); err != nil {
			return err
		}
		return fn(ctx, s)
	}
}

// withoutMaintenance returns the selected nodes on which the command works, and names the others.
func withoutMaintenance(s *session, nodes []api.Node) []api.Node {
	nodes, notes := maintenance.LeaveOut(s.name, nodes, func(n api.Node) (name, reason string) { return n.Name, n.Maintenance })
	for _, text := range notes {
		s.warn("%s", text)
	}
	return nodes
}
