package imagecheck

import (
	"net/netip"
	"os"
	"testing"

	"github.com/clustervision/luna/plan"
)

func TestFstabOfVM(t *testing.T) {
	text, err := os.ReadFile("testdata/fstab-of-vm")
	must(t, err)
	const (
		root  = "/ on UUID=0a1b2c3d-1111-2222-3333-444455556666, "
		other = "/boot on UUID=7a1b2c3d-1111-2222-3333-444455556666, /boot/efi on UUID=AB12-CD34, swap on /dev/mapper/vg-swap)"
	)
	installed := Group{Root: plan.RootDisk, Mounts: []string{"/"}}
	for name, c := range map[string]struct {
		groups []Group
		want   string
	}{
		"no group":     {nil, "(" + root + other + ", so nodes wait for them, and a missing file system stops the boot in emergency mode: remove these entries from TREE/etc/fstab"},
		"compressed":   {[]Group{{Root: plan.RootCompressed}}, "(" + other},
		"partscript":   {[]Group{{Root: plan.RootScript, Scripts: "mkfs /dev/sda1"}}, "(" + root + other},
		"disk":         {[]Group{installed}, ""},
		"two groups":   {[]Group{installed, {Root: plan.RootTmpfs}}, "(" + root + other},
		"managed file": {[]Group{installed, {Files: []string{"/etc/fstab"}}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			image := rhel9.with(files{"etc/fstab": string(text)}).image(t)
			image.Groups = c.groups
			expect(t, image, c.want)
		})
	}
}

