package settings

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/kernopts"
)

// ofNetboots returns the entries that no machine can start.
func ofNetboots(inv *inventory.Inventory, s scope) []fault {
	return each(s.settings, inv.Netboots(), func(entry *inventory.Netboot) (all []fault) {
		if why := contradiction(inv, entry); why != "" {
			all = append(all, fault{"netboot", entry.Name, fmt.Sprintf("netboot entry '%s' %s", entry.Name, why), fmt.Sprint(entry.ID, why), refuseAlways, nil})
		}
		if err := method.CheckNetbootFiles(inv, entry); err != nil {
			all = append(all, plain(warning, err.Error())...)
		}
		return all
	})
}

// contradiction returns why the fields of an entry do not fit together, or "".
func contradiction(inv *inventory.Inventory, entry *inventory.Netboot) string {
	files := entry.AllFiles()
	for i := 1; i < len(files); i++ {
		if files[i-1].Name == files[i].Name {
			return "has two different files with the name " + files[i].Name + ": rename one of them"
		}
	}
	hasProgram := entry.EFI != "" || entry.Kernel != ""
	efi, hasEFI := method.ProgramOf(inv, entry.EFI)
	kernel, hasKernel := method.ProgramOf(inv, entry.Kernel)
	switch {
	case len(files) > inventory.MaxNetbootFiles:
		return fmt.Sprintf("has %d files: at most %d are possible", len(files), inventory.MaxNetbootFiles)
	case entry.Script == "" && !hasProgram:
		return "has nothing to start: give efi=FILE, kernel=FILE or script=@FILE"
	case entry.Script != "" && (hasProgram || entry.KernOpts != ""):
		return "has a script, which starts its own programs: leave efi, kernel and kernopts empty, and put the programs into files"
	case entry.Initrd != "" && entry.Kernel == "":
		return "has an initrd without a kernel: give kernel=FILE, or put the initrd into files"
	case hasEFI && efi.EFI == "":
		return "has a file in efi that is not an EFI program: check the download, or use kernel=FILE for a program in the format of Linux"
	case hasKernel && kernel.EFI == "" && !kernel.Linux:
		return "has a file in kernel that is not a Linux kernel: check the download, unpack a compressed kernel, or start another format from a script"
	}
	return ""
}

// ofNetbootOptions returns the entries that refer to files which they lack. A script may do so on purpose, and handle the failure.
func ofNetbootOptions(inv *inventory.Inventory, s scope) []fault {
	return each(s.settings, inv.Netboots(), func(entry *inventory.Netboot) (all []fault) {
		add := func(level severity, problem, field string) {
			text := fmt.Sprintf("netboot entry '%s' %s: correct it, or run `luna netboot set %[1]s %[3]s=PATH`", entry.Name, problem, field)
			all = append(all, fault{"netboot", entry.Name, text, fmt.Sprint(entry.ID, problem), level, nil})
		}
		if missing := missingFiles(entry, entry.KernOpts); missing != "" {
			add(warning, "lacks "+missing+", so the download in its kernopts fails", "files+")
		}
		if missing := missingFiles(entry, entry.Script); missing != "" {
			add(advice, "lacks "+missing+", so the download in its script fails", "files+")
		}
		if entry.Initrd == "" && slices.ContainsFunc(kernopts.Split(entry.KernOpts), method.NamesInitrd) {
			add(warning, "has no initrd, and initrd= in its kernopts loads none", "initrd")
		}
		return all
	})
}

var (
	// servedPath captures a path below the files of an entry, or matches a comment of a script.
	servedPath   = regexp.MustCompile(`(?m)^\s*#.*|\$\{luna-files\}/+((?:[\w.+~/-]|\$\{[^}]*\})+)`)
	ipxeVariable = regexp.MustCompile(`\$\{[^}]*\}`)
)

// missingFiles lists the paths in a text that are neither a file of the entry nor a directory with files.
func missingFiles(entry *inventory.Netboot, text string) string {
	var missing []string
	files := entry.AllFiles()
	for _, m := range servedPath.FindAllStringSubmatch(text, -1) {
		pattern := path.Clean(ipxeVariable.ReplaceAllString(m[1], "*"))
		depth := strings.Count(pattern, "/") + 1
		isServed := slices.ContainsFunc(files, func(f inventory.NetbootFile) bool {
			parts := strings.Split(f.Name, "/")
			matches, _ := path.Match(pattern, path.Join(parts[:min(depth, len(parts))]...)) // the pattern has only stars
			return matches
		})
		if pattern != "." && !isServed && !slices.Contains(missing, m[1]) {
			missing = append(missing, m[1])
		}
	}
	return plural.List(missing)
}

// ofSelections returns the groups and the nodes with an entry that Secure Boot cannot start.
func ofSelections(inv *inventory.Inventory, s scope) []fault {
	of := func(g *inventory.Group, object, name string, owner, selected inventory.ID) []fault {
		entry, ok := inv.NetbootByID(selected)
		if !ok {
			return nil
		}
		if err := method.CheckNetbootChain(inv, g, entry); err != nil {
			return []fault{{object, name, err.Error(), fmt.Sprint(owner, " netboot ", selected), refuseNew, nil}}
		}
		return nil
	}
	all := each(s.groups, inv.Groups(), func(g *inventory.Group) []fault { return of(g, "group", g.Name, g.ID, g.Netboot) })
	for _, n := range s.ownBoot() {
		g, _ := inv.GroupByID(n.Group) // each node has a group
		all = append(all, of(g, "node", n.Name, n.ID, n.Netboot)...)
		all = append(all, of(g, "node", n.Name, n.ID, n.NetbootOnce)...)
	}
	return all
}
