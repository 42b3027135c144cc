package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/atomicfile"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

func exportCommand(a *app) *cobra.Command {
	format, file, secrets := view.FormatYAML, "", false
	c := &cobra.Command{
		Use:   "export [-f FILE]",
		Short: "Export the inventory as a YAML file",
		Long: `Export the inventory as YAML to stdout or to a file. The same inventory
always gives the same text, so a version control system can show the changes.
luna apply imports the file. Data reported by machines, such as the state of a
node, and the directories and versions of osimages are not exported.

Passwords, SNMP communities and secret files are masked. luna apply keeps the present
value of a masked field. For a different cluster, or before the cluster is rebuilt, use
--secrets to export these values too. Scripts and comments are never
masked.`,
		Example: `  luna export -f inventory.yaml
  luna export --secrets -f /root/inventory.yaml`,
		Args: noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			d, err := s.ExportJSON(ctx, secrets)
			if err != nil {
				return err
			}
			if !secrets && bytes.Contains(d, []byte(strconv.Quote(inventory.Masked))) {
				defer s.hint("secrets are masked: to rebuild a cluster from an export, add --secrets")
			}
			if file == "" || file == "-" {
				if secrets && readableByOthers(s.stdout()) {
					s.warn("others can read this file, which has passwords: use --file, which makes it readable by you alone")
				}
				return writeDocument(s.stdout(), format, d)
			}
			if err := writeDocumentFile(file, format, d); err != nil {
				return fmt.Errorf("cannot write the inventory to %s: %w", file, err)
			}
			if secrets {
				s.note("%s has the passwords of the BMCs: only you can read it (mode 0600)", file)
			}
			return nil
		}),
	}
	f := c.Flags()
	f.StringVarP(&file, "file", "f", "", "output file (default stdout)")
	f.VarP(choice{&format, []string{view.FormatYAML, view.FormatJSON}}, "output", "o", "format of the file")
	f.BoolVar(&secrets, "secrets", false, "export passwords, SNMP communities and secret files in plain text")
	return c
}

// readableByOthers reports whether w is a regular file that users other than the owner can read.
func readableByOthers(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	st, err := f.Stat()
	return err == nil && st.Mode().IsRegular() && st.Mode().Perm()&0o077 != 0
}

func writeDocument(w io.Writer, format string, d any) error {
	if format == view.FormatJSON {
		return view.WriteJSON(w, d)
	}
	return view.WriteYAML(w, d)
}

// writeDocumentFile replaces a regular file atomically. A pipe or a device is written directly.
func writeDocumentFile(file, format string, d json.RawMessage) error {
	if real, err := filepath.EvalSymlinks(file); err == nil {
		file = real
	}
	st, err := os.Stat(file)
	if err == nil && !st.Mode().IsRegular() {
		f, err := os.OpenFile(file, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		defer f.Close()
		return writeDocument(f, format, d)
	}
	var text bytes.Buffer
	if err := writeDocument(&text, format, d); err != nil {
		return err
	}
	return atomicfile.Replace(file, text.Bytes(), 0o600)
}

// applying has the options of the commands that apply or compare a document.
type applying struct {
	out   output
	file  string
	mode  inventory.Mode
	prune bool
	yes   bool
}

func (p *applying) declare(c *cobra.Command) {
	p.out.list(c)
	c.Flags().StringVarP(&p.file, "file", "f", "", "YAML or JSON file; - reads stdin")
	c.Flags().BoolVar(&p.prune, "prune", false, "also delete everything that is missing in the file")
}

func applyCommand(a *app) *cobra.Command {
	var p applying
	c := &cobra.Command{
		Use:   "apply -f FILE",
		Short: "Apply a YAML file to the inventory",
		Long: `Apply a YAML file to the inventory as one change. If one change is refused, nothing is
changed. The command shows the changes first and asks for confirmation on a terminal.
Without a terminal, or with --yes, the changes are applied at once.

The file has the format of luna export and may be incomplete. If a field is
missing in the file, an existing object keeps its value and a new object gets the
default. null unsets a field. Objects that are missing in the file stay unchanged.
With --prune, missing objects of all types are deleted.`,
		Example: `  luna apply -f inventory.yaml
  luna apply -f inventory.yaml --prune --dry-run
  luna apply -f - < inventory.yaml`,
		Args: noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			d, err := readDocument(s, p.file)
			if err != nil {
				return err
			}
			return p.applyDocument(ctx, s, d)
		}),
	}
	p.declare(c)
	c.Flags().BoolVarP(&p.yes, "yes", "y", false, "apply the changes without confirmation")
	required(c, "file")
	return c
}

