package bmc

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/lab/bmcsim"
)

// fakeIPMItool simulates a BMC with files. It records its arguments and its input, and runs the hook of the
// test.
const fakeIPMItool = `#!/bin/bash
cd '%s' || exit 1
echo "$*" >>calls
[ ! -e hook ] || . ./hook
get() { cat "$1" 2>/dev/null || echo "$2"; }
refuse() { echo "Unable to send RAW command (rsp=$1)" >&2; exit 1; }
parameter() { printf ' %%02x' 17 $(get "$1" 0.0.0.0 | tr . ' '); }
case "$*" in
"lan print 1")
	echo "Set in Progress         : Set Complete"
	echo "Auth Type Enable        : Callback : MD5"
	echo "                        : User     : MD5"
	echo "IP Address Source       : $(get ipsrc 'DHCP Address')"
	echo "IP Address              : $(get ipaddr 192.168.0.120)"
	echo "Subnet Mask             : $(get netmask 255.255.255.0)"
	echo "MAC Address             : 52:54:00:00:00:99"
	echo "Default Gateway IP      : $(get defgw 192.168.0.1)" ;;
"lan set 1 ipsrc static") echo "Static Address" >ipsrc ;;
"lan set 1 defgw ipaddr "*) echo "$6" >defgw ;;
"lan set 1 "*) echo "$5" >"$4" ;;
"channel getaccess 1 3")
	echo "Maximum User IDs     : 15"
	echo
	echo "User ID              : 3"
	echo "User Name            : $(get name '')"
	echo "IPMI Messaging       : $(get ipmi disabled)"
	echo "Privilege Level      : $(get privilege 'NO ACCESS')" ;;
"user set name 3 "*) echo "$5" >name ;;
"channel setaccess 1 3 link=on ipmi=on callin=on privilege=4") echo enabled >ipmi; echo ADMINISTRATOR >privilege ;;
"exec "*)
	read -r _ _ _ id operation password
	echo "raw 0x06 0x47 $id $operation $password" >>input
	if [ $operation = 0x03 ]; then
		[ -e lenient -o "$password" = "$(get password)" ] || refuse 0x80
	elif [ -e refuses ]; then
		refuse 0xcc
	elif [ ! -e discards ]; then
		echo "$password" >password
	fi ;;
"raw 0x0c 0x02 0x01 0x14 "*) echo " 11 00 00" ;;
"user enable 3") ;;
"-c user list 1") echo "3,$(get name ''),true,true,true,ADMINISTRATOR" ;;
"raw 0x0c 0x02 0x01 0x04 "*) [ -e ipsrc ] && echo " 11 01" || echo " 11 02" ;;
"raw 0x0c 0x02 0x01 0x03 "*) parameter ipaddr ;;
"raw 0x0c 0x02 0x01 0x06 "*) parameter netmask ;;
"raw 0x0c 0x02 0x01 0x0c "*) parameter defgw ;;
"raw 0x06 0x41 0x01 "*) [ -e access ] && echo " 22 04" || echo " 20 04" ;;
"raw 0x0c 0x22 0x01 0x01 0x00 0x00") get sol " 11 00" ;;
"sol set enabled true 1") echo " 11 01" >sol ;;
"raw 0x06 0x4d 0x01 0x03") get payload " 00 00 00 00" ;;
"sol payload enable 1 3") echo " 02 00 00 00" >payload ;;
"mc reset cold") ;;
*) echo "Invalid command: $*" >&2; exit 1 ;;
esac
`

// writeProgram writes a program while no test starts a process. A child process could inherit the open file,
// and starting the program would fail with "text file busy".
func writeProgram(t *testing.T, file, text string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}

