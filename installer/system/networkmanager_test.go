package system

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
)

// TestNoAutomaticProfiles lets NetworkManager merge its configuration files.
func TestNoAutomaticProfiles(t *testing.T) {
	nodetest.Needs(t, "NetworkManager")
	const own = " = [main]\nno-auto-default=eth7\n"
	for _, tt := range []struct {
		name, device, want string
		files              []string
	}{
		{"keyfiles", "BOOTIF", "*", nil},
		{"boot interface by name", "eth0", "*", nil},
		{"ifcfg", "BOOTIF", "*", []string{ifcfgPlugin, "etc/sysconfig/network-scripts/"}},
		{"drop-in of the site", "BOOTIF", "eth7", []string{"etc/NetworkManager/conf.d/00-a.conf" + own}},
		{"switched off by a setting", "BOOTIF", "", []string{"etc/NetworkManager/conf.d/site.conf = [main]\nno-auto-default=\n"}},
		{"switched off", "BOOTIF", "", []string{"etc/NetworkManager/conf.d/00-luna.conf"}},
		{"main file of the site", "BOOTIF", "eth7", []string{"etc/NetworkManager/NetworkManager.conf" + own}},
		{"grabbed, and no profile for the boot interface", "ib0", "", []string{"usr/lib/NetworkManager/conf.d/00-luna.conf" + own}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			nodetest.Plant(t, dir, append([]string{"usr/sbin/NetworkManager", enabledNM, "etc/NetworkManager/NetworkManager.conf"}, tt.files...))
			tr, err := tree.Open(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer tr.Close()
			p := goodPlan()
			p.Interfaces = []plan.Interface{{Name: tt.device}}
			if _, err := setnet(tr, p, network.Interface{Name: "eth0"}, nodetest.Quiet()); err != nil {
				t.Fatal(err)
			}
			out := nodetest.Command(t, "NetworkManager", "--print-config", "--config", dir+"/etc/NetworkManager/NetworkManager.conf",
				"--config-dir", dir+"/etc/NetworkManager/conf.d", "--system-config-dir", dir+"/usr/lib/NetworkManager/conf.d", "--intern-config", dir+"/intern")
			_, got, _ := strings.Cut(out, "\nno-auto-default=")
			got, _, _ = strings.Cut(got, "\n")
			if got != tt.want {
				t.Errorf("no-auto-default is %q, want %q", got, tt.want)
			}
		})
	}
}
