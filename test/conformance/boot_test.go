package conformance

import (
	"errors"
	"regexp"
	"strings"
	"time"

	"github.com/clustervision/luna/test/site"
)

const (
	at  = "http://" + frontend + ":7050"
	mac = "52:54:00:aa:bb:01"
)

// curl returns a command line that prints the body of the response.
func curl(path string) string { return "curl -sf '" + at + path + "'" }

func (d *shell) code(want, path string) {
	d.Helper()
	if got := d.ok("curl -s -o /dev/null -w '%{http_code}' '" + at + path + "'"); got != want {
		d.Errorf("GET %s is answered %s, want %s", path, got, want)
	}
}

// ticket returns the boot ticket of a node with a MAC address. The ticket is in the exported dhcpd.conf.
func (d *shell) ticket(node string) string {
	d.Helper()
	d.ok("luna cluster makedhcp -N cluster -s 10.30.128.1 -e 10.30.129.254", "luna cluster makedhcp --export $D")
	return strings.TrimSpace(d.ok(`sed -n 's/.*host ` + node + ` .*luna\.ticket "\([^"]*\)".*/\1/p' $D/dhcpd.conf`))
}

// bearer returns the options of curl with the boot token of node001, which is in its initrd.
func (d *shell) bearer() string {
	d.Helper()
	ticket := d.ticket("node001")
	script := d.ok(curl("/luna?step=discovery&hwdata=x&ticket=" + ticket))
	initrd := regexp.MustCompile(`/boot/\w+/initrd/`).FindString(script) + ticket
	token := d.ok(curl(initrd) + " -o $D/initrd && cpio -i --quiet --to-stdout luna.token <$D/initrd")
	return " --local-port 665-1023 -H 'Authorization: Bearer " + token + "' "
}

