package discovery

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
)

// TestAlgorithms logs in at snmpd of net-snmp with each choice of snmp_auth_type and snmp_priv_type.
func TestAlgorithms(t *testing.T) {
	t.Parallel()
	// The longer keys for AES need a short hash to differ between the variants.
	users := [][4]string{
		{"md5", "des", "MD5", "DES"},
		{"sha", "aes", "SHA", "AES"},
		{"sha224", "aes", "SHA-224", "AES"},
		{"sha256", "aes256", "SHA-256", "AES-256"},
		{"sha384", "aes", "SHA-384", "AES"},
		{"sha512", "aes", "SHA-512", "AES"},
		{"sha", "aes192", "SHA", "AES-192"},
		{"sha", "aes256", "SHA", "AES-256"},
		{"sha", "aes192c", "SHA", "AES-192-C"},
		{"sha", "aes256c", "SHA", "AES-256-C"},
	}
	dir, config := t.TempDir(), "sysName leaf\n"
	for i, u := range users {
		config += fmt.Sprintf("createUser u%d %s authentication %s encryption\nrouser u%[1]d priv\n", i, u[2], u[3])
	}
	free, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(loopback))
	if err != nil {
		t.Fatal(err)
	}
	addr := free.LocalAddr().(*net.UDPAddr).AddrPort()
	free.Close()
	if err := os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	snmpd := exec.CommandContext(t.Context(), "/usr/sbin/snmpd", "-f", "-r", "-C", "-I", "-smux", "-Lf", "/dev/null", "-c", filepath.Join(dir, "config"), "udp:"+addr.String())
	snmpd.Env = []string{"SNMP_PERSISTENT_DIR=" + dir, "MIBS="}
	if err := snmpd.Start(); err != nil {
		t.Fatalf("%v: run make deps", err)
	}
	t.Cleanup(func() { _ = snmpd.Wait() })
	login := func(user int, auth, priv string) (Table, error) {
		return Read(t.Context(), Switch{addr, inventory.SwitchSettings{
			OID: inventory.DefaultSwitchOID, SNMPUser: fmt.Sprint("u", user), SNMPAuth: "authentication", SNMPPriv: "encryption", SNMPAuthType: &auth, SNMPPrivType: &priv,
		}})
	}
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) { // poll interval
		if _, err := login(1, "sha", "aes"); err == nil {
			break
		}
	}
	for i, u := range users {
		if table, err := login(i, u[0], u[1]); err != nil || table.SysName != "leaf" {
			t.Errorf("%s and %s: %q, %v", u[0], u[1], table.SysName, err)
		}
	}
	if _, err := login(3, "sha", "aes"); err == nil || !strings.Contains(err.Error(), "snmp_auth_type") {
		t.Errorf("wrong algorithms: %v", err)
	}
	for _, f := range inventory.FieldsOf("switch") {
		for _, choice := range f.Choices {
			if authTypes[choice] == 0 && privTypes[choice] == 0 {
				t.Errorf("%s %s has no algorithm", f.Name, choice)
			}
		}
	}
}
