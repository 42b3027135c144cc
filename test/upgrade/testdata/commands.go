package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// As a file of cmd/luna, this file prints every command, alias and flag, one on each line. The line of a hidden
// flag ends with a tab and the flag itself.
func init() {
	for _, name := range []string{"luna", "lpower", "lchroot"} {
		printCommand("", program(name))
	}
	os.Exit(0)
}

func printCommand(parent string, c *cobra.Command) {
	for _, name := range append([]string{c.Name()}, c.Aliases...) {
		path := parent + name
		fmt.Println(path)
		for _, flags := range []*pflag.FlagSet{c.LocalFlags(), c.InheritedFlags()} {
			flags.VisitAll(func(f *pflag.Flag) {
				hidden := ""
				if f.Hidden {
					hidden = "\t--" + f.Name
				}
				fmt.Printf("%s --%s, needs a value: %t%s\n", path, f.Name, f.NoOptDefVal == "", hidden)
				if f.Shorthand != "" {
					fmt.Printf("%s -%s for --%s%s\n", path, f.Shorthand, f.Name, hidden)
				}
			})
		}
		for _, child := range c.Commands() {
			printCommand(path+" ", child)
		}
	}
}
