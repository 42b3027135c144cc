package conformance

import (
	"net/url"
	"path/filepath"
	"strings"

	"github.com/anacrolix/torrent/metainfo"
)

var imageChecks = []check{
	{"check 17: osimage add has the defaults of Luna 1.2 and finds the kernel", fixture, func(d *shell) {
		d.fields("luna osimage show compute", "name dracutmodules grab_exclude_list grab_filesystems initrdfile kernfile kernmodules kernopts kernver path comment")
		d.rows("luna osimage show compute", "name", "compute", "dracutmodules", "luna,-i18n,-plymouth", "grab_filesystems", "/,/boot",
			"initrdfile", "", "kernfile", "", "kernmodules", "ipmi_devintf,ipmi_si,ipmi_msghandler", "kernopts", "",
			"kernver", kernel, "path", d.path("IMG"), "comment", "-")
		if d.ok("luna osimage show compute -e") == "" {
			d.Error("grab_exclude_list is empty")
		}
		d.prints(table([]string{"Name", "Path", "Kernel version"}, []string{"compute", d.path("IMG"), kernel}), "luna osimage list")
	}},
	{"check 18: two osimages cannot have the same path", fixture, func(d *shell) {
		d.fails(255, "Path belongs to osimage 'compute'", "luna osimage add -n two -p $IMG")
		d.ok("ln -s $IMG $D/link", "luna osimage add -n two -p $D/link")
		d.rows("luna osimage show two", "path", d.path("D")+"/link", "kernver", kernel)
	}},
	{"check 19: osimage add needs a directory with the kernel", fixture, func(d *shell) {
		d.fails(255, "No kernels installed in '"+d.path("D")+"'", "luna osimage add -n two -p $D")
		d.ok("cp -r $IMG $D/tree")
		d.fails(255, "Available kernels are ", "luna osimage add -n two -p $D/tree -k 9.9.9")
		d.fails(255, "'/nonexist' is not a valid directory", "luna osimage add -n two -p /nonexist")
		d.fails(255, "is not a valid directory", "luna osimage add -n two -p $D/tree/boot/vmlinuz-"+kernel)
		d.fails(255, "Object 'two' of type 'osimage' does not exist", "luna osimage show two")
		d.ok("luna osimage add -n two -p $D/tree -k " + oldKernel)
		d.rows("luna osimage show two", "kernver", oldKernel)
	}},
	{"check 20: osimage change accepts any kernel, and show -k marks it", fixture, func(d *shell) {
		d.prints(kernel+" <=\n"+oldKernel+"\n", "luna osimage show compute -k")
		d.ok("luna osimage change compute -k 1.0-custom")
		d.prints("1.0-custom <=\n"+kernel+"\n"+oldKernel+"\n", "luna osimage show compute -k")
	}},
	{"check 21: osimage show prints all options", fixture, func(d *shell) {
		d.ok("luna osimage change compute -o 'console=ttyS0 quiet'", "luna osimage change compute -k 1.0-custom",
			"luna osimage change compute -m 'ixgbe,-nouveau'", "luna osimage change compute -d 'luna,-plymouth'", "luna osimage change compute -f '/,/home'",
			"cp -r $IMG $D/tree", "luna osimage change compute -p $D/tree")
		d.okIn("/var/tmp\n/root\n", "luna osimage change compute -e")
		d.okIn("the one\n", "luna osimage change compute -C")
		d.prints(show("name", "compute", "dracutmodules", "luna,-plymouth", "grab_exclude_list", "/var/tmp\n/root", "grab_filesystems", "/,/home",
			"initrdfile", "", "kernfile", "", "kernmodules", "ixgbe,-nouveau", "kernopts", "console=ttyS0 quiet",
			"kernver", "1.0-custom", "path", d.path("D")+"/tree", "comment", "the one"), "luna osimage show compute")
		d.prints("console=ttyS0 quiet\n", "luna osimage show compute -o")
		d.prints(d.path("D")+"/tree\n", "luna osimage show compute -p")
		d.prints("/,/home\n", "luna osimage show compute -f")
		d.prints("/var/tmp\n/root\n", "luna osimage show compute -e")
		d.prints("the one\n", "luna osimage show compute -C")
	}},
	{"check 22: osimage change accepts one option", fixture, func(d *shell) {
		d.fails(2, "error:", "luna osimage change compute -o a -k b")
		d.rows("luna osimage show compute", "kernopts", "", "kernver", kernel)
	}},
	{"check 73: the heads serve the files of a packed osimage", 1, func(d *shell) {
		d.build()
		row := map[string]string{}
		for _, r := range readTable(d, d.ok("luna osimage show compute")) {
			row[r[0]] = r[1]
		}
		if row["kernfile"] != "compute-vmlinuz-"+kernel || row["initrdfile"] != "compute-initramfs-"+kernel || row["tarball"] == "" || row["torrent"] == "" {
			d.Errorf("kernfile, initrdfile, tarball, torrent are %q, %q, %q, %q", row["kernfile"], row["initrdfile"], row["tarball"], row["torrent"])
		}
		d.prints("for "+kernel+"\n", "curl -sf http://"+frontend+":7050/boot/compute-vmlinuz-"+kernel)
		d.prints("for "+kernel+"\n", "curl -sf http://"+frontend+":7050/boot/compute-initramfs-"+kernel)
	}},
	{"check 74: the torrent has the tracker, and the tracker returns the heads", 1, func(d *shell) {
		d.buildTorrent()
		d.has("cat $D/t", "http://"+frontend+":7050/announce")
		answer := d.ok("curl -sf '" + announce(d, "&left=1&compact=1") + "'")
		if !strings.Contains(answer, "5:peers6:") {
			d.Errorf("want the head as the only peer, got %q", answer)
		}
	}},
	{"osimage pack -i and -b keep the other files", 1, func(d *shell) {
		d.build()
		before := d.ok("luna osimage show compute -o json")
		d.ok("echo more > $IMG/etc-more", "luna osimage pack compute -i", "rm $IMG/etc-more", "luna osimage pack compute -b -c")
		if d.ok("luna osimage show compute -o json") == before {
			d.Error("nothing was packed")
		}
		d.fails(2, "error:", "luna osimage pack compute -i -b")
	}},
	{"osimage clone copies the tree and the settings", fixture, func(d *shell) {
		d.ok("luna osimage change compute -o quiet", "luna osimage clone compute -t two -p $D/two", "cmp $IMG/boot/vmlinuz-"+kernel+" $D/two/boot/vmlinuz-"+kernel)
		d.rows("luna osimage show two", "path", d.path("D")+"/two", "kernopts", "quiet", "kernver", kernel, "kernfile", "")
		d.fails(255, "'two' is already created", "luna osimage clone compute -t two -p $D/three")
		d.fails(255, "Path belongs to osimage 'two'", "luna osimage clone compute -t three -p $D/two")
	}},
	{"decision 8: osimage sync and cluster sync exit with 0", 1, func(d *shell) {
		d.build()
		d.ok("luna osimage sync compute", "luna osimage sync -n compute", "luna cluster sync")
	}},
}

// announce returns the URL of a request to the tracker for the torrent in $D/t.
func announce(d *shell, query string) string {
	d.Helper()
	torrent, err := metainfo.LoadFromFile(filepath.Join(d.path("D"), "t"))
	d.must(err)
	hash := url.QueryEscape(torrent.HashInfoBytes().AsString())
	return "http://" + frontend + ":7050/announce?info_hash=" + hash + "&peer_id=" + strings.Repeat("x", 20) + "&port=6881" + query
}