// applyDocument shows the changes, asks for confirmation on a terminal, and applies the document.
func (p *applying) applyDocument(ctx context.Context, s *session, d *input.Document) error {
	differs, err := p.compare(ctx, s, d)
	if err != nil || !differs || s.DryRun {
		return err
	}
	return p.commit(ctx, s, d)
}

// commit asks for confirmation on a terminal, and applies the document.
func (p *applying) commit(ctx context.Context, s *session, d *input.Document) error {
	if !p.yes && p.file != "-" && terminal.Is(s.cmd.InOrStdin()) {
		if err := confirm(ctx, s, "Apply this?"); err != nil {
			return err
		}
	}
	if _, err := clientFor(s, d).Apply(ctx, d.JSON, p.mode); err != nil {
		return d.Explain(err)
	}
	return nil
}

// clientFor returns a client for a document. Without --timeout, the heads get a further second for each 100 KB.
func clientFor(s *session, d *input.Document) *api.Client {
	t, ok := s.HTTP.Transport.(*transport)
	if !ok || s.given("timeout") {
		return s.Client
	}
	c := *s.Client
	c.HTTP = s.within(t.timeout + time.Duration(len(d.JSON)/(100<<10))*time.Second).HTTP
	return &c
}

// compare shows the changes that the document would make, and reports whether any exist.
func (p *applying) compare(ctx context.Context, s *session, d *input.Document) (differs bool, err error) {
	if p.prune {
		p.mode = inventory.ModePrune
	}
	w, err := p.preview(ctx, s, d)
	if err != nil || p.mode != inventory.ModeApply {
		return len(w.Changes) > 0, err
	}
	staying, err := stayingObjects(ctx, s, d, w.Changes)
	if staying != "" {
		s.note("%s: not in the file, and staying; --prune deletes", staying)
	}
	return len(w.Changes) > 0, err
}

// preview makes a dry run of the document, and shows the changes.
func (p *applying) preview(ctx context.Context, s *session, d *input.Document) (api.Written, error) {
	dry := s.dry()
	dry.HTTP = clientFor(s, d).HTTP
	if s.DryRun { // otherwise the change itself has the warnings
		dry.Wrote = s.Wrote
	}
	w, err := dry.Apply(ctx, d.JSON, p.mode)
	if err != nil {
		return api.Written{}, d.Explain(err)
	}
	defer s.notice(w) // after a long list of changes, and before the confirmation
	return w, s.showChanges(p.out.format, w.Changes)
}

// stayingObjects returns a text with the number of objects, group interfaces and otherdev
// connections that are in the cluster but not in the document.
func stayingObjects(ctx context.Context, s *session, d *input.Document, changes []api.Change) (string, error) {
	var doc struct {
		Groups    map[string]struct{ Interfaces map[string]any } `json:"groups"`
		OtherDevs map[string]struct{ Connected map[string]any }  `json:"otherdevs"`
	}
	if err := json.Unmarshal(d.JSON, &doc); err != nil {
		return "", err
	}
	staying := map[string]int{} // the present and the new objects, minus the objects of the document
	for _, c := range changes {
		if c.Before == nil {
			staying[c.Object]++
		}
	}
	for key := range d.Lines {
		section, _, _ := strings.Cut(key, "/")
		staying[inventory.ObjectOf(section)]--
	}
	var parts []string
	interfaces, connections := 0, 0
	for _, of := range inventory.Sections {
		if of.Object != "node" { // the groups have the number of the nodes
			all, err := listObjects(ctx, s.Client, of.Object)
			if err != nil {
				return "", err
			}
			staying[of.Object] += reflect.ValueOf(all).Len()
			switch all := all.(type) {
			case []api.Group:
				for _, g := range all {
					staying["node"] += g.Nodes
					interfaces += missing(g.Interfaces, doc.Groups[g.Name].Interfaces)
				}
			case []api.OtherDev:
				for _, o := range all {
					connections += missing(o.Connected, doc.OtherDevs[o.Name].Connected)
				}
			}
		}
		if n := staying[of.Object]; n > 0 {
			parts = append(parts, plural.Count(n, of.Object, of.Section))
		}
	}
	if interfaces > 0 {
		parts = append(parts, plural.Count(interfaces, "interface of a group", "interfaces of groups"))
	}
	if connections > 0 {
		parts = append(parts, plural.Count(connections, "connection of an otherdev", "connections of otherdevs"))
	}
	return strings.Join(parts, ", "), nil
}

