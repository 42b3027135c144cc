package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/spelling"
	"github.com/clustervision/luna/cli/terminal"
)

// This file answers the words that people guess from other programs. A guess gets an error with the right command, and never runs.

// synonyms has the words for each answer.
type synonyms map[string]string

// of returns the answers for a word.
func (s synonyms) of(word string) (answers []string) {
	for _, answer := range slices.Sorted(maps.Keys(s)) {
		if slices.Contains(strings.Fields(s[answer]), word) {
			answers = append(answers, answer)
		}
	}
	return answers
}

// guessedActions apply to every type of object that has the action.
var guessedActions = synonyms{
	"add":    "create new issue import",
	"clone":  "cp copy",
	"delete": "remove rm del destroy",
	"invite": "add",
	"list":   "ls status show",
	"remove": "delete rm",
	"rename": "mv",
	"revoke": "delete remove rm",
	"set":    "change modify update unset config configure chmod chown edit",
	"show":   "info describe inspect cat view",
}

const runOnNodes = "ssh NODE, or for many nodes clush -bw @luna:GROUP COMMAND, or pdsh"

// guessedCommands has the guesses after each command.
var guessedCommands = map[string]synonyms{
	"luna": {
		"luna group":      "profile profiles",
		"luna file":       "overlay overlays template",
		"luna osimage":    "container image images kernel",
		"luna account":    "user users",
		"luna head":       "server controller",
		"luna log":        "history audit",
		"luna status":     "health info",
		"luna credential": "token cert certificate",
		"luna network set NAME dhcp_range=FIRST-LAST": "dhcp configure",
		"luna node list --unknown":                    "discover",
		runOnNodes:                                    "ssh exec",
		"lchroot IMAGE":                               "chroot",
		"lpower NAME status|on|off|reset":             "power",
		"lpower NAME reset":                           "reboot restart",
	},
	"luna node": {
		"lpower NAME status|on|off|reset":                               "power on off reset cycle shutdown",
		"luna node redeploy NAME, or lpower NAME reset":                 "reboot restart",
		"luna node list --unknown, and then luna node assign":           "discover",
		"luna node list NAME|IP|MAC":                                    "find search",
		"luna node set NAME tags+=TAG":                                  "tag",
		"luna node set NAME group=GROUP":                                "move",
		"luna node set NAME mac=MAC":                                    "replace",
		"luna node bmc NAME":                                            "sensors",
		"luna events NAME":                                              "logs history",
		runOnNodes:                                                      "ssh exec shell run",
		"luna node set NAME maintenance=REASON; for jobs, use scontrol": "drain offline disable",
		"luna node set NAME maintenance=; for jobs, use scontrol":       "undrain resume online enable",
		"luna import FILE":                                              "import",
	},
	"luna osimage": {
		"luna osimage versions NAME":      "history",
		"luna osimage shell NAME":         "chroot exec run",
		"luna osimage import NAME SOURCE": "pull",
		"luna account add USER":           "syncuser",
	},
	"luna group": {runOnNodes: "ssh exec shell run", "luna node set %GROUP maintenance=REASON; for jobs, use scontrol": "drain"},
	"luna file":  {"luna node sync NAME": "build push sync"},
}

// anotherImage is the advice for the osimage of a node. A change of its present group would reach all nodes of that group.
const anotherImage = `group=GROUP, because all nodes of a group boot the same osimage. To create such a group:
  luna group clone PRESENT_GROUP GROUP --files osimage=OSIMAGE
  luna node set NAME group=GROUP`

