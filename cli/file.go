package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

const aboutScopes = `
A file is for all nodes, or for one group, tag or node. The options --group, --tag and
--node select the scope. The names %GROUP:PATH, @TAG:PATH and NODE:PATH do the same.`

func fileCommand(a *app) *cobra.Command {
	rename := renameCommand(a, "file")
	rename.Short, rename.Example = "Change the path or the scope of a file", "  luna file rename /etc/motd %compute:/etc/motd"
	return noun("file", "Manage files that nodes get in addition to their osimage", "  luna file add /etc/motd ./motd\n  luna file show /etc/motd --node node001",
		fileList(a), fileShow(a), fileAdd(a), fileSet(a), fileEdit(a), getCommand(a, "file"), fileDelete(a), rename, fileDiff(a), filePromote(a))
}

// fileScope has the options that select the nodes of a file.
type fileScope struct{ group, tag, node string }

func (f *fileScope) declare(c *cobra.Command, node string) {
	c.Flags().StringVarP(&f.group, "group", "g", "", "the file for this group")
	c.Flags().StringVar(&f.tag, "tag", "", "the file for the nodes with this tag")
	c.Flags().StringVar(&f.node, "node", "", node)
	c.MarkFlagsMutuallyExclusive("group", "tag", "node")
}

// split returns the scope and the path of the command's file.
func (f *fileScope) split(ctx context.Context, s *session) (scope, file string, err error) {
	node, err := s.nodeName(ctx, f.node)
	if err != nil {
		return "", "", err
	}
	scope, file = inventory.SplitFileName(s.name)
	for option, value := range map[string]string{"group": "%" + strings.TrimPrefix(f.group, "%"), "tag": "@" + strings.TrimPrefix(f.tag, "@"), "node": node} {
		switch {
		case !s.given(option):
		case strings.Trim(value, "%@") == "": // probably an unset variable in a script; must not select all nodes
			return "", "", inventory.Errorf(inventory.KindInvalid, "file", s.name, "--%s is empty: leave it out, or give a name", option)
		case scope != "" && scope != value:
			return "", "", usagef("argument --%s: the name '%s' has another scope", option, s.name)
		default:
			scope = value
		}
	}
	return scope, file, nil
}

func fileList(a *app) *cobra.Command {
	var out output
	var node string
	c := &cobra.Command{
		Use:     "list",
		Short:   "List the files",
		Example: "  luna file list\n  luna file list --node node001",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			name, err := s.nodeName(ctx, node)
			if err != nil {
				return err
			}
			files, err := s.Files(ctx, name)
			if err != nil {
				return err
			}
			drafts, err := s.FileDrafts(ctx, "")
			if err != nil && !errors.Is(err, inventory.ErrNotFound) { // heads of 2.2.0 have no drafts
				return err
			}
			return out.print(s.stdout(), nonNil(files), func() *view.Table { return view.FileList(files, drafts, name == "") })
		}),
	}
	c.Flags().StringVar(&node, "node", "", "only the files that this node gets")
	out.list(c, view.FormatNames)
	return c
}

func fileShow(a *app) *cobra.Command {
	var out output
	var scope fileScope
	var promoted bool
	c := &cobra.Command{
		Use:         "show PATH",
		Annotations: arguments("file"),
		Short:       "Print the content of a file",
		Long: `Print the content of a file. With --node, the command prints what the node gets at this
path: the most specific file, and for a template the result. With -o json or -o yaml, the
command prints all fields. The content of a secret file needs the role admin. The command
shows a draft, unless you add --promoted.
` + aboutScopes,
		Example: "  luna file show /etc/hosts\n  luna file show /etc/hosts --node node001",
		Args:    oneArgument("PATH"),
		RunE: a.do(func(ctx context.Context, s *session) error {
			name := s.name
			if scope.node == "" {
				of, file, err := scope.split(ctx, s)
				if err != nil {
					return err
				}
				name = inventory.FileName(of, file)
			}
			node, err := s.nodeName(ctx, scope.node)
			if err != nil {
				return err
			}
			get := s.File
			if promoted {
				get = s.PromotedFile
			}
			f, err := unlessDenied(func(secrets bool) (api.File, error) { return get(ctx, name, node, secrets) })
			if err != nil {
				return explainFile(ctx, s, err)
			}
			return printFile(s, &out, f)
		}),
	}
	scope.declare(c, "print the result for this node")
	c.Flags().BoolVar(&promoted, "promoted", false, "print what booting nodes get, and not a draft")
	out.show(c)
	return c
}

