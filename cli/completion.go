package cli

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// This file prints the completion scripts for shells, and translates the command lines that the
// scripts send.

// programs are the names under which the luna binary can be called.
var programs = []string{"luna", "lpower", "lchroot"}

func completionCommand() *cobra.Command {
	shells := []string{"bash", "zsh", "fish"}
	return &cobra.Command{
		Use:         "completion bash|zsh|fish [luna|lpower|lchroot]",
		Annotations: arguments(strings.Join(shells, "|"), "luna|lpower|lchroot"),
		Short:       "Print a script for shell completion of luna, lpower and lchroot",
		Long: `Print a script for shell completion of luna, lpower and lchroot. The shell then
completes commands, options, and the present names of objects, which the shell reads
from a head. The packages of Luna install the script. If you use no package, load the
script in the startup file of the shell:

  source <(luna completion bash)      in ~/.bashrc, after bash-completion
  source <(luna completion zsh)       in ~/.zshrc, after compinit
  luna completion fish | source       in ~/.config/fish/config.fish

Some shells load a separate script for each program at the first use. To print the
script of one program, add the name of the program.`,
		Example: `  luna completion bash
  luna completion zsh lpower`,
		Args: func(_ *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 || !slices.Contains(shells, args[0]):
				return fmt.Errorf("choose a shell from %s", strings.Join(shells, ", "))
			case len(args) > 1 && !slices.Contains(programs, args[1]):
				return fmt.Errorf("choose a program from %s", strings.Join(programs, ", "))
			}
			return noArgs(nil, args[min(2, len(args)):])
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			wanted := programs
			if len(args) > 1 {
				wanted = args[1:]
			}
			for _, program := range wanted {
				if err := writeCompletion(cmd.OutOrStdout(), args[0], program); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// keepQuotes is a function for bash that only appends to the typed word. Without its quotes, %compute\&@rack1 would become two commands,
// of which the first selects the whole group. After an open quote, bash replaces only the text behind the quote.
const keepQuotes = `__PROGRAM_keep_quotes() {
    local typed=$cur
    local cur=${typed//[\\\'\"]/}
    __PROGRAM_handle_completion_types
    [[ $typed != "$cur" ]] || return 0
    local quotes=${typed//[^\'\"]/} i word
    if ((${#quotes} % 2 == 1)); then
        typed=${typed##*[\'\"]}
    fi
    for i in "${!COMPREPLY[@]}"; do
        word=${COMPREPLY[i]//\\/}
        COMPREPLY[i]=$typed${word#"$cur"}
    done
}

`

func writeCompletion(w io.Writer, shell, program string) error {
	c := &cobra.Command{Use: program} // the script depends only on the name
	switch shell {
	case "zsh":
		return c.GenZshCompletion(w)
	case "fish":
		return c.GenFishCompletion(w, true)
	}
	var script bytes.Buffer
	if err := c.GenBashCompletionV2(&script, true); err != nil {
		return err
	}
	text := script.String()
	for _, change := range [][2]string{
		// Bash splits words at '@', as at '=' and ':'. Without the change @TAG would be two words.
		{`-n =:`, `-n =:@`},
		{`__PROGRAM_handle_special_char "$cur" =`, "__PROGRAM_handle_special_char \"$cur\" =\n    __PROGRAM_handle_special_char \"$cur\" @"},
		// Names in Luna need no quotes. With quotes bash would complete node001,node002 to
		// node001\,node002.
		{`$(printf "%q" "${COMPREPLY[0]}")`, `${COMPREPLY[0]}`},
		// The word at the cursor can have an open quote.
		{`eval "${requestComp}" 2>/dev/null`, `{ eval "${requestComp}" || eval "${requestComp}'" || eval "${requestComp}\""; } 2>/dev/null`},
		{"  __PROGRAM_handle_completion_types\n", "  __PROGRAM_keep_quotes\n"},
		{"__PROGRAM_handle_completion_types() {", keepQuotes + "__PROGRAM_handle_completion_types() {"},
	} {
		was, is := strings.ReplaceAll(change[0], "PROGRAM", program), strings.ReplaceAll(change[1], "PROGRAM", program)
		if !strings.Contains(text, was) {
			return fmt.Errorf("the script for bash lacks `%s`", was)
		}
		text = strings.ReplaceAll(text, was, is)
	}
	_, err := io.WriteString(w, text)
	return err
}
