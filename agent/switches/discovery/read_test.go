package discovery

import (
	"context"
	"fmt"
	"net/netip"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/snmpsim"
)

var loopback = netip.MustParseAddrPort("127.0.0.1:0")

// machines returns n MAC addresses.
func machines(first, n int) (macs []string) {
	for i := first; i < first+n; i++ {
		macs = append(macs, fmt.Sprintf("52:54:00:%02x:%02x:%02x", i>>16, i>>8&0xff, i&0xff))
	}
	return macs
}

// simulated returns a switch with 48 ports. Each port has a machine and a BMC, and the last port has many addresses.
func simulated(i int) snmpsim.Switch {
	s := snmpsim.Switch{Name: fmt.Sprintf("sw%03d", i), Community: "secret", MAC: fmt.Sprintf("02:00:00:00:00:%02x", i%256)}
	for k := range 47 {
		s.Ports = append(s.Ports, snmpsim.Port{Name: fmt.Sprintf("ge-0/0/%d", k), MACs: machines((i*48+k)*2, 2)})
	}
	s.Ports = append(s.Ports, snmpsim.Port{Name: "xe-0/1/0", Neighbor: "spine", MACs: machines(1<<20, 100)})
	return s
}

func settings(s snmpsim.Switch) inventory.SwitchSettings {
	return inventory.SwitchSettings{OID: inventory.DefaultSwitchOID, Read: s.Community, SNMPUser: s.User, SNMPAuth: s.Auth, SNMPPriv: s.Priv}
}

func TestRead(t *testing.T) {
	t.Parallel()
	const own, a, b = "02:00:00:00:00:01", "52:54:00:00:00:0a", "52:54:00:00:00:0b"
	v2 := snmpsim.Switch{
		Name: "leaf", Community: "secret", MAC: own,
		Ports: []snmpsim.Port{{Name: "eth1", MACs: []string{b, a, own}, Edge: 1}, {Name: "eth2"}, {Name: "eth3", Neighbor: "spine", MACs: []string{"52:54:00:00:00:0c"}, Edge: 2}},
	}
	yes, no := true, false
	want := Table{SysName: "leaf", Own: []inventory.MAC{own}, Ports: []Port{
		{Number: 1, Name: "eth1", Edge: &yes, Count: 2, MACs: []inventory.MAC{a, b}},
		{Number: 3, Name: "eth3", Neighbor: "spine", Edge: &no, Count: 1, MACs: []inventory.MAC{"52:54:00:00:00:0c"}},
	}, Empty: []Port{{Number: 2, Name: "eth2"}}}
	v3 := v2
	v3.Community, v3.User, v3.Auth, v3.Priv = "", "luna", "authentication", "encryption"
	bridge := v2
	bridge.BridgeMIB = true
	for name, test := range map[string]struct {
		sw  snmpsim.Switch
		oid string
	}{
		"version 2c":            {v2, inventory.DefaultSwitchOID},
		"version 3":             {v3, inventory.DefaultSwitchOID},
		"only the BRIDGE-MIB":   {bridge, inventory.DefaultSwitchOID},
		"BRIDGE-MIB configured": {bridge, "1.3.6.1.2.1.17.4.3.1.2"},
		"the whole table":       {v2, ".1.3.6.1.2.1.17.7.1.2.2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settings(test.sw)
			s.OID = test.oid
			got, err := Read(t.Context(), Switch{snmpsim.Start(t, loopback, test.sw).Addr, s})
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v, %v, want %+v", got, err, want)
			}
		})
	}
}

// TestReadFaultySwitches: a fault ends a read with a short error.
func TestReadFaultySwitches(t *testing.T) {
	t.Parallel()
	faulty := func(f snmpsim.Fault) snmpsim.Switch {
		s := simulated(1)
		s.Fault = f
		return s
	}
	wrong := simulated(1)
	wrong.Community = "other"
	v3 := simulated(1)
	v3.User, v3.Auth, v3.Priv = "other", "authentication", "encryption"
	for name, test := range map[string]struct {
		sw   snmpsim.Switch
		want string
	}{
		"silent":          {faulty(snmpsim.Silent), "no answer by SNMP"},
		"garbage":         {faulty(snmpsim.Garbage), "no valid table"},
		"endless":         {faulty(snmpsim.Endless), "not increasing"},
		"wrong community": {wrong, "check the address, the SNMP community"},
		"wrong user":      {v3, "no answer by SNMP"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settings(simulated(1))
			if test.sw.User != "" {
				s.SNMPUser, s.SNMPAuth, s.SNMPPriv = "luna", "authentication", "encryption"
			}
			_, err := Read(t.Context(), Switch{snmpsim.Start(t, loopback, test.sw).Addr, s})
			if err == nil || !strings.Contains(err.Error(), test.want) || len(err.Error()) > 300 {
				t.Errorf("got %v, want %s", err, test.want)
			}
		})
	}
}

// TestReadEndsWithContext: a read ends soon after its context, also while the switch is silent.
func TestReadEndsWithContext(t *testing.T) {
	t.Parallel()
	s := simulated(1)
	s.Fault = snmpsim.Silent
	sw := snmpsim.Start(t, loopback, s)
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() {
		_, err := Read(ctx, Switch{sw.Addr, settings(s)})
		result <- err
	}()
	for sw.Requests() == 0 {
		runtime.Gosched()
	}
	cancel()
	select {
	case err := <-result:
		if err == nil {
			t.Error("no error")
		}
	case <-time.After(requestTimeout / 2):
		t.Error("the read continues")
	}
}

// TestLargePort: the addresses of a port with too many addresses are only counted.
func TestLargePort(t *testing.T) {
	t.Parallel()
	s := simulated(1)
	s.Ports = []snmpsim.Port{{Name: "node", MACs: machines(0, 1)}, {Name: "uplink", MACs: machines(0, maxAddresses+1)}}
	s.Ports[1].MACs = s.Ports[1].MACs[1:]
	s.Ports[1].MACs = append(s.Ports[1].MACs, machines(1<<20, 1)...)
	got, err := Read(t.Context(), Switch{snmpsim.Start(t, loopback, s).Addr, settings(s)})
	if err != nil || len(got.Ports) != 2 || got.Ports[0].Count != 1 || got.Ports[1].Count != maxAddresses+1 || got.Ports[1].MACs != nil {
		t.Errorf("got %+v, %v", got, err)
	}
}

// BenchmarkRead reads 256 switches with 48 ports concurrently, and reports the CPU time of the process. The time includes the
// simulated switches.
func BenchmarkRead(b *testing.B) {
	var all []Switch
	for i := range 256 {
		s := simulated(i)
		all = append(all, Switch{snmpsim.Start(b, loopback, s).Addr, settings(s)})
	}
	cpu := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	before := cpu()
	for b.Loop() {
		var wg sync.WaitGroup
		for _, s := range all {
			wg.Go(func() {
				if _, err := Read(b.Context(), s); err != nil {
					b.Error(err)
				}
			})
		}
		wg.Wait()
	}
	b.ReportMetric(float64(cpu()-before)/float64(time.Millisecond)/float64(b.N)/float64(len(all)), "cpu-ms/switch")
}