// fakeBMC creates the programs and a setup with these programs. The device appears after loading ipmi_si.
func fakeBMC(t *testing.T) (setup bmcSetup, dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range map[string]string{
		"ipmitool": fmt.Sprintf(fakeIPMItool, dir),
		"modprobe": fmt.Sprintf("#!/bin/sh\ncd '%s' && echo modprobe \"$@\" >>calls && [ \"$1\" != ipmi_si ] || : >ipmi0\n", dir),
		"calls":    "",
	} {
		writeProgram(t, filepath.Join(dir, name), text)
	}
	return bmcSetup{
		modprobe: filepath.Join(dir, "modprobe"), ipmitool: filepath.Join(dir, "ipmitool"),
		devices: []string{filepath.Join(dir, "nothing"), filepath.Join(dir, "ipmi0")}, timeout: 10 * time.Second, pause: 10 * time.Millisecond,
		log: slog.New(slog.NewTextHandler(nodetest.Log(t), nil)),
	}, dir
}

// told returns the recorded calls since the last call of told.
func told(t *testing.T, dir string) []string {
	t.Helper()
	name := filepath.Join(dir, "calls")
	text, err := os.ReadFile(name)
	if err == nil {
		err = os.Truncate(name, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
}

func planBMC() plan.BMC {
	return plan.BMC{
		NetChannel: 1, MgmtChannel: 1, UserID: 3, User: "ladmin", Password: "it's \"S3cret\"",
		Address: netip.MustParsePrefix("10.148.0.1/16"), Gateway: netip.MustParseAddr("10.148.255.254"),
	}
}

// TestSetupBMC: only different settings are written, and the BMC is reset only after a change.
func TestSetupBMC(t *testing.T) {
	t.Parallel()
	b, dir := fakeBMC(t)
	p := planBMC()
	const password = "exec /proc/self/fd/0"
	load := []string{"modprobe ipmi_msghandler", "modprobe ipmi_devintf", "modprobe ipmi_si", "modprobe ipmi_ssif"}
	const lan, user, sol, payload = "lan print 1", "channel getaccess 1 3", "raw 0x0c 0x22 0x01 0x01 0x00 0x00", "raw 0x06 0x4d 0x01 0x03"
	const stored, active = "raw 0x06 0x41 0x01 0x40", "raw 0x06 0x41 0x01 0x80"
	const list = "-c user list 1"
	unchanged := []string{lan, list, user, password, password, "user enable 3", user, stored, active, sol, payload}
	for _, step := range []struct {
		name   string
		change func()
		want   []string
	}{
		{"a new machine", func() {}, append(load,
			lan, "lan set 1 ipsrc static", "lan set 1 ipaddr 10.148.0.1", "lan set 1 netmask 255.255.0.0", "lan set 1 defgw ipaddr 10.148.255.254", lan,
			list, user, "user set name 3 ladmin", user, password, password, "user enable 3", user, "channel setaccess 1 3 link=on ipmi=on callin=on privilege=4", user,
			stored, active, "lan set 1 access on", stored, active, sol, "sol set enabled true 1", sol, payload, "sol payload enable 1 3", payload,
			"mc reset cold")},
		{"again", func() {}, unchanged},
		{"another password", func() { p.Password = "20 bytes of password" }, unchanged},
		{"no gateway in the plan", func() { p.Gateway = netip.Addr{} }, unchanged},
		{"another name", func() { p.User = "root" }, slices.Concat([]string{lan, list, user, "user set name 3 root"}, unchanged[2:], []string{"mc reset cold"})},
		{"no BMC interface", func() { p.Address = netip.Prefix{} }, unchanged[1:]},
	} {
		step.change()
		if got, err := b.run(t.Context(), p); err != nil || !got.Login {
			t.Errorf("%s: login %t, error %v", step.name, got.Login, err)
		}
		if diff := cmp.Diff(step.want, told(t, dir)); diff != "" {
			t.Errorf("%s: calls (-want +got):\n%s", step.name, diff)
		}
	}
	input, err := os.ReadFile(filepath.Join(dir, "input"))
	if err != nil {
		t.Fatal(err)
	}
	want := "raw 0x06 0x47 0x03 0x02 0x69 0x74 0x27 0x73 0x20 0x22 0x53 0x33 0x63 0x72 0x65 0x74 0x22 0x00 0x00 0x00\n"
	long := "raw 0x06 0x47 0x83 0x02 0x32 0x30 0x20 0x62 0x79 0x74 0x65 0x73 0x20 0x6f 0x66 0x20 0x70 0x61 0x73 0x73 0x77 0x6f 0x72 0x64\n"
	want += strings.Replace(want, " 0x02 ", " 0x03 ", 1) // the test
	long += strings.Replace(long, " 0x02 ", " 0x03 ", 1)
	if diff := cmp.Diff(want+want+strings.Repeat(long, 4), string(input)); diff != "" {
		t.Errorf("secret input (-want +got):\n%s", diff)
	}
}

// TestUserWithAnotherNumber: the BMC has given the user the number 3, and the plan has the number 5.
func TestUserWithAnotherNumber(t *testing.T) {
	t.Parallel()
	b, dir := fakeBMC(t)
	writeProgram(t, filepath.Join(dir, "name"), "ladmin\n")
	p := planBMC()
	p.UserID = 5
	got, err := b.run(t.Context(), p)
	calls := strings.Join(told(t, dir), "\n")
	if err != nil || !got.Login || strings.Contains(calls, "user set name") || !strings.Contains(calls, "sol payload enable 1 3") {
		t.Errorf("login %t, error %v, calls:\n%s", got.Login, err, calls)
	}
}

// TestKeepIPMI: the BMC gets its address and its user, but IPMI over LAN stays off.
func TestKeepIPMI(t *testing.T) {
	t.Parallel()
	b, dir := fakeBMC(t)
	p := planBMC()
	p.KeepIPMI = true
	got, err := b.run(t.Context(), p)
	calls := strings.Join(told(t, dir), "\n")
	if err != nil || !got.Login || !strings.Contains(calls, "lan set 1 ipaddr") || strings.Contains(calls, "access on") || strings.Contains(calls, "sol ") {
		t.Errorf("login %t, error %v, calls:\n%s", got.Login, err, calls)
	}
}

// TestSetupBMCFails: an error does not prevent the remaining settings, and does not contain the password.
func TestSetupBMCFails(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		hook   string // in ipmitool
		change func(*bmcSetup, *plan.BMC)
		want   []string // in the error
		calls  []string // among them
		login  bool     // the BMC has the user and the password nevertheless
	}{
		{
			name: "no BMC",
			change: func(b *bmcSetup, _ *plan.BMC) {
				b.devices, b.modprobe = []string{"/dev/nothing"}, "/nonexistent/modprobe"
			},
			want: []string{"the kernel has found no BMC: /dev/nothing does not exist: modprobe ipmi_msghandler: ", "no such file"},
		},
		{
			name:   "drivers find no BMC",
			change: func(b *bmcSetup, _ *plan.BMC) { b.devices = []string{"/dev/nothing"} },
			want:   []string{"/dev/nothing does not exist: all drivers are loaded"},
		},
		{
			name:   "no ipmitool",
			change: func(b *bmcSetup, _ *plan.BMC) { b.ipmitool = "no-such-ipmitool" },
			want:   []string{"ipmitool is not in the initrd: install ipmitool in the osimage"},
		},
		{
			name:  "another channel",
			hook:  `[ "$1" != lan -a "$3" != 0x02 ] || { echo "Invalid channel: 8" >&2; exit 1; }`,
			want:  []string{"ipmitool lan print 1: Invalid channel: 8 (exit status 1)"},
			calls: []string{"user set name 3 ladmin", "user enable 3", "mc reset cold"}, // the user is made all the same
			login: true,
		},
		{
			name:  "does not take the password",
			hook:  `[ "$1" != exec ] || { cat >>input; echo "Unable to send RAW command (rsp=0xcc)" >&2; exit 1; }`,
			want:  []string{"set the password of the BMC's user 3: ipmitool exec /proc/self/fd/0: Unable to send RAW command (rsp=0xcc) (exit status 1)"},
			calls: []string{"lan set 1 ipaddr 10.148.0.1", "mc reset cold"},
		},
		{
			name:   "hangs",
			hook:   "exec sleep 60",
			change: func(b *bmcSetup, _ *plan.BMC) { b.timeout = 50 * time.Millisecond },
			want:   []string{"ipmitool lan print 1: no answer within 50ms", "ipmitool channel getaccess 1 3: no answer within 50ms"},
		},
		{
			name:   "IPv6",
			change: func(_ *bmcSetup, p *plan.BMC) { p.Address = netip.MustParsePrefix("fd00::1/64") },
			want:   []string{"the BMC's address fd00::1/64 is not IPv4"},
			calls:  []string{"user enable 3"},
			login:  true,
		},
		{
			name:   "long password",
			change: func(_ *bmcSetup, p *plan.BMC) { p.Password = strings.Repeat("S3cret", 4) },
			want:   []string{`the password of the BMC's user "ladmin" has 24 characters, but IPMI supports 20`},
		},
		{
			name:  "busy at first",
			hook:  `n=$(cat n 2>/dev/null || echo 0); echo $((n + 1)) >n; [ $((n % 3)) = 2 -o "$1" = mc ] || exit 1`,
			calls: []string{"mc reset cold"},
			login: true,
		},
		{
			name:  "ignores the address",
			hook:  `[ "$4" != ipaddr ] || exit 0`,
			want:  []string{`the BMC has accepted "10.148.0.1" for "IP Address", but still has "192.168.0.120"`},
			login: true,
		},
		{
			name: "ignores the password",
			hook: ": >discards",
			want: []string{"has accepted the password of user 3, but does not confirm it"},
		},
		{
			name:   "refuses its present password",
			hook:   `: >refuses; echo 0x61 $(printf '0x00 %.0s' {1..15}) >password`,
			change: func(_ *bmcSetup, p *plan.BMC) { p.Password = "a" },
			login:  true,
		},
		{
			name: "refuses the password, and accepts each test",
			hook: ": >refuses; : >lenient",
			want: []string{"set the password of the BMC's user 3"},
		},
		{
			name: "ignores the name",
			hook: `[ "$3" != name ] || exit 0`,
			want: []string{`accepted "ladmin" for "User Name", but still has ""`},
		},
		{
			name: "ignores the privilege",
			hook: `[ "$2" != setaccess ] || exit 0`,
			want: []string{`but still has "NO ACCESS, IPMI disabled"`},
		},
		{
			name: "leaves the user disabled",
			hook: `[ "$2" != getaccess ] || echo "Enable Status        : disabled"`,
			want: []string{"user 3 is still disabled"},
		},
		{
			name:  "does not show the gateway",
			hook:  `[ "$2" != print ] || { echo "IP Address : $(cat ipaddr)"; exit 1; }; [ "$5" != 0x0c ] || exit 1`,
			want:  []string{`"Default Gateway IP", but does not show the value`},
			login: true,
		},
		{
			name:   "ignores the VLAN",
			change: func(_ *bmcSetup, p *plan.BMC) { p.VLAN = new(11) },
			want:   []string{`accepted "11" for "802.1q VLAN ID", but still has "off"`},
			calls:  []string{"lan set 1 ipaddr 10.148.0.1"},
			login:  true,
		},
		{
			name:  "ignores the access",
			hook:  `[ "$4" != access -a "$1" != sol ] || exit 0`,
			want:  []string{`"IPMI over LAN", but still has "off"`, `"serial over LAN", but still has "off"`},
			login: true,
		},
		{
			name:  "has no serial console",
			hook:  `[ "$3" != 0x22 ] || { echo "Unable to send RAW command (channel=0x0 netfn=0xc lun=0x0 cmd=0x22 rsp=0xc1): Invalid command" >&2; exit 1; }`,
			calls: []string{"lan set 1 access on"},
			login: true,
		},
		{
			name:  "fails during its reset",
			hook:  `[ "$1" != mc ] || { [ ! -e reset ] || exit 0; : >reset; exit 1; }`,
			want:  []string{"ipmitool mc reset cold"}, // and no second reset
			login: true,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b, dir := fakeBMC(t)
			if err := os.WriteFile(filepath.Join(dir, "hook"), []byte(tt.hook), 0o600); err != nil {
				t.Fatal(err)
			}
			p := planBMC()
			if tt.change != nil {
				tt.change(&b, &p)
			}
			got, err := b.run(t.Context(), p)
			if (err != nil) != (tt.want != nil) || got.Login != tt.login {
				t.Fatalf("got login %t and error %v", got.Login, err)
			}
			for _, want := range tt.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("the error does not contain %q:\n%v", want, err)
				}
			}
			if err != nil && strings.Contains(err.Error(), "S3cret") {
				t.Errorf("the error shows the password:\n%v", err)
			}
			calls := told(t, dir)
			for _, want := range tt.calls {
				if !slices.Contains(calls, want) {
					t.Errorf("no %q among the calls %q", want, calls)
				}
			}
		})
	}
}

