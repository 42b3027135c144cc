package images

import (
	"debug/elf"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/imagetest"
)

func TestBuildChecksTheTree(t *testing.T) {
	tree := t.TempDir()
	p := builder{Images: &Images{mesh: &mesh.Mesh{Config: &config.Config{}}}, osimage: &inventory.OSImage{Name: "compute"}}
	p.osimage.Path, p.kernel.Image = tree, filepath.Join(tree, "vmlinuz")
	imagetest.Must(t, os.WriteFile(p.kernel.Image, []byte(programFor(elf.EM_PPC64)), 0o644))
	p.copyBoot = true
	if err := p.check(); err != nil || !strings.Contains(strings.Join(p.warnings, "\n"), "/sbin/init") {
		t.Errorf("with the initrd of the tree: got %v and the warnings %q, want a warning about init", err, p.warnings)
	}
}

func TestWarningOfNewerKernel(t *testing.T) {
	for name, test := range map[string]struct {
		selected, others, newer string
		isDefault               bool // an empty kernver takes the newer kernel
	}{
		"Debian":            {"6.12.99+deb13-amd64", "6.12.100+deb13-amd64 6.12.107+deb13-amd64 6.12.117+deb13-cloud-amd64", "6.12.107+deb13-amd64", true},
		"Debian, newest":    {"6.12.107+deb13-amd64", "6.12.99+deb13-amd64 6.12.117+deb13-cloud-amd64 6.12.117+deb13-rt-amd64", "", false},
		"Debian, upgraded":  {"6.1.0-50-amd64", "6.12.107+deb13-amd64", "6.12.107+deb13-amd64", true},
		"Debian, backport":  {"6.1.0-50-amd64", "6.12.9+bpo-amd64", "6.12.9+bpo-amd64", true},
		"only cloud":        {"6.1.0-9-cloud-amd64", "6.1.0-10-cloud-amd64", "6.1.0-10-cloud-amd64", true},
		"cloud by choice":   {"6.1.0-9-cloud-amd64", "6.1.0-8-amd64 6.1.0-10-amd64", "", false},
		"RHEL":              {"5.14.0-503.el9.x86_64", "5.14.0-503.11.1.el9_5.x86_64", "5.14.0-503.11.1.el9_5.x86_64", true},
		"RHEL, debug":       {"5.14.0-503.el9.x86_64", "5.14.0-70.13.1.el9_0.x86_64 5.14.0-570.el9.x86_64+debug", "", false},
		"RHEL, rt":          {"5.14.0-427.el9.x86_64+rt", "5.14.0-503.el9.x86_64+rt 5.14.0-570.el9.x86_64", "5.14.0-503.el9.x86_64+rt", false},
		"RHEL 8, rt":        {"4.18.0-513.5.1.rt7.307.el8_9.x86_64", "4.18.0-553.5.1.rt7.346.el8_10.x86_64", "4.18.0-553.5.1.rt7.346.el8_10.x86_64", true},
		"RHEL, page sizes":  {"5.14.0-503.el9.aarch64+16k", "5.14.0-570.el9.aarch64 5.14.0-570.el9.aarch64+64k", "", false},
		"Lustre server":     {"4.18.0-513.9.1.el8_lustre.x86_64", "4.18.0-553.el8_10.x86_64", "", false},
		"Ubuntu":            {"6.8.0-99-generic", "6.8.0-100-generic 6.8.0-1020-nvidia", "6.8.0-100-generic", true},
		"Ubuntu, 64k":       {"6.8.0-99-generic-64k", "6.8.0-100-generic", "", false},
		"SUSE":              {"6.4.0-150600.23.7-default", "6.4.0-150600.23.25-default 6.4.0-150700.20.3-azure", "6.4.0-150600.23.25-default", true},
		"release candidate": {"6.10.0", "6.10.0-rc7", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			files := []string{"lib/modules/7.0.0-1-amd64/modules.dep", "lib/modules/7.0.0-1.el9.x86_64/extra/a.ko", "boot/vmlinuz-0-rescue-abc"} // no kernels
			for version := range strings.FieldsSeq(test.selected + " " + test.others) {
				files = append(files, "lib/modules/"+version+"/vmlinuz")
			}
			p := builder{osimage: &inventory.OSImage{Name: "compute"}}
			p.osimage.Path = imagetest.Plant(t, files...)
			p.kernel.Version = test.selected
			p.warnOfNewerKernel()
			got := strings.Join(p.warnings, "\n")
			if test.newer == "" && got != "" || test.newer != "" && !strings.Contains(got, "the newer kernel "+test.newer+",") {
				t.Errorf("got the warning %q, want the kernel %q", got, test.newer)
			}
			if strings.Contains(got, "'luna osimage set compute kernver='") != test.isDefault {
				t.Errorf("wrong advice about an empty kernver: %q", got)
			}
		})
	}
}