func printFile(s *session, out *output, f api.File) error {
	switch {
	case !out.isTable():
		return out.print(s.stdout(), f, nil)
	case f.Link != nil:
		return view.WriteText(s.stdout(), "symbolic link to "+*f.Link)
	case f.Content == inventory.Masked:
		return inventory.Errorf(inventory.KindDenied, "file", f.Name, "file '%s' is secret: its content needs the role admin", f.Name)
	}
	content, err := f.Bytes()
	if err == nil {
		_, err = s.stdout().Write(content)
	}
	return err
}

// explainFile completes the error for an existing or a missing file. The error can be nil.
func explainFile(ctx context.Context, s *session, err error) error {
	e, ok := errors.AsType[*inventory.Error](err)
	switch {
	case !ok || e.Object != "file":
		return err
	case e.Kind == inventory.KindExists:
		return inventory.Errorf(e.Kind, e.Object, e.Name, "%s: `luna file set` changes a file", e.Text)
	case e.Kind != inventory.KindNotFound:
		return err
	}
	_, file := inventory.SplitFileName(e.Name)
	all, _ := s.Files(ctx, "") // only for the hint
	var others []string
	for _, f := range all {
		if f.Path == file && len(others) < 10 {
			others = append(others, f.Name)
		}
	}
	if others == nil {
		return err
	}
	return inventory.Errorf(e.Kind, e.Object, e.Name, "%s\nfiles with this path: %s", e.Text, strings.Join(others, ", "))
}

func fileAdd(a *app) *cobra.Command {
	return fileWriter(a, &cobra.Command{
		Use:         "add PATH [SOURCE] [KEY=VALUE...]",
		Annotations: arguments(takesNothing, takesFile),
		Short:       "Add a file, or all files of a directory",
		Long: `Add a file, or all files of a directory. PATH is the path on the nodes. SOURCE is a file
or a directory on this machine, or - for stdin. Without SOURCE, the command reads PATH on
this machine. Once a node of a group has come up, each change of the group's files is a
draft, which booting nodes get only after luna node sync or luna file promote.

The owner and the mode are those of the source, but the files of a personal working copy
belong to root. A file that not all users can reach and read stays closed, and is secret.
A source NAME.tmpl is a template, and in a directory it gives the file NAME. If one file
is refused, nothing is changed.

A template has the syntax of Go, with values such as {{ .Node.Name }} and {{ .Vars.site }}.
luna group set GROUP vars.site=lab sets such a variable. docs/reference/templates.md has
all values and functions.`,
		Example: `  luna file add /etc/motd ./motd
  luna file add /etc/munge/munge.key --owner munge --mode 0400 --secret
  luna file add /etc/hosts ./hosts.tmpl --template
  luna file add /etc/sysctl.d ./sysctl.d --group gpu --reload 'sysctl --system'`,
	})
}

func fileSet(a *app) *cobra.Command {
	return fileWriter(a, &cobra.Command{
		Use:         "set PATH [SOURCE] [KEY=VALUE...]",
		Annotations: arguments("file", takesFile),
		Short:       "Change a file, or the files of a directory",
		Long: `Change a file. SOURCE is a file on this machine with the new content, or - for stdin.
Fields without an option keep their values. If SOURCE is a directory, the command changes
the existing files and adds the new files.`,
		Example: `  luna file set /etc/motd ./motd
  luna file set /etc/motd mode=0640 owner=root:adm`,
	})
}

// assignmentRE matches an argument KEY=VALUE. A path can contain a '=' too.
var assignmentRE = regexp.MustCompile(`^[a-z_]+=`)

// fileWriter completes the command add or set.
func fileWriter(a *app, c *cobra.Command) *cobra.Command {
	w := fileChange{ch: &fieldChanges{object: "file", fields: map[string]any{}}, adds: c.Name() == "add"}
	c.Long += "\n" + aboutScopes + "\n" + aboutAssignments("file")
	annotate(c, annotationKeys, "file")
	w.scope.declare(c, "the file for this node")
	w.ch.declare(c, "template", "secret")
	for _, name := range []string{"template", "secret"} {
		field, _ := findField("file", name)
		c.Flags().Bool(name, false, field.Doc)
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		var paths []string
		w.ch.stdin = cmd.InOrStdin()
		for _, arg := range slices.Concat(w.ch.options, args) {
			if source, ok := strings.CutPrefix(arg, "content=@"); ok {
				w.source = source
			} else if !assignmentRE.MatchString(arg) {
				paths = append(paths, arg)
			} else if err := w.ch.assign(arg); err != nil {
				return err
			}
		}
		if len(paths) == 2 && w.source == "" {
			paths, w.source = paths[:1], cmp.Or(paths[1], `''`)
		}
		if err := oneArgument("PATH")(cmd, paths); err != nil {
			return usagef("%v", err)
		}
		return a.do(w.run)(cmd, paths)
	}
	return c
}