func TestLeftovers(t *testing.T) {
	const (
		wants   = "etc/systemd/system/multi-user.target.wants/"
		keyfile = "etc/NetworkManager/system-connections/"
		scripts = "etc/sysconfig/network-scripts/"
		sshd    = "etc/ssh/sshd_config"
		lvmConf = "etc/lvm/lvm.conf"
		include = "Include /etc/ssh/sshd_config.d/*.conf\n"
		beside  = " configures the network beside Luna"
	)
	manager := files{"usr/sbin/NetworkManager": "program", wants + "NetworkManager.service": "unit"}
	rocky8 := rhel8.with(manager).with(files{scripts + "ifup-eth": "program", scripts + "ifcfg-lo": "DEVICE=lo\n"})
	rocky9 := rhel9.with(manager).with(files{scripts + "readme-ifcfg-rh.txt": "text"})
	debian := debian12.with(files{"usr/sbin/ifup": "program", "etc/network/interfaces": "auto lo\niface lo inet loopback\n# iface eth0 inet dhcp\n"})
	networkd := debian13.with(files{"usr/lib/systemd/systemd-networkd": "program"})
	ubuntu := ubuntu24.with(files{"usr/lib/systemd/systemd-networkd": "program", "usr/sbin/netplan": "program", "etc/netplan/90-luna.yaml": "dhcp4: true"})
	suse := suse15.with(files{"usr/sbin/wicked": "program", "etc/sysconfig/network/ifcfg-lo": "STARTMODE=nfsroot\n", "etc/sysconfig/network/ifcfg.template": "STARTMODE=auto\n"})
	withLVM := Group{Scripts: "vgcreate vg /dev/sda"}
	stub := files{"etc/resolv.conf": "-> ../run/systemd/resolve/stub-resolv.conf"}
	for name, c := range map[string]struct {
		base, changes files
		group         Group
		want          string
	}{
		"harmless fstab": {base: rocky9, changes: files{"etc/fstab": "# UUID=1 / xfs\ntmpfs / tmpfs defaults\nhead:/home /home nfs defaults\n/dev/sdb /a xfs nofail\n" +
			"/dev/gpfs0 /b gpfs rw,noauto\nUUID=2 /san xfs _netdev\n/dev/shm /tmp none bind\n/dev/zram0 none swap sw\n/x\n"}},
		"labels of a cloud image": {base: ubuntu, changes: files{"etc/fstab": "LABEL=UEFI\t/boot/efi\tvfat\tumask=0077\t0 1\r\n"}, want: "(/boot/efi on LABEL=UEFI)"},
		"volume beside the root":  {rocky9, files{"etc/fstab": "/dev/mapper/rl-root / xfs\n/dev/mapper/rl-home /home xfs\n"}, Group{Root: plan.RootDisk, Mounts: []string{"/"}}, "(/home on /dev/mapper/rl-home)"},
		"declared disk":           {rocky9, files{"etc/fstab": "UUID=1 /scratch xfs\n"}, Group{Mounts: []string{"/scratch"}}, ""},
		"disk of a script":        {rocky9, files{"etc/fstab": "LABEL=local /local xfs\n"}, Group{Scripts: "mkfs.xfs -L local /dev/sdb"}, ""},
		"swap file in memory":     {base: ubuntu, changes: files{"etc/fstab": "/swap.img none swap sw 0 0\n", "swap.img": "data"}, want: "the swap file /swap.img"},
		"swap file on a disk":     {ubuntu, files{"etc/fstab": "/swap.img none swap sw 0 0\n", "swap.img": "data"}, Group{Root: plan.RootDisk}, ""},
		"missing swap file":       {ubuntu, files{"etc/fstab": "/swap.img none swap sw 0 0\n"}, Group{Root: plan.RootDisk}, "the swap file /swap.img"},
		"crypttab":                {base: rocky9, changes: files{"etc/crypttab": "# name device\nluks-1 UUID=1 none discard\nusb UUID=2 none noauto\n"}, want: "/etc/crypttab needs disks that Luna does not create (luks-1 on UUID=1)"},
		"mount unit":              {base: rocky9, changes: files{"etc/systemd/system/a.mount": "What=/dev/sdb\n", wants + "a.mount": "unit"}, want: "systemctl disable a.mount"},
		"disabled mount unit":     {base: rocky9, changes: files{"etc/systemd/system/a.mount": "What=/dev/sdb\n"}},
		"devices of LVM":          {rocky9, files{"etc/lvm/devices/system.devices": "IDTYPE=devname PVID=x\n"}, withLVM, "restricts LVM"},
		"filter of LVM":           {rocky9, files{lvmConf: "devices {\n\tfilter = [\"a|^/dev/disk/by-id/lvm-pv-uuid-Ab12-Cd34$|\", \"r|.*|\"]\n}\n"}, withLVM, "remove the setting filter from TREE/" + lvmConf},
		"filter in several lines": {rocky9, files{"etc/lvm/lvmlocal.conf": "global_filter = [\n\"a%/dev/disk/by-id/wwn-0x5000c500a1b2c3d[12]%\",\n\"r/.*/\" ]\n"}, withLVM, "the setting global_filter"},
		"filters for all nodes": {rocky9, files{lvmConf: "# filter = [\"a|/dev/disk/by-id/x|\", \"r|.*|\"]\nfilter = [\"a|/dev/disk/by-id/nvme-.*|\"]\n" +
			"global_filter = [\"a|/dev/sda|\", \"a|/dev/disk/by-id/nvme-.*|\", \"r|.*|\"]\n"}, withLVM, ""},
		"what the installer fixes": {base: rocky8, changes: files{"etc/hostname": "vm", "etc/machine-id": "1", "etc/ssh/ssh_host_rsa_key": "key", "etc/resolv.conf": "nameserver 10.0.2.3", "etc/mdadm.conf": "ARRAY /dev/md0 UUID=1"}},

		"keyfile":               {base: rocky9, changes: files{keyfile + "ens3.nmconnection": "[connection]\ntype=ethernet\n"}, want: "/ens3.nmconnection" + beside},
		"keyfile on RHEL 8":     {base: rocky8, changes: files{keyfile + "ens3.nmconnection": "[connection]\ntype=ethernet\n"}, want: "/ens3.nmconnection" + beside},
		"harmless keyfiles":     {base: rocky9, changes: files{keyfile + "a": "type=ethernet\nautoconnect=false\n", keyfile + "vpn": "type=vpn\n", keyfile + "luna-BOOTIF.nmconnection": "type=ethernet\n"}},
		"managed keyfile":       {rocky9, files{keyfile + "ib": "type=infiniband\n"}, Group{Files: []string{"/" + keyfile + "ib"}}, ""},
		"ifcfg":                 {base: rocky8, changes: files{scripts + "ifcfg-ens3": "DEVICE=ens3\nONBOOT=yes\n", scripts + "ifcfg-ens3.bak": "DEVICE=ens3\n"}, want: "/ifcfg-ens3" + beside},
		"ifcfg on RHEL 9":       {base: rocky9, changes: files{scripts + "ifcfg-eth0": "DEVICE=eth0\n"}, want: "/ifcfg-eth0" + beside},
		"ifcfg that stays down": {base: rocky8, changes: files{scripts + "ifcfg-ens3": "DEVICE=ens3\nONBOOT=\"no\"\n"}},
		"global gateway":        {base: rocky8, changes: files{"etc/sysconfig/network": "GATEWAY=10.0.2.2\n"}, want: "/etc/sysconfig/network" + beside},
		"plain Debian":          {base: debian},
		"interfaces":            {base: debian, changes: files{"etc/network/interfaces": "allow-hotplug ens3\niface ens3 inet dhcp\n"}, want: "/etc/network/interfaces" + beside},
		"manager is missing":    {base: networkd, changes: files{keyfile + "a": "type=ethernet\n", "etc/netplan/a.yaml": "dhcp4: true"}},
		"networkd":              {base: networkd, changes: files{"etc/systemd/network/05-all.network": "[Network]\nDHCP=yes\n"}, want: "/05-all.network" + beside},
		"netplan":               {base: ubuntu, changes: files{"etc/netplan/50-cloud-init.yaml": "network:\n  ethernets:\n    ens3: {dhcp4: true}\n"}, want: "/50-cloud-init.yaml" + beside},
		"empty netplan":         {base: ubuntu, changes: files{"etc/netplan/00.yaml": "network:\n  version: 2\n"}},
		"plain SUSE":            {base: suse},
		"wicked":                {base: suse, changes: files{"etc/sysconfig/network/ifcfg-eth0": "STARTMODE='auto'\n"}, want: "/ifcfg-eth0" + beside},
		"routes of wicked":      {base: suse, changes: files{"etc/sysconfig/network/routes": "default 10.0.2.2 - -\n"}, want: "/routes" + beside},

		"udev rule":             {base: suse, changes: files{"etc/udev/rules.d/70-persistent-net.rules": `SUBSYSTEM=="net", ATTR{address}=="52:54:00:12:34:56", NAME="eth0"`}, want: "rm TREE/etc/udev/rules.d/70-persistent-net.rules"},
		"rules for all":         {base: suse, changes: files{"etc/udev/rules.d/70-ib.rules": `KERNELS=="0000:3b:00.0", NAME="ib0"`, "etc/systemd/network/99-default.link": "MACAddressPolicy=none\n"}},
		"link file":             {base: ubuntu, changes: files{"etc/systemd/network/10-eth.link": "[Link]\nMACAddress=52:54:00:12:34:56\n"}, want: "10-eth.link has rules for the network cards of one machine"},
		"dns=none":              {base: rocky9, changes: files{"etc/NetworkManager/conf.d/99-cloud-init.conf": "[main]\ndns = none\n"}, want: "has dns = none, so nodes do not get the name servers"},
		"global DNS":            {base: rocky9, changes: files{"usr/lib/NetworkManager/conf.d/9.conf": "[global-dns-domain-*]\nservers=10.0.2.3\n"}, want: "do not get the name servers"},
		"unmanaged cards":       {base: rocky9, changes: files{"etc/NetworkManager/conf.d/9.conf": "[keyfile]\nunmanaged-devices=*\n"}, want: "may not get their addresses"},
		"unmanaged bridges":     {base: rocky9, changes: files{"etc/NetworkManager/conf.d/9.conf": "unmanaged-devices=interface-name:cali*\n[ifupdown]\nmanaged=false\n"}},
		"all but Wi-Fi":         {base: rocky9, changes: files{"usr/lib/NetworkManager/conf.d/9.conf": "unmanaged-devices=*,except:type:wifi\n"}, want: "may not get their addresses"},
		"hidden setting":        {base: rocky9, changes: files{"usr/lib/NetworkManager/conf.d/9.conf": "unmanaged-devices=*\n", "etc/NetworkManager/conf.d/9.conf": "-> /dev/null"}},
		"no managed device":     {base: rocky9, changes: files{"etc/NetworkManager/conf.d/9.conf": "[device]\nmatch-device=*\nmanaged=0\n"}, want: "has match-device=* managed=0, so"},
		"unmanaged USB":         {base: rocky9, changes: files{"etc/NetworkManager/conf.d/9.conf": "[device]\nmatch-device=driver:cdc_ether\nmanaged=0\n"}},
		"networking off":        {base: rocky9, changes: files{"var/lib/NetworkManager/NetworkManager.state": "[main]\nNetworkingEnabled=false\n"}, want: "may not get their addresses"},
		"netconfig off":         {base: suse, changes: files{"etc/sysconfig/network/config": "NETCONFIG_DNS_POLICY=\"\"\n"}, want: "do not get the name servers"},
		"without the manager":   {base: ubuntu, changes: files{"etc/resolv.conf": "-> ../run/NetworkManager/resolv.conf"}, want: "a file of NetworkManager"},
		"share of a hypervisor": {base: rocky9, changes: files{"etc/fstab": "share /mnt virtiofs defaults\n"}, want: "(/mnt on share)"},
		"required mount unit":   {base: rocky9, changes: files{"etc/systemd/system/a.mount": "What=/dev/sdb\n", "etc/systemd/system/local-fs.target.requires/a.mount": "unit"}, want: "disable a.mount"},
		"address of sshd":       {base: ubuntu, changes: files{sshd: "ListenAddress 10.0.2.15\n"}, want: "sshd does not answer"},
		"port of sshd":          {base: ubuntu, changes: files{sshd: "Port 2222\nListenAddress 0.0.0.0\n"}, want: "Port 2222, so"},
		"own resolv.conf":       {rocky9, files{"etc/NetworkManager/conf.d/site.conf": "dns=none\n"}, Group{Files: []string{"/etc/resolv.conf"}}, ""},
		"without resolved":      {base: ubuntu, changes: stub, want: "rm TREE/etc/resolv.conf"},
		"with resolved":         {base: ubuntu.with(stub), changes: files{wants + "systemd-resolved.service": "unit"}},
		"cloud-init":            {base: ubuntu, changes: files{"usr/bin/cloud-init": "program"}, want: "touch TREE/etc/cloud/cloud-init.disabled"},
		"cloud-init is off":     {base: ubuntu, changes: files{"usr/bin/cloud-init": "program", "etc/cloud/cloud-init.disabled": ""}},
		"blocked key":           {base: ubuntu, changes: files{"root/.ssh/authorized_keys": `no-pty,command="echo 'Please login as the user \"ubuntu\"'" ssh-ed25519 A`}, want: "cloud-init has blocked keys"},

		"no root":            {base: ubuntu, changes: files{sshd: include + "PermitRootLogin yes\n", sshd + ".d/60.conf": "permitrootlogin=no\n"}, want: "60.conf has PermitRootLogin no, so luna node sync"},
		"first value counts": {base: ubuntu, changes: files{sshd: include + "PermitRootLogin no\n", sshd + ".d/60.conf": "PermitRootLogin prohibit-password\n" + include}},
		"not included":       {base: ubuntu, changes: files{sshd + ".d/60.conf": "PermitRootLogin no\n"}},
		"root from heads":    {base: ubuntu, changes: files{sshd: "PermitRootLogin no\nMatch Address 10.0.0.0/8\nPermitRootLogin yes\n"}},
		"other users":        {base: ubuntu, changes: files{sshd: "AllowUsers ann\n"}, want: "AllowUsers ann, so"},
		"root among users":   {base: ubuntu, changes: files{sshd: "AllowUsers ann\nAllowUsers root@10.*\n"}},
		"other groups":       {base: ubuntu, changes: files{sshd: "AllowGroups wheel\n"}, want: "AllowGroups wheel, so"},
		"group of root":      {base: ubuntu, changes: files{sshd: "AllowGroups wheel\n", "etc/group": "wheel:x:10:ann,root\n"}},
		"no keys":            {base: suse, changes: files{sshd: absent, "usr/" + sshd: "PubkeyAuthentication no\n"}, want: "sshd refuses the keys"},
		"second factor":      {base: ubuntu, changes: files{sshd: "AuthenticationMethods publickey,password\n"}, want: "sshd refuses the keys"},
		"other key file":     {base: ubuntu, changes: files{sshd: "AuthorizedKeysFile /etc/ssh/keys/%u\n"}, want: "sshd refuses the keys"},
		"other host key":     {base: ubuntu, changes: files{sshd: "HostKey /etc/ssh/ssh_host_rsa_key\n"}, want: "sshd does not use the host keys"},
		"usual host keys":    {base: rocky8, changes: files{sshd: "HostKey /etc/ssh/ssh_host_rsa_key\nHostKey /etc/ssh/ssh_host_ed25519_key\n"}},
	} {
		t.Run(name, func(t *testing.T) {
			image := c.base.with(c.changes).image(t)
			image.Groups = []Group{c.group}
			image.HasKeys = true
			expect(t, image, c.want)
		})
	}
}

