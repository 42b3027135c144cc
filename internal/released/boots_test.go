package released

import (
	"regexp"
	"strings"
	"testing"
)

// Nodes with a disk keep these comments for years, and a sync must find them.
func TestCommentsInFiles(t *testing.T) {
	const want = `# The declared disks, written by luna-install.
# End of the declared disks.
# Written by luna-install from what the partscript mounted. An entry for / outside of these lines replaces them.
# End of the lines of luna-install.
# The kernel options of the node, written by luna-install.
# BEGIN keys from Luna: changes up to END are lost
# END keys from Luna
# replaced by luna-install: # added by luna-install:
`
	if got := DisksBegin + DisksEnd + MountsBegin + MountsEnd + GrubBegin + KeysBegin + KeysEnd + ServerReplaced + ServerAdded; got != want {
		t.Errorf("got\n%s\nbut release 2.1.0 writes\n%s", got, want)
	}
}

// The texts on the right are what release 2.1.0 stores and sends. Never adapt them: nodes have them in their last boots, and the
// installers in existing images send them.
func TestSentencesOfBoots(t *testing.T) {
	for _, tt := range [][2]string{
		{LocalBoot, "boots from its own disk"},
		{Service, "starts a shell instead of an installation"},
		{Kexec, "starts its kernel by kexec"},
		{StartsEntry + "d" + AndInstalls, "has started netboot entry d, which installs a system"},
		{OfEntry, "netboot entry 'memtest' has failed"},
		{ForeignData, "a netboot entry may have written to the disks, and the partscript could erase its data"},
		{KernelRefused, "GRUB refuses the kernel of version 1"},
		{InitrdRefused, "GRUB cannot start the kernel with its initrd of version 1"},
		{CannotBoot, "Luna: n1 cannot boot yet"},
		{LostData, "the disk has lost data, see dmesg"},
		{WrongHash, "the data does not have the hash in the descriptor"},
		{WrongSum, "the sha256 of the file is 1, not 2"},
		{NoLinkAtAll, "no network interface has a link after 1m0s"},
		{NoLink, "eth0 has no link after 1m0s"},
		{Waits, "x. The node waits after 3 failures"},
		{AddressInUse, "a machine found its address in use by another"},
		{SelectSystem, "select one of 1, 2 with `luna node set NODE bmc_system=ID`"},
	} {
		if !strings.Contains(tt[1], tt[0]) {
			t.Errorf("a release says %q, and not %q", tt[1], tt[0])
		}
	}
	for _, tt := range []struct {
		sentence Sentence
		released string
	}{
		{OtherArchitecture, "the machine has the architecture arm64, but version 01ab of osimage 'a' is for amd64: move node 'n'"},
		{ScriptFailed, "the postscript failed: exit status 1"},
		{NoInit, "cannot start the system of osimage 'a': no init"},
		{NoMemory, "the installation needs 900 MiB of memory, but only 300 of 512 MiB are free"},
		{NoSpace, "/sysroot has 5 MiB free, but the tree and the artifact need 900 MiB"},
		{NothingMounted, "nothing is mounted on /sysroot: the partscript must"},
		{Stalled, "no data received for 2m0s, at 10 %"},
	} {
		found := regexp.MustCompile(tt.sentence.Pattern()).FindStringSubmatch(tt.released)
		if found == nil {
			t.Errorf("a release says %q, and not %q", tt.released, tt.sentence)
			continue
		}
		var values []any
		for _, v := range found[1:] {
			values = append(values, v)
		}
		if written := tt.sentence.With(values...); written != found[0] {
			t.Errorf("read %q, and wrote %q", found[0], written)
		}
	}
}