// fileChange is a run of the command add or set.
type fileChange struct {
	ch     *fieldChanges
	scope  fileScope
	source string
	adds   bool
}

func (w *fileChange) run(ctx context.Context, s *session) error {
	scope, target, err := w.scope.split(ctx, s)
	if err != nil {
		return err
	}
	for _, name := range []string{"template", "secret"} {
		if on, _ := s.cmd.Flags().GetBool(name); s.given(name) {
			w.ch.fields[name] = on
		}
	}
	_, content := w.ch.fields["content"]
	switch given := content || w.ch.fields["link"] != nil; {
	case given && w.source != "":
		return usagef("a file has only one of SOURCE, content and link")
	case !path.IsAbs(target):
		return inventory.CheckName("file", s.name)
	case w.source == "" && w.adds && !given:
		w.source = target
	case w.source == "" && len(w.ch.fields) == 0:
		return usagef("the following arguments are required: SOURCE or KEY=VALUE")
	}
	files, mode := map[string]map[string]any{inventory.FileName(scope, target): w.ch.fields}, inventory.ModeChange
	if w.source != "" {
		if files, mode, err = w.read(ctx, s, scope, target); err != nil {
			return err
		}
	}
	if w.adds {
		mode = inventory.ModeAdd
	}
	return explainFile(ctx, s, applySection(ctx, s, "file", files, mode))
}

// applySection applies a document with objects of one type.
func applySection(ctx context.Context, s *session, object string, objects map[string]map[string]any, mode inventory.Mode) error {
	if err := checkEncoding(object, objects); err != nil {
		return err
	}
	document, err := json.Marshal(map[string]any{"luna": inventory.DocumentVersion, inventory.SectionOf(object): objects})
	if err != nil {
		return err
	}
	return s.done(s.Apply(ctx, document, mode))
}

// checkEncoding returns an error if a name or a field is not UTF-8. Names of files and accounts of this machine can have any bytes.
func checkEncoding(object string, objects map[string]map[string]any) (err error) {
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		err = cmp.Or(err, input.CheckUTF8(name, "the name %q", name))
		for field, value := range objects[name] {
			text, _ := value.(string)
			err = cmp.Or(err, input.CheckUTF8(text, "the %s of %s %q", field, object, name))
		}
	}
	return err
}

func fileDelete(a *app) *cobra.Command {
	var scope fileScope
	c := &cobra.Command{
		Use:         "delete PATH",
		Annotations: arguments("file"),
		Short:       "Delete a file, or all files of a directory",
		Long: `Delete a file. If PATH ends with a slash, the command deletes all files of the scope below
PATH. Like any change of a file, a deletion is a draft until luna node sync or luna file
promote.
` + aboutScopes,
		Example: "  luna file delete /etc/motd\n  luna file delete /etc/sysctl.d/ --group gpu",
		Args:    oneArgument("PATH"),
		RunE: a.do(func(ctx context.Context, s *session) error {
			of, target, err := scope.split(ctx, s)
			if err != nil {
				return err
			}
			name := inventory.FileName(of, target)
			if !strings.HasSuffix(name, "/") {
				return explainFile(ctx, s, s.done(s.Delete(ctx, "file", name)))
			}
			all, err := s.Files(ctx, "")
			if err != nil {
				return err
			}
			files := map[string]map[string]any{}
			for _, f := range all {
				if strings.HasPrefix(f.Name, name) {
					files[f.Name] = map[string]any{}
				}
			}
			if len(files) == 0 {
				return inventory.Errorf(inventory.KindNotFound, "file", name, "no file is below %s: `luna file list` lists the files", name)
			}
			return applySection(ctx, s, "file", files, inventory.ModeDelete)
		}),
	}
	scope.declare(c, "the file for this node")
	return c
}
