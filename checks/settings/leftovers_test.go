package settings

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestLeftoversInFiles(t *testing.T) {
	const boot = "UUID=5d1c0b52 /boot xfs defaults 0 0\n"
	const link = "/etc/systemd/network/10-a.link"
	m := site(t)
	store(t, m, document(t, "", `"groups":{"empty":{"osimage":"o"},"disk":{"osimage":"o","root":"disk"}},
		"nodes":{"n2":{"mac":"02:00:00:00:00:02","tags":["a"]},"d1":{"group":"disk"}}`))
	for _, c := range []struct{ name, content, want string }{
		{"/etc/fstab", boot, "(/boot on UUID=5d1c0b52)"},
		{"%g:/etc/fstab", "\ufeff/dev/mapper/rl-home /home xfs defaults\r\n", "`luna file edit %g:/etc/fstab`"},
		{"%empty:/etc/fstab", boot, "emergency mode"},
		{"@a:/etc/fstab", boot, "emergency mode"},
		{"@unused:/etc/fstab", boot, "emergency mode"},
		{"n1:/etc/fstab", boot, ""},
		{"%disk:/etc/fstab", boot, ""},
		{"/etc/fstab", "10.0.0.9:/home /home nfs defaults 0 0\n/dev/sdb /scratch xfs nofail\n#" + boot, ""},
		{"/etc/fstab", "{{.Node.IP}}:/home /home nfs defaults\n" + boot, "(/boot on UUID=5d1c0b52)"},
		{"%empty:/etc/fstab", "LABEL={{.Node.Name}} /data xfs defaults\n" + boot, "(/boot on UUID=5d1c0b52)"},
		{"/etc/fstab", "LABEL={{.Node.Name}} /data xfs defaults\n", ""},
		{"/etc/fstab", "{{if eq .Node.Name \"n1\"}}\n" + boot + "{{end}}", ""},
		{"/etc/fstab", "/swapfile none swap sw\n", "swap file /swapfile"},
		{"/etc/fstab.old", boot, ""},
		{"/etc/crypttab", "luks UUID=abc none luks\n", "luks on UUID=abc"},
		{"/etc/systemd/system/data.mount", "[Mount]\nWhat=/dev/sdb1\n", "luna file delete /etc/systemd/system/data.mount"},
		{"/etc/systemd/system/home.mount", "[Mount]\nWhat=fs:/home\n", ""},
		{"/etc/hostname", "head\n", "identifies one machine"},
		{"/etc/hostname", "{{.Node.Name}}\n", ""},
		{"/etc/hostname", "{{.Node.Group}}\n", "identifies one machine"},
		{"n1:/etc/hostname", "one\n", ""},
		{"/etc/machine-id", "0123456789abcdef0123456789abcdef\n", "identifies one machine"},
		{"/etc/machine-id", "", ""},
		{"/etc/ssh/ssh_host_ed25519_key", "key", "identifies one machine"},
		{link, "[Match]\nMACAddress=02:00:00:00:00:01\n", "network cards of one machine"},
		{link, "[Match]\nMACAddress={{.Node.MAC}}\n", ""},
		{"/etc/sysconfig/network-scripts/ifcfg-eth0", "HWADDR=02:00:00:00:00:01\n", "beside Luna"},
		{"/etc/NetworkManager/conf.d/dns.conf", "[main]\ndns=none\n", "name servers"},
		{"/etc/hosts", "127.0.0.1 localhost\n127.0.1.1 n1\n", "n1 at 127.0.1.1"},
		{"/etc/hosts", "{{range .Heads}}{{.IP}} {{.Name}}\n{{end}}{{range .Nodes}}{{.IP}} {{.Hostname}} {{.Name}}\n{{end}}", ""},
		{"n1:/etc/ssh/sshd_config.d/site.conf", "PermitRootLogin no\n", "cannot log in as root"},
		{"/etc/ssh/sshd_config.d/site.conf", "HostbasedAuthentication yes\n", ""},
	} {
		got := review(t, m, addFile(t, c.name, inventory.FileSettings{Content: c.content, Template: strings.Contains(c.content, "{{")}))
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s with %q: want %q, got %q", c.name, c.content, c.want, got)
		}
	}
}

func TestLeftoversQuoteNoSecret(t *testing.T) {
	m := site(t)
	for name, content := range map[string]string{
		"/etc/fstab":                          "LABEL=hush /hush xfs defaults\n/hush none swap sw\n",
		"/etc/crypttab":                       "hush UUID=hush none luks\n",
		"/etc/systemd/system/a.mount":         "What=/dev/hush\n",
		"/etc/hosts":                          "10.9.9.9 n1\n",
		"/etc/ssh/sshd_config":                "AllowUsers hush\n",
		"/etc/NetworkManager/conf.d/dns.conf": "unmanaged-devices=enhush\n",
	} {
		got := review(t, m, addFile(t, name, inventory.FileSettings{Content: content, Secret: true}))
		if !strings.Contains(got, "<secret>") || strings.Contains(got, "hush") || strings.Contains(got, "10.9.9.9") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func addFile(t *testing.T, name string, f inventory.FileSettings) inventory.Apply {
	t.Helper()
	f.Content = inventory.FileContent([]byte(f.Content))
	files, err := json.Marshal(map[string]any{name: f})
	if err != nil {
		t.Fatal(err)
	}
	return document(t, "", `"files":`+string(files))
}
