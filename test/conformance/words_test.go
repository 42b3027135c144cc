package conformance

// wordChecks verify error texts and rows of tables.
var wordChecks = []check{
	{"check 5: the error text for a missing user", bare, func(d *shell) {
		d.fails(1, "No such user exists.\n", "luna cluster change --user nosuch")
	}},
	{"check 19: the error text for a missing kernel", fixture, func(d *shell) {
		d.ok("cp -r $IMG $D/tree")
		d.fails(255, "Available kernels are '[", "luna osimage add -n two -p $D/tree -k 9.9.9")
	}},
	{"the rows of osimage show for a packed osimage", 1, func(d *shell) {
		d.build()
		d.fields("luna osimage show compute", "name dracutmodules grab_exclude_list grab_filesystems initrdfile kernfile kernmodules kernopts kernver path tarball torrent comment")
	}},
	{"the rows of network show with a DHCP range", 1, func(d *shell) {
		d.ok("luna cluster makedhcp -N cluster -s 10.30.128.1 -e 10.30.129.254")
		d.fields("luna network show cluster", "name NETWORK PREFIX include ns_hostname ns_ip rev_include version comment")
	}},
	{"decision 4: an empty name is refused", fixture, func(d *shell) {
		d.fails(255, "name", `luna node add -g compute --name=""`)
		d.prints("[]\n", "luna node list -o json")
	}},
	{"decision 4: a tag with two lines is refused", 1, func(d *shell) {
		d.fails(255, "tag", "luna node change node001 --tag=\"$(printf 'a\\nb')\"")
		d.lacks("luna node show node001", "tags")
	}},
}
