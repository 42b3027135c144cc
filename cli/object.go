package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

// Functions for several types of objects: selection, output and polling.

// pick returns the objects in the command's hostlist, in the order of the hostlist.
func pick[T any](s *session, object string, all []T, name func(T) string) ([]T, error) {
	names, err := inventory.ExpandNames(object, s.name)
	if err != nil {
		return nil, err
	}
	by := make(map[string]T, len(all))
	for _, o := range all {
		by[name(o)] = o
	}
	selected := make([]T, 0, len(names))
	for _, n := range names {
		o, ok := by[n]
		if !ok {
			return nil, inventory.NotFound(object, n)
		}
		selected = append(selected, o)
	}
	return selected, nil
}

// listCommand returns the command that lists all objects of a type. The argument secrets of get is
// true for JSON and YAML. row returns the cells of an object. plain is nil if the plain table has the same columns.
func listCommand[T any](a *app, object, short string, header []string,
	get func(ctx context.Context, s *session, secrets bool) ([]T, error), row func(T) []any, plain func([]T) *view.Table,
) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:     "list",
		Short:   short,
		Example: "  luna " + object + " list",
		Args: func(cmd *cobra.Command, args []string) error {
			if err := noArgs(cmd, args); err != nil {
				return fmt.Errorf("%w (use luna %s show %s)", err, object, args[0])
			}
			return nil
		},
		RunE: a.do(func(ctx context.Context, s *session) error {
			all, err := get(ctx, s, !out.isTable() && out.format != view.FormatNames)
			if err != nil {
				return err
			}
			return out.print(s.stdout(), nonNil(all), func() *view.Table {
				if plain != nil && out.isPlain() {
					return plain(all)
				}
				return view.List(header, row)(all)
			})
		}),
	}
	out.list(c, view.FormatNames)
	return c
}

// showCommand completes the command that shows the objects in a hostlist.
func showCommand[T any](a *app, c *cobra.Command, get func(ctx context.Context, s *session) ([]T, error),
	comment func(T) *string, plain, bordered func(T) *view.Table,
) *cobra.Command {
	var out output
	c.RunE = a.do(func(ctx context.Context, s *session) error {
		selected, err := get(ctx, s)
		switch {
		case err != nil:
			return err
		case out.comment:
			return printComments(s, selected, comment)
		}
		return printSelected(s, &out, selected, func(o T) *view.Table { return out.settings(plain(o), bordered(o)) })
	})
	out.showObject(named(c))
	return c
}

// settingsOf returns the function for the plain table of an object that has only settings.
func settingsOf[T any](object string) func(T) *view.Table {
	return func(o T) *view.Table { return view.Settings(object, o) }
}

// printComments prints the comments of the selected objects.
func printComments[T any](s *session, selected []T, comment func(T) *string) error {
	for _, o := range selected {
		if err := view.WriteText(s.stdout(), view.Deref(comment(o))); err != nil {
			return err
		}
	}
	return nil
}

// printSelected prints the selected objects: a table for each object, a JSON object for a plain
// name, or a JSON array for a hostlist.
func printSelected[T any](s *session, out *output, selected []T, asTable func(T) *view.Table) error {
	switch {
	case out.isTable():
		for i, o := range selected {
			if i > 0 && out.isPlain() {
				fmt.Fprintln(s.stdout())
			}
			if err := out.print(s.stdout(), o, func() *view.Table { return asTable(o) }); err != nil {
				return err
			}
		}
		return nil
	case isPlainName(s.name):
		return out.print(s.stdout(), selected[0], nil)
	}
	return out.print(s.stdout(), selected, nil)
}

// nonNil returns an empty list instead of nil, because JSON shows nil as null.
func nonNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// noDryRun makes a command refuse --dry-run, because the head cannot simulate the command.
func noDryRun(fn func(ctx context.Context, s *session) error) func(ctx context.Context, s *session) error {
	return func(ctx context.Context, s *session) error {
		if s.DryRun {
			return inventory.Errorf(inventory.KindInvalid, "", "", "this operation has no dry run: nothing was changed")
		}
		return fn(ctx, s)
	}
}

// await polls condition until the result is true, and reports whether the result was true before
// the limit. A limit of 0 means no limit. An error of condition or the end of ctx stops await with
// an error.
func await(ctx context.Context, limit, every time.Duration, condition func(context.Context) (bool, error)) (bool, error) {
	waiting, cancel := ctx, context.CancelFunc(func() {})
	if limit > 0 {
		waiting, cancel = context.WithTimeout(ctx, limit)
	}
	defer cancel()
	again := time.NewTicker(every)
	defer again.Stop()
	for {
		done, err := condition(waiting)
		if done && err == nil {
			return true, nil
		}
		if err != nil && waiting.Err() == nil {
			return false, err
		}
		select {
		case <-again.C:
		case <-waiting.Done():
			return false, ctx.Err()
		}
	}
}