// guessedKeys has the guesses for the keys and the options of each type of object.
var guessedKeys = map[string]synonyms{
	"node": {
		"kernopts+=OPTION": "cmdline",
		"luna node list --unknown, and then luna node assign": "discoverable",
		"luna bmcsetup set NAME user=USER password=PASSWORD":  "ipmiuser ipmipass",
		"BOOTIF=ADDRESS": "ip address",
		"BMC=ADDRESS":    "ipmi bmc bmc_ip",
		anotherImage:     "osimage container",
		"tags+=TAG, or vars.NAME=VALUE for templates":                "tagadd",
		"luna group set GROUP INTERFACE=NETWORK to add an interface": "netdev netname network",
	},
	"group": {
		"osimage=OSIMAGE":  "container",
		"kernopts+=OPTION": "cmdline",
		"vars.NAME=VALUE":  "tagadd",
		"INTERFACE=NETWORK, such as BOOTIF=cluster or ib0=ib": "netdev netname network",
		"luna bmcsetup set NAME user=USER password=PASSWORD":  "ipmiuser ipmipass",
	},
	"network":  {"network=ADDRESS/PREFIX": "netmask subnet cidr prefix", "dhcp_range=FIRST-LAST": "range", "nameservers=ADDRESS": "dns"},
	"osimage":  {"kernopts+=OPTION": "cmdline", "kernver=VERSION": "kernel"},
	"file":     {"--group, --tag or --node": "group tag node profile"},
	"otherdev": {"NETWORK=ADDRESS, such as cluster=10.30.250.1": "network ip"},
	"switch":   {"read=COMMUNITY": "community"},
}

// keyHint returns the advice for a guessed key or option, or "".
func keyHint(object, word string) string {
	answers := guessedKeys[object].of(strings.ReplaceAll(word, "-", "_"))
	if answers == nil {
		return ""
	}
	return "use " + answers[0]
}

// chooseCommand runs a command that only has subcommands. Without an argument, a terminal gets the
// help, and a script gets a usage error as in Luna 1.2.
func chooseCommand(cmd *cobra.Command, args []string) error {
	var names []string
	for _, sub := range cmd.Commands() {
		isTaught := sub.Annotations[annotationOlder] == "" && sub.Name() != "completion"
		if sub.IsAvailableCommand() && isTaught {
			names = append(names, sub.Name())
		}
	}
	switch {
	case len(args) == 0 && terminal.Is(cmd.OutOrStdout()), slices.Equal(args, []string{"help"}):
		return cmd.Help()
	case len(args) == 0:
		return usagef("too few arguments: choose from %s", strings.Join(names, ", "))
	}
	return usagef("invalid choice: '%s' (%s)", args[0], cmp.Or(commandHint(cmd, args, names), "choose from "+strings.Join(names, ", ")))
}

// commandHint returns the advice for arguments that begin with none of the names of the subcommands, or "".
func commandHint(cmd *cobra.Command, args, names []string) string {
	word := args[0]
	if answers := guessedCommands[cmd.CommandPath()].of(word); answers != nil {
		return "use " + answers[0]
	}
	if cmd.HasParent() && len(args) > 1 && slices.Contains(names, args[1]) {
		return fmt.Sprintf("the action comes first: %s %s %s", cmd.CommandPath(), args[1], word)
	}
	for _, action := range guessedActions.of(word) {
		if slices.Contains(names, action) {
			return "use " + cmd.CommandPath() + " " + action
		}
	}
	const most = 3
	elsewhere := commandsNamed(cmd.Root(), word)
	if len(elsewhere) > most && !cmd.HasParent() {
		return "the type of object comes first, as in luna node " + word
	}
	if len(elsewhere) > 0 && len(elsewhere) <= most {
		return "did you mean " + strings.Join(elsewhere, " or ") + "?"
	}
	if !cmd.HasParent() {
		names = slices.Concat(names, []string{"lpower", "lchroot"})
	}
	if near := spelling.Nearest(word, names); len(near) > 0 {
		return "did you mean " + strings.Join(near, " or ") + "?"
	}
	return ""
}

// commandsNamed returns the usage lines of the commands with a name or an alias.
func commandsNamed(c *cobra.Command, name string) (lines []string) {
	for _, sub := range c.Commands() {
		matches := sub.Name() == name || sub.HasAlias(name)
		if matches && sub.Annotations[annotationOlder] == "" {
			lines = append(lines, usageOf(sub))
		}
		lines = append(lines, commandsNamed(sub, name)...)
	}
	return lines
}

// isVerb reports whether a word after a noun, such as credential or backup, is meant as an action rather than a name.
func isVerb(word string) bool {
	const verbs = "add create issue renew list ls show get info status help set edit delete del remove rm revoke restore verify"
	return slices.Contains(strings.Fields(verbs), strings.ToLower(word))
}
