package bootloader

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// blsMenu is the end of grub.cfg in the RHEL family. The command blscfg turns each entry into a script that calls load_video. The
// entries of RHEL 8's kernel packages take their options from kernelopts. A value in grubenv has priority, because grubby writes there.
const blsMenu = `set boot=$root
set kernelopts=%s
if [ -f $prefix/grubenv ]; then load_env; fi
set default="$saved_entry"
function load_video {
	insmod all_video
}
insmod blscfg
blscfg
`

// entryOptions returns the options of an entry, which become a part of a script. Before that, blscfg replaces variables, also between
// quotes. RHEL 8 and early versions of RHEL 9 have no escape for $, but leave the value of a variable alone.
func (s System) entryOptions() string {
	line := s.commandLine()
	if strings.Contains(line, "$") {
		return "$kernelopts"
	}
	return line
}

// writeEntry replaces the entries of the image, which have the root and the machine-id of the machine on which the tree was made.
func (s System) writeEntry(kernel, initrd string) error {
	old, _ := filepath.Glob(s.file("/boot/loader/entries") + "/*.conf") // the pattern is valid
	for _, file := range old {
		if err := os.Remove(file); err != nil {
			return err
		}
	}
	id := strings.TrimSpace(s.read("/etc/machine-id")) + "-" + s.Kernel
	entry := fmt.Sprintf("title Linux %[1]s\nversion %[1]s\nlinux %[2]s\ninitrd %[3]s\noptions %[4]s\n", s.Kernel, kernel, initrd, s.entryOptions())
	return s.write("/boot/loader/entries/"+id+".conf", entry)
}

var (
	// variableRE matches a variable of grubenv. A backslash escapes the next character, which can be a line break.
	variableRE = regexp.MustCompile(`(?ms)^(\w+)=(?:\\.|[^\\\n])*\n`)
	// machineVariables describe the disks and the entries of the machine on which the tree was made.
	machineVariables = []string{"kernelopts", "blsdir", "saved_entry", "prev_saved_entry", "next_entry"}
)

// writeEnvironment writes grubenv with kernelopts, and with the other settings of the image.
func (s System) writeEnvironment() error {
	dir := "/boot/" + s.grub()
	name := dir + "/grubenv"
	text := "# GRUB Environment Block\n"
	for _, m := range variableRE.FindAllStringSubmatch(s.read(name), -1) {
		if !slices.Contains(machineVariables, m[1]) {
			text += m[0]
		}
	}
	text += "kernelopts=" + strings.ReplaceAll(s.commandLine(), `\`, `\\`) + "\n"
	// The tools of GRUB never enlarge the file, and a kernel update needs space for saved_entry.
	const block, reserve = 1024, 200
	blocks := (len(text) + reserve + block - 1) / block
	text += strings.Repeat("#", blocks*block-len(text))
	// RHEL 8 has a link to the EFI system partition, which GRUB cannot follow. Remove the target, and then the link.
	for _, file := range []string{s.file(name), s.file(dir) + "/grubenv"} {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return s.write(name, text)
}
