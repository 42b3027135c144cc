package problem

import "testing"

// TestTextsOfReleases has a text for each message of the installers and the heads that know no topics.
func TestTextsOfReleases(t *testing.T) {
	const tooOld = "the installer in osimage 'o' is too old: run 'luna osimage build o' and restart the node. The installer cannot "
	type texts map[string]Topic
	unhealthy := texts{
		"file /etc/a b: the node has no user 'x': y":                          {File, "/etc/a b"},
		"remove file /etc/a: busy":                                            {File, "/etc/a"},
		"file /etc/a: the head cannot render the file: `luna cluster status`": {Template, "/etc/a"},
		"account ann: the uid is in use":                                      {Account, "ann"},
		"home of ann: full":                                                   {Home, "ann"},
		"former home /home/a: busy":                                           {Home, "/home/a"},
		"keys of root: full":                                                  {Keys, "root"},
		"files and accounts are incomplete: full":                             {Setup, ""},
		"postscript: line 1: nonsense: exit 127":                              {Command, "postscript: nonsense"},
		"partscript: /bin/bash: line 1: /usr/sbin/mkfs: exit 127":             {Command, "partscript: /usr/sbin/mkfs"},
		"prescript: line 2: exit 1":                                           {Command, "prescript: "},
		"postscript: 40 more commands failed, see the console of the node":    {More, "postscript: 40"},
		"and 10 more": {More, "10"},
		"interface eth0:1: the option 'x' is invalid: y":                       {Interface, "eth0:1: x"},
		"interface bond0: the option 'primary=a' needs b":                      {Interface, "bond0: primary"},
		"interface ib0: line 2 of the params, 'A='b'', is refused by x":        {Interface, "ib0: A='b'"},
		"the image masks units of the network, so services start without":      {MaskedNetwork, ""},
		"the ntp_servers of the network have no effect: install chrony":        {TimeServers, ""},
		"the root is a tmpfs, and not compressed: no module":                   {CompressedRoot, ""},
		"group 'g' has root=compressed, but version 1 has no compressed root":  {CompressedRoot, ""},
		"the image enforces SELinux, but the kernel runs without SELinux: add": {SELinux, InKernel},
		"cannot label the system for SELinux: setfiles: x":                     {SELinux, InLabels},
		"osimage 'o' cannot use fips=1: Luna's initrds":                        {FIPS, ""},
		tooOld + "set the time servers, or write files and accounts":           {Setup, "setup"},
		tooOld + "mount a compressed root":                                     {CompressedRoot, ""},
		tooOld + "let accounts and passwords expire":                           {Setup, "account-dates"},
		"something else": {Unknown, "something else"},
	}
	harmless := texts{
		tooOld + "notice a changed CPU":                                        {OldInstaller, ""},
		"cannot configure the BMC: timeout":                                    {BMC, ""},
		"the image came over the boot interface instead of the torrent_if ib0": {Torrent, ""},
		"the initrd had the microcode of another CPU: restart the node":        {Microcode, ""},
		"the order has no effect, because the disks have recorded":             {Disks, ""},
		"the kept /data stays at 1G, although the layout has 2G":               {Disks, ""},
		"no disk has the kept /data, so the node has a new file system there":  {Disks, ""},
		"sdb (1T) is not selected, and has an earlier system of this node":     {Disks, ""},
		"the RAID 1 for / has no redundancy":                                   {Disks, ""},
		"Secure Boot is on, but the image has no shim":                         {BootLoader, ""},
		"the image has no efibootmgr, so the disk boots only if":               {BootLoader, ""},
		"the disk boots only if the firmware has its own entry":                {BootLoader, ""},
		"the disk has the initrd of the image, which may not fit":              {BootLoader, ""},
		"the node may not resolve localhost: x":                                {Localhost, ""},
	}
	for isUnhealthy, all := range map[bool]texts{true: unhealthy, false: harmless} {
		for text, want := range all {
			if p := FromText(text); p.Topic != want || p.Kind.IsUnhealthy() != isUnhealthy {
				t.Errorf("%q has the topic %+v, unhealthy %t", text, p.Topic, p.Kind.IsUnhealthy())
			}
		}
	}
}
