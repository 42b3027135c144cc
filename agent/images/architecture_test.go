package images

import (
	"debug/elf"
	"encoding/binary"
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/imagetest"
)

func programFor(machine elf.Machine) string {
	header := elf.Header64{Machine: uint16(machine), Version: 1}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	program, _ := binary.Append(nil, binary.LittleEndian, header)
	return string(program)
}

func TestBuildOtherArchitecture(t *testing.T) {
	p := builderWithoutDracut(t, programFor(elf.EM_X86_64), imagetest.KernelModule(t))
	imagetest.Must(t, os.WriteFile(p.kernel.Image, []byte(programFor(elf.EM_AARCH64)), 0o644))
	other := p.mesh.Config.Installer + "-arm64"
	if _, err := p.build(t.Context()); err == nil || !strings.Contains(err.Error(), other+": no such file") {
		t.Errorf("without the installer: %v", err)
	}
	imagetest.Must(t, os.WriteFile(other, []byte(programFor(elf.EM_AARCH64)+plan.InstallerMark), 0o755))
	v, err := p.build(t.Context())
	if err != nil || v.Arch != "arm64" {
		t.Errorf("got the architecture %q: %v", v.Arch, err)
	}
	p.oldBoot = &inventory.ImageVersion{ID: "1", Arch: "amd64"}
	if _, err := p.build(t.Context()); err == nil || !strings.Contains(err.Error(), "version 1 is for amd64, but the image is for arm64") {
		t.Errorf("with the kernel of another architecture: %v", err)
	}
}