func TestFiltersOfLVM(t *testing.T) {
	for text, isForeign := range map[string]bool{
		"filter = [\n\"a|wwn-0x5000c500a1b2c3d4|\", # system disk\n\"r|.|\"\n]":                      true,
		`filter = ["a|/dev/disk/by-id/nvme-Samsung_SSD_980_S64ANS0T123456.*|", "r|.*|"]`:             true,
		`filter = ["a|^/dev/disk/by-id/dm-uuid-mpath-.*|", "r|.*|"]`:                                 false,
		`filter = ["a|/dev/disk/by-id/scsi-3600508b1001c7e5f.*|", "r|.*|"]`:                          true,
		`filter = ["a|^/dev/mapper/3600a098038303053453f463045727a35$|", "r|^.*$|"]`:                 true,
		`filter = ["a|/dev/disk/by-id/nvme-SAMSUNG_MZQL2960HCJR_S64FNE0R512345$|", "r|.*|"]`:         true,
		`devices { filter = [ "r|/dev/sr0|", "a|/dev/disk/by-uuid/1a2b3c4d-0000-4000|", "r|.*|" ] }`: true,
		`filter = ["a|/dev/disk/by-id/scsi-|", "a|/dev/disk/by-id/nvme-|", "r|.*|"]`:                 false,
		`filter = ["a|/dev/disk/by-id/nvme-SAMSUNG_MZQL2960HCJR_.*|", "r|.*|"]`:                      false,
		`filter = ["a|/dev/disk/by-id/lvm-pv-uuid-.*|", "r|.*|"]`:                                    false,
		`filter = ["a|/dev/disk/by-id/wwn-0x5000c500a1b2c3d4|", "a|/dev/sd.*|", "r|.*|"]`:            false,
		`filter = ["a|/dev/disk/by-id/wwn-0x5000c500a1b2c3d4|"]`:                                     false,
	} {
		t.Run(text, func(t *testing.T) {
			image := rhel9.with(files{"etc/lvm/lvm.conf": text}).image(t)
			image.Groups = []Group{{Scripts: "vgcreate vg /dev/sda"}}
			want := ""
			if isForeign {
				want = "restricts LVM"
			}
			expect(t, image, want)
		})
	}
}

