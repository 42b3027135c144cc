package syntax12

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// isCompletion reports whether the command line is a completion request of a shell.
func isCompletion(args []string) bool {
	return len(args) > 1 && (args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd)
}

// translateCompletion rewrites the command line of a completion request. The last word is
// incomplete.
func translateCompletion(root *cobra.Command, args []string) []string {
	request, words, typed := args[0], slices.Clone(args[1:len(args)-1]), args[len(args)-1]
	last := len(words) - 1
	if last >= 0 && words[last] == "-o" {
		// If -o has two meanings, only --output takes a value.
		if cmd, _, err := Translate(root, words[:last]); err == nil && outputOr[cmd.CommandPath()] != "" && cmd.Name() == "show" {
			words[last] = "--output"
		}
	}
	cmd, out, err := Translate(root, words)
	if err != nil {
		// -i IF is incomplete: the last word is the beginning of the address.
		if _, out, err = Translate(root, append(words, typed)); err == nil && len(out) > 0 {
			return append([]string{request}, out...)
		}
		return args
	}
	if strings.HasPrefix(typed, "-") && !strings.ContainsAny(typed, "_=") {
		cmd.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName { return pflag.NormalizedName(Hyphens(name)) })
	}
	if n := len(out) - 1; n >= 0 && !strings.HasPrefix(typed, "-") {
		// The last word is the value of an option with an optional value.
		f := cmd.Flags().Lookup(strings.TrimPrefix(out[n], "--"))
		isOption := strings.HasPrefix(out[n], "--") && f != nil
		if isOption && hasOptionalValue(f) {
			return append(append([]string{request}, out[:n]...), out[n]+"="+typed)
		}
	}
	return append(append([]string{request}, out...), typed)
}

func hasOptionalValue(f *pflag.Flag) bool { return f.NoOptDefVal != "" && !IsBool(f) && !isText(f) }