// TestIncompleteLANPrint: release 1.8.19 of ipmitool ends "lan print" at the first optional parameter that the BMC lacks.
func TestIncompleteLANPrint(t *testing.T) {
	t.Parallel()
	for _, lines := range []int{0, 1, 7} {
		b, dir := fakeBMC(t)
		hook := fmt.Sprintf(`[ "$2" != print -o -n "$INNER" ] || { INNER=1 "$0" "$@" | head -n %d; exit 1; }`, lines)
		if err := os.WriteFile(filepath.Join(dir, "hook"), []byte(hook), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, isNew := range []bool{true, false} {
			if _, err := b.run(t.Context(), planBMC()); err != nil {
				t.Errorf("after %d lines: %v", lines, err)
			}
			calls := told(t, dir)
			for _, call := range []string{"lan set 1 ipsrc static", "lan set 1 ipaddr 10.148.0.1", "lan set 1 defgw ipaddr 10.148.255.254", "mc reset cold"} {
				if slices.Contains(calls, call) != isNew {
					t.Errorf("after %d lines, new BMC %t: %q in %q", lines, isNew, call, calls)
				}
			}
		}
	}
}

// TestSetupRealBMC configures a simulated BMC with the real ipmitool, over the network.
func TestSetupRealBMC(t *testing.T) {
	t.Parallel()
	nodetest.Needs(t, "ipmitool", "ipmi_sim")
	serial, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer serial.Close()
	sim := bmcsim.StartConsole(t, bmcsim.Local, netip.MustParseAddrPort("127.0.0.1:0"), "factory", "default", serial.Addr().String())
	dir := t.TempDir()
	remote := func(user, password string) string {
		return fmt.Sprintf("IPMI_PASSWORD='%s' exec ipmitool -I lanplus -C 3 -H %s -p %d -U %s -E",
			strings.ReplaceAll(password, "'", `'\''`), sim.Addr().Addr(), sim.Addr().Port(), user)
	}
	script := fmt.Sprintf("#!/bin/sh\necho \"$*\" >>%s/calls\n%s \"$@\"\n", dir, remote("factory", "default"))
	writeProgram(t, filepath.Join(dir, "ipmitool"), script)
	b := newBMCSetup(slog.New(slog.NewTextHandler(nodetest.Log(t), nil)))
	b.ipmitool, b.devices = filepath.Join(dir, "ipmitool"), []string{"/dev/null"}
	p := planBMC()
	p.NetChannel, p.MgmtChannel, p.UserID = bmcsim.Channel, bmcsim.Channel, bmcsim.UserID+1
	// ask logs in as the new user.
	ask := func(args string) (string, error) {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", remote(p.User, p.Password)+" "+args).Output()
		return string(out), err
	}
	if out, err := ask("power status"); err == nil {
		t.Fatalf("the new user can log in before the setup: %q", out)
	}
	if _, err := b.call(t.Context(), "sol", "set", "enabled", "false", "1"); err != nil {
		t.Fatal(err)
	}
	for _, password := range []string{p.Password, "another one"} {
		p.Password = password
		if _, err := b.run(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		for parameter, want := range map[int]string{4: "01", 3: "0a 94 00 01", 6: "ff ff 00 00", 12: "0a 94 ff fe"} { // static, address, mask, gateway
			if out, err := ask(fmt.Sprintf("raw 0x0c 0x02 1 %d 0 0", parameter)); err != nil || strings.TrimSpace(out) != "11 "+want {
				t.Errorf("LAN parameter %d is %q, want %s: %v", parameter, out, want, err)
			}
		}
		if out, err := ask("raw 0x0c 0x22 1 1 0 0"); err != nil || strings.TrimSpace(out) != "11 01" {
			t.Errorf("serial over LAN is not enabled: %q, %v", out, err)
		}
		if out, err := ask("power on"); err != nil || !sim.Power() {
			t.Errorf("the user may not switch on: %q, %v", out, err)
		}
	}
	calls := told(t, dir)
	resets := 0
	for _, c := range calls {
		if strings.Contains(c, "another") || strings.Contains(c, "S3cret") {
			t.Errorf("a password is on the command line: %q", c)
		}
		if c == "mc reset cold" {
			resets++
		}
	}
	if resets != 1 {
		t.Errorf("the BMC was reset %d times in two setups, of which the second changed nothing but the password:\n%s", resets, strings.Join(calls, "\n"))
	}
}

// TestVLAN gives ipmi_sim a sequence of plans, with the real ipmitool.
func TestVLAN(t *testing.T) {
	t.Parallel()
	nodetest.Needs(t, "ipmitool", "ipmi_sim")
	sim := bmcsim.Start(t, netip.MustParseAddrPort("127.0.0.1:0"), "factory", "default")
	b := newBMCSetup(slog.New(slog.NewTextHandler(nodetest.Log(t), nil)))
	b.ipmitool = filepath.Join(t.TempDir(), "ipmitool")
	writeProgram(t, b.ipmitool, fmt.Sprintf("#!/bin/sh\nexec ipmitool -I lanplus -C 3 -H %s -p %d -U factory -P default \"$@\"\n", sim.Addr().Addr(), sim.Addr().Port()))
	for _, step := range []struct {
		name      string
		plan      plan.BMC
		bytes     string // of the LAN parameter
		changed   bool
		confirmed *int
	}{
		{"set", plan.BMC{VLAN: new(11)}, "0b 80", true, new(11)},
		{"again", plan.BMC{VLAN: new(11)}, "0b 80", false, new(11)},
		{"changed", plan.BMC{VLAN: new(4094)}, "fe 8f", true, new(4094)},
		{"not managed", plan.BMC{}, "fe 8f", false, nil},
		{"changed by hand, and removed in Luna", plan.BMC{FormerVLAN: 11}, "fe 8f", false, new(0)},
		{"removed", plan.BMC{FormerVLAN: 4094}, "fe 0f", true, new(0)},
		{"removed again", plan.BMC{FormerVLAN: 4094}, "fe 0f", false, new(0)},
		{"the same ID again", plan.BMC{VLAN: new(4094)}, "fe 8f", true, new(4094)},
		{"untagged", plan.BMC{VLAN: new(0)}, "fe 0f", true, new(0)},
	} {
		step.plan.NetChannel = bmcsim.Channel
		confirmed, changed, err := b.vlan(t.Context(), step.plan)
		if diff := cmp.Diff(step.confirmed, confirmed); err != nil || changed != step.changed || diff != "" {
			t.Errorf("%s: changed %t, error %v, confirmed (-want +got):\n%s", step.name, changed, err, diff)
		}
		if out, err := b.call(t.Context(), "raw", "0x0c", "2", "1", "20", "0", "0"); strings.TrimSpace(out) != "11 "+step.bytes {
			t.Errorf("%s: the parameter is %q, want %s: %v", step.name, out, step.bytes, err)
		}
	}
}