func TestHostsFile(t *testing.T) {
	addresses := map[string][]netip.Addr{"node001": {netip.MustParseAddr("10.30.0.1"), netip.MustParseAddr("10.31.0.1")}}
	for text, want := range map[string]string{
		"127.0.0.1 localhost\n::1 ip6-localhost\n127.0.1.1 vm\n": "",
		"10.31.0.1 node001\nfd00::1 node001\nnode001\nx node001": "",
		"10.30.0.1 node001\n192.0.2.1 node001\n":                 "",
		"192.0.2.1 node001\n10.30.0.1 node001\n":                 "(node001 at 192.0.2.1)",
		"10.30.0.1 node001\n::1 localhost node001\n":             "(node001 at ::1)",
		"fd00::1 node001\n":                                      "(node001 at fd00::1)",
		"# 10.0.2.15 node001\n10.0.2.15 vm # node001\n":          "",
		"127.0.1.1\tvm Node001.\r\n":                             "(Node001. at 127.0.1.1), so nodes do not reach these machines by name: remove the entries from TREE/etc/hosts",
	} {
		image := rhel9.with(files{"etc/hosts": text}).image(t)
		image.Resolve = func(host string) []netip.Addr { return addresses[host] }
		expect(t, image, want)
		image.Groups = []Group{{Files: []string{"/etc/hosts"}}}
		expect(t, image, "")
	}
}

func TestMicrocodeOfAMD(t *testing.T) {
	intel := rhel10.with(files{"usr/share/microcode_ctl/ucode_with_caveats/intel/intel-ucode/06-8f-08": "microcode"})
	expect(t, intel.image(t), "install amd-ucode-firmware")
	expect(t, intel.with(files{"usr/lib/firmware/amd-ucode/microcode_amd_fam19h.bin.xz": "microcode"}).image(t), "")
}
