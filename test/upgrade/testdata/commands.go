package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// As a file of cmd/luna, this file prints every command, alias and flag, one on each line. If the help does not show a name,
// the line continues with its spellings, such as "osimage pack" and "--kernopts", each after a tab.
func init() {
	for _, name := range []string{"luna", "lpower", "lchroot"} {
		printCommand("", "", "", program(name))
	}
	os.Exit(0)
}

func printCommand(parentPath, parentName, parentSpellings string, c *cobra.Command) {
	for _, name := range append([]string{c.Name()}, c.Aliases...) {
		path, spellings := parentPath+name, parentSpellings
		if c.Hidden || name != c.Name() {
			spellings += "\t" + parentName + " " + name
		}
		fmt.Println(path + spellings)
		printFlag := func(f *pflag.Flag) {
			spellings := spellings
			if f.Hidden {
				spellings += "\t--" + f.Name
			}
			fmt.Printf("%s --%s, needs a value: %t%s\n", path, f.Name, f.NoOptDefVal == "", spellings)
			if f.Shorthand != "" {
				fmt.Printf("%s -%s for --%s%s\n", path, f.Shorthand, f.Name, spellings)
			}
		}
		c.LocalFlags().VisitAll(printFlag)
		c.InheritedFlags().VisitAll(printFlag)
		for _, child := range c.Commands() {
			printCommand(path+" ", name, spellings, child)
		}
	}
}
