package redfish

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/redfishsim"
	"github.com/clustervision/luna/test/site"
)

// bmcShell is the command line of a BMC. Its console is the serial port of QEMU.
const bmcShell = `while printf 'bmc-cli> ' && read -r line; do
	if [ "$line" = console ]; then stty raw -echo; busybox nc 127.0.0.1 4660; stty sane; else echo unknown command; fi
done`

// echoMachine is a boot sector that answers each byte on the serial port with the next byte: HAL becomes IBM.
var echoMachine = [512]byte{
	0xba, 0xfd, 0x03, // mov dx, line status
	0xec, 0xa8, 0x01, // in al, dx; test al, 1
	0x75, 0x04, // jnz to the answer
	0xfb, 0xf4, 0xeb, 0xf4, // sti; hlt; jmp to the start
	0xba, 0xf8, 0x03, // mov dx, data
	0xec, 0x40, 0xee, // in al, dx; inc ax; out dx, al
	0xeb, 0xec, // jmp to the start
	510: 0x55, 511: 0xaa,
}

// dropbear is the SSH server of the first BMC of a rack. Its accounts exist only in its mount namespace.
type dropbear struct {
	*rack
	dir string
}

func newDropbear(r *rack) dropbear {
	d := dropbear{r, r.tb.TempDir()}
	d.write("passwd", r.logins[0].User+":x:0:0::/:/bin/sh\n")
	d.write("shell", bmcShell)
	d.setPassword(r.logins[0].Password)
	d.newKey()
	return d
}

func (d dropbear) start() (stop func()) {
	const script = `cd "$0" && mount --bind passwd /etc/passwd && mount --bind shadow /etc/shadow &&
exec dropbear -F -E -m -P "$0/pid" -r "$0/key" -p "$1:22" -c "sh $0/shell" 2>>log`
	server, err := d.host.Serve(d.tb.Context(), "dropbear", lab.Listens("tcp", 22), "unshare", "--mount", "--propagation", "private", "sh", "-c", script, d.dir, d.logins[0].Address)
	must(d.tb, err)
	return server.Kill9
}

func (d dropbear) write(name, content string) {
	must(d.tb, os.WriteFile(filepath.Join(d.dir, name), []byte(content), 0o600))
}

func (d dropbear) setPassword(password string) {
	hash := d.output(exec.CommandContext(d.tb.Context(), "openssl", "passwd", "-6", password))
	d.write("shadow", d.logins[0].User+":"+strings.TrimSpace(hash)+":::::::\n")
}

// newKey replaces the host key, and returns the fingerprint.
func (d dropbear) newKey() string {
	key := filepath.Join(d.dir, "key")
	must(d.tb, os.RemoveAll(key))
	_, fingerprint, _ := strings.Cut(d.output(exec.CommandContext(d.tb.Context(), "dropbearkey", "-t", "ed25519", "-f", key)), "Fingerprint: ")
	return strings.Fields(fingerprint)[0]
}

// wantPasswords checks the number of right and wrong passwords in the log.
func (d dropbear) wantPasswords(want int) {
	d.tb.Helper()
	log, err := os.ReadFile(filepath.Join(d.dir, "log"))
	must(d.tb, err)
	if got := strings.Count(string(log), "Bad password") + strings.Count(string(log), "Password auth succeeded"); got != want {
		d.tb.Errorf("dropbear got %d passwords, want %d:\n%s", got, want, log)
	}
}

// consoleUser runs luna node console.
type consoleUser struct {
	tb     testing.TB
	input  io.Writer
	screen string // path
}

func (r *rack) consoleUser(head int) consoleUser {
	screen, err := os.CreateTemp(r.tb.TempDir(), "screen")
	must(r.tb, err)
	defer screen.Close()
	cmd := r.command(head, "luna node console node001")
	cmd.Stdout, cmd.Stderr = screen, screen
	input, err := cmd.StdinPipe()
	must(r.tb, err)
	must(r.tb, cmd.Start())
	r.tb.Cleanup(func() { _ = cmd.Wait() }) // the end of the test interrupts the command
	return consoleUser{r.tb, input, screen.Name()}
}

// expect repeats the input until the screen has a text.
func (u consoleUser) expect(input, want string) {
	u.tb.Helper()
	var typed time.Time
	must(u.tb, site.Until(u.tb.Context(), 2*time.Minute, "the console shows "+want, func() error {
		screen, err := os.ReadFile(u.screen)
		if err != nil || strings.Contains(string(screen), want) {
			return err
		}
		if time.Since(typed) > time.Second { // the machine reads 18 bytes in a second
			typed = time.Now()
			fmt.Fprint(u.input, input)
		}
		return fmt.Errorf("the screen has %q", screen)
	}))
}

// TestSSHConsole uses the serial port of QEMU through dropbear.
func TestSSHConsole(t *testing.T) {
	t.Parallel()
	const console = "luna node console node001"
	r := newRack(t, "rfssh", 3, "node001")
	r.bmc(0, redfishsim.Config{})
	d := newDropbear(r)
	stop := d.start()
	d.write("disk", string(echoMachine[:]))
	_, err := r.host.Serve(t.Context(), "machine", lab.Listens("tcp", 4660), "qemu-system-x86_64", "-accel", "tcg", "-m", "32", "-display", "none", "-nodefaults",
		"-drive", "format=raw,file="+filepath.Join(d.dir, "disk"), "-serial", "tcp:127.0.0.1:4660,server=on,wait=off")
	must(t, err)
	r.ok(0, "luna bmcsetup set base console_command=console")

	// SSH gets a refused login once, and Redfish continues to work.
	d.setPassword("another")
	r.fails(0, console, "permit SSH for this user")
	r.ok(1, "lpower node001 status")
	r.fails(1, console, "luna node bmc node001 --retry")
	d.wantPasswords(1)
	d.setPassword(r.logins[0].Password)

	// A new key gets no password until an administrator accepts the key.
	stop()
	fingerprint := d.newKey()
	d.start()
	r.ok(2, "luna node bmc node001 --retry")
	r.fails(2, console, "another SSH host key")
	d.wantPasswords(1)
	r.ok(0, "luna node bmc node001 --accept-certificate --yes", "new SSH host key "+fingerprint)

	r.ok(0, "luna group set compute console=yes")
	first, second := r.consoleUser(0), r.consoleUser(1)
	first.expect("HAL", "IBM")
	second.expect("", "IBM")
	r.ok(2, console+" --lines 5", "IBM")
	d.wantPasswords(2)

	// New connections use a rotated password, and never stay in the shell of the BMC.
	r.ok(0, "luna bmcsetup set base password=Rotated4Console")
	r.ok(0, "luna node bmc node001 --setup --yes")
	d.setPassword("Rotated4Console")
	r.ok(0, "luna bmcsetup set base console_command=vsp")
	first.expect("", "returned to its own shell")
	r.ok(0, "luna bmcsetup set base console_command=console")
	first.expect("VMS", "WNT")

	connected := func(h *site.Head) bool {
		return r.output(h.Command(t.Context(), "ss", "-Htn", "state", "established", "dport", "22")) != ""
	}
	holder := slices.IndexFunc(r.Heads, connected)
	r.Heads[holder].Agent.Kill9()
	must(t, site.Until(t.Context(), time.Minute, "another head records the console", func() error {
		if at := slices.IndexFunc(r.Heads, connected); at < 0 || at == holder {
			return fmt.Errorf("the holder is %d", at)
		}
		return nil
	}))
	r.consoleUser(slices.IndexFunc(r.Heads, connected)).expect("ANA", "BOB")
}
