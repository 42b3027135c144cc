package imagetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// SignedProgram returns a UEFI program for x86-64 with a signature under each CA. The signer of a CA is "CA signer".
func SignedProgram(t *testing.T, cas ...string) string {
	t.Helper()
	const unsigned = "/usr/lib/ipxe/snponly.efi"
	if _, err := exec.LookPath("sbsign"); err != nil {
		t.Skip("the test needs the package sbsigntool")
	}
	if _, err := os.Stat(unsigned); err != nil {
		t.Skip("the test needs the package ipxe")
	}
	const sign = `cd "$0"
		openssl req -x509 -newkey rsa:2048 -nodes -keyout key -subj "/O=Test/CN=$1" -out ca
		openssl req -x509 -key key -CA ca -CAkey key -set_serial -5 -subj "/CN=$1 signer" -out signer
		sbsign --key key --cert signer --output program program`
	dir := t.TempDir()
	file := filepath.Join(dir, "program")
	Run(t, "cp", unsigned, file)
	for _, ca := range cas {
		Run(t, "sh", "-ec", sign, dir, ca)
	}
	content, err := os.ReadFile(file)
	Must(t, err)
	return string(content)
}