// bootChecks verify the HTTP requests of nodes. A machine authenticates with the boot ticket. Without a ticket, the
// responses contain no secrets.
var bootChecks = []check{
	{"check 63: the boot menu lists all nodes", 3, func(d *shell) {
		menu := d.ok(curl("/luna?step=boot"))
		if !strings.HasPrefix(menu, "#!ipxe\n") {
			d.Errorf("the menu begins with %.20q", menu)
		}
		for _, want := range []string{"node001", "node002", "node003"} {
			if !strings.Contains(menu, want) {
				d.Errorf("the menu has no %s", want)
			}
		}
		for key := range strings.FieldsSeq("a l e s c r x") {
			if !regexp.MustCompile(`(?m)^item .*--key ` + key + ` `).MatchString(menu) {
				d.Errorf("the menu has no item with the key %s:\n%s", key, menu)
			}
		}
	}},
	{"check 64: a request with missing or unknown parameters gets status 400", 1, func(d *shell) {
		d.code("400", "/luna")
		d.code("400", "/luna?step=discovery")
		d.code("400", "/luna?step=nosuch")
	}},
	{"check 65: a known MAC address in hwdata gets the boot script", 1, func(d *shell) {
		d.build()
		d.ok("luna osimage change compute -o 'console=ttyS0 quiet'", "luna node change node001 --mac "+mac)
		script := d.ok(curl("/luna?step=discovery&hwdata=asset|52:54:00:00:00:99||" + mac + "|&ticket=" + d.ticket("node001")))
		args(d, script, "root=luna", "luna.bootproto=static", "luna.mac="+mac, "luna.ip=10.30.0.1/16",
			"luna.node=node001", "luna.hostname=node001.cluster", "luna.service=0", "console=ttyS0", "quiet")
		d.reported("boot.request")
	}},
	{"check 66: unknown MAC addresses and nodes are refused, and syslinux is supported", 1, func(d *shell) {
		d.build()
		d.ok("luna node change node001 --mac " + mac)
		ticket := "&ticket=" + d.ticket("node001")
		d.code("403", "/luna?step=discovery&hwdata="+mac)
		d.code("400", "/luna?step=discovery&hwdata=52:54:00:00:00:99&node=nosuch"+ticket)
		d.code("404", "/luna?step=discovery&hwdata="+mac+"&type=other")
		script := d.ok(curl("/luna?step=discovery&type=syslinux&hwdata=" + mac + ticket))
		at := regexp.MustCompile(`(?m)^\s*APPEND .*$`).FindString(script)
		args(d, at, "root=luna", "luna.bootproto=static", "luna.ip=10.30.0.1/16", "luna.node=node001", "luna.service=0")
		if !strings.Contains(script, "luna_node001") {
			d.Errorf("no label luna_node001 in\n%s", script)
		}
	}},
	{"check 67: a request without a boot ticket assigns no name", 2, func(d *shell) {
		d.build()
		d.code("403", "/luna?step=discovery&node=node002&hwdata=asset|52:54:00:AA:BB:07|")
		d.rows("luna node show node002", "mac", "-")
	}},
	{"check 68: a node without a MAC address boots with DHCP", 1, func(d *shell) {
		d.build()
		script := d.ok("luna node show node001 --script boot")
		args(d, script, "root=luna", "luna.bootproto=dhcp", "luna.node=node001")
		if strings.Contains(script, "luna.ip=") {
			d.Errorf("luna.ip is in\n%s", script)
		}
	}},
	{"check 69: localboot boots from the disk", 1, func(d *shell) {
		d.build()
		d.ok("luna node change node001 --localboot y --mac " + mac)
		script := d.ok(curl("/luna?step=discovery&hwdata=" + mac + "&ticket=" + d.ticket("node001")))
		if !strings.Contains(script, "sanboot") || strings.Contains(script, "root=luna") || strings.Contains(script, "kernel") {
			d.Errorf("localboot is\n%s", script)
		}
	}},
	{"check 70: the install script is valid and contains no password", 1, func(d *shell) {
		d.code("400", "/luna?step=install")
		d.code("400", "/luna?step=install&node=nosuch")
		d.code("404", "/luna?step=install&node=node001")
		d.build()
		d.ok("luna bmcsetup change base -p Xcalvin")
		d.code("200", "/luna?step=install&node=node001")
		for _, line := range []string{curl("/luna?step=install&node=node001"), "luna node show node001 --script install"} {
			if out := d.ok(line); !strings.HasPrefix(out, "#!/bin/bash\n") {
				d.Errorf("%s begins with %.30q", line, out)
			}
			d.lacks(line, "Xcalvin")
			d.ok(line + " | bash -n")
		}
	}},
	{"check 71: node show prints the reported stage", 1, func(d *shell) {
		d.fields("luna node show node001", "name group interfaces localboot mac port service setupbmc switch comment")
		d.code("200", "/luna?step=install&node=node001&status=install.unpack") // ignored, because the request has no token
		d.build()
		d.ok("luna node change node001 --mac " + mac)
		token := d.bearer()
		d.reported("boot.request")
		d.ok("curl -sf" + token + "'" + at + "/luna?step=install&node=node001&status=install.download'")
		d.reported("install.download")
		d.fields("luna node show node001", "name group interfaces localboot mac port service setupbmc status switch comment")
		d.ok("curl -sf"+token+"'"+at+"/luna?step=install&node=node001&status=bad%3Bstage'",
			"curl -sf"+token+"'"+at+"/luna?step=install&node=node001&status=install.unpack'")
		d.reported("install.unpack")
	}},
}

// reported waits until node001 has the status. Heads collect reports for a short time before they store them.
func (d *shell) reported(stage string) {
	d.Helper()
	if err := site.Until(d.Context(), 5*time.Second, "the stage shows", func() error {
		if out := d.ok("luna node show node001"); !strings.Contains(out, "| "+stage+" - 0:00:0") {
			return errors.New(out)
		}
		return nil
	}); err != nil {
		d.Error(err)
	}
}

// args verifies that a line of the text contains the words in the given order.
func args(d *shell, text string, words ...string) {
	d.Helper()
	for line := range strings.Lines(text) {
		rest, all := line, true
		for _, w := range words {
			_, after, found := strings.Cut(" "+strings.TrimSpace(rest)+" ", " "+w+" ")
			rest, all = after, all && found
		}
		if all {
			return
		}
	}
	d.Errorf("no line has, in this order, %q:\n%s", words, text)
}