// missing returns the number of entries in has that are not in doc. The result is 0 if the
// document does not contain the field.
func missing[T any](has map[string]T, doc map[string]any) int {
	n := 0
	for name := range has {
		if _, named := doc[name]; doc != nil && !named {
			n++
		}
	}
	return n
}

func diffCommand(a *app) *cobra.Command {
	var p applying
	var exitCode bool
	c := &cobra.Command{
		Use:   "diff [ID | -f FILE]",
		Short: "Show the changes of a YAML file or of a log entry",
		Long: `Show the changes that luna apply would make with a YAML file (-f FILE), or the changes
of an entry in luna log (ID). Without an argument, show the entry that luna undo would
revert: the newest one that a person has caused.

Objects with the same changes are grouped: first the names as a hostlist, then each
field with the old and the new value. The value '-' means that the field is unset. A
'+' before an object marks a new object, a '-' a deleted object.`,
		Example: `  luna diff -f inventory.yaml
  luna diff
  luna diff 17`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if !s.given("file") {
				return diffEntry(ctx, s, p.out.format)
			}
			d, err := readDocument(s, p.file)
			if err != nil {
				return err
			}
			differs, err := p.compare(ctx, s, d)
			if err == nil && differs && exitCode {
				return &exitError{code: exitDiffers}
			}
			return err
		}),
	}
	c.Args = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("file") {
			return noArgs(cmd, args)
		}
		return noArgs(cmd, args[min(1, len(args)):])
	}
	p.declare(c)
	c.Flags().BoolVar(&exitCode, "exit-code", false, fmt.Sprintf("exit with status %d if the file differs from the inventory", exitDiffers))
	return c
}

// diffEntry shows the difference that a change in the log made.
func diffEntry(ctx context.Context, s *session, format string) error {
	id, err := s.changeID(ctx)
	if err != nil {
		return err
	}
	e, err := s.Entry(ctx, id, false)
	if err != nil {
		return err
	}
	if e.Forgotten {
		return refusef("log", strconv.FormatUint(id, 10), "entry %d is too old: what it changed is not kept any more", id)
	}
	if s.name == "" {
		s.note("%s", view.Described(e))
	}
	return s.showChanges(format, e.Changes)
}

// confirm asks a question and returns an error unless the answer is yes.
func confirm(ctx context.Context, s *session, question string) error {
	fmt.Fprintf(s.cmd.ErrOrStderr(), "%s [y/N] ", question)
	answer := make(chan string, 1)
	go func() { // ends with the line, or with the process after Ctrl-C
		line, _ := bufio.NewReader(io.LimitReader(s.cmd.InOrStdin(), 4096)).ReadString('\n') // on an error the answer is no
		answer <- line
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case line := <-answer:
		if a := strings.ToLower(strings.TrimSpace(line)); a != "y" && a != "yes" {
			return refusef("", "", "nothing was changed")
		}
		return nil
	}
}

// readDocument reads a document in YAML or JSON.
func readDocument(s *session, file string) (*input.Document, error) {
	b, name, err := input.ReadFile(file, s.cmd.InOrStdin(), input.MaxFile)
	if err != nil {
		return nil, err
	}
	d, err := input.ParseDocument(name, b)
	if err != nil {
		return nil, err
	}
	for _, warning := range d.Warnings[:min(len(d.Warnings), 5)] {
		s.warn("%s", warning)
	}
	return d, nil
}
