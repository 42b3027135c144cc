package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// As a file of cmd/luna, this file prints every command, alias and flag, including hidden ones.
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
				fmt.Printf("%s --%s, needs a value: %t\n", path, f.Name, f.NoOptDefVal == "")
				if f.Shorthand != "" {
					fmt.Printf("%s -%s for --%s\n", path, f.Shorthand, f.Name)
				}
			})
		}
		for _, child := range c.Commands() {
			printCommand(path+" ", child)
		}
	}
}
