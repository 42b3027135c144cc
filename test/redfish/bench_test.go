package redfish

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab/redfishsim"
)

// BenchmarkPowerState asks 1,000 BMCs for the power state, first without any earlier contact. All BMCs drop the packets of IPMI. Each
// 50th BMC is silent, also the last one: ten drop all packets, and ten accept connections but never answer. sushy and redfishtool
// ask a sample of the BMCs that answer.
func BenchmarkPowerState(b *testing.B) {
	const (
		nodes, silent, limit = 1000, 20, 10 * time.Second
		sushySample          = 50
		toolSample           = 10
	)
	r := newRack(b, "rfbench", 3, fmt.Sprintf("node[0001-%04d]", nodes))
	r.ok(0, "luna bmcsetup change base --password "+password)
	var (
		sims      []*redfishsim.Sim
		connected []int
		answering []string
	)
	for i := range nodes {
		switch (i + 1) % (2 * nodes / silent) {
		case 0:
			continue
		case nodes / silent:
			r.listen(i)
		default:
			sims = append(sims, redfishsim.Serve(b, r.listen(i), redfishsim.Config{User: user, Password: password, Serial: strconv.Itoa(i)}))
			answering = append(answering, r.logins[i].Address)
		}
		connected = append(connected, i)
	}
	r.connect(connected...)

	// measure runs a command, which must print the text for each BMC.
	measure := func(name string, cmd *exec.Cmd, text string, bmcs int) (time.Duration, string) {
		heads, own, start := r.headCPU(), ownCPU(b), time.Now()
		out, _ := cmd.CombinedOutput() // lpower fails for the silent BMCs
		took, clients := time.Since(start), r.headCPU()-heads+cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime()
		if n := strings.Count(string(out), text); n != bmcs {
			b.Fatalf("%s prints %q %d times, want %d:\n%.3000s", name, text, n, bmcs, strings.ReplaceAll(string(out), ": off\n", " "))
		}
		b.Logf("%-22s %4d BMCs  %5.2f s  CPU of client and heads %5.2f s (%6.2f ms for a BMC), of the simulator %5.2f s",
			name, bmcs, took.Seconds(), clients.Seconds(), clients.Seconds()*1000/float64(bmcs), (ownCPU(b) - own).Seconds())
		return took, string(out)
	}
	for _, contact := range []string{"first", "second"} {
		took, out := measure("lpower, "+contact+" contact", r.command(0, "lpower %compute status"), ": off\n", nodes-silent)
		b.ReportMetric(took.Seconds(), contact+"-s")
		if n := strings.Count(out, "the BMC does not answer"); n != silent || took > limit {
			b.Errorf("%s contact: %d silent BMCs after %s, want %d within %s", contact, n, took, silent, limit)
		}
	}
	h := r.Heads[0]
	args := append([]string{"/usr/bin/python3", "testdata/sushy_client.py", "status", user, password}, answering[:sushySample]...)
	measure("sushy, threads", client(h.Command(b.Context(), args...)), "Off\n", sushySample)
	tool := client(h.Command(b.Context(), "xargs", "-P", "0", "-I", "{}", "redfishtool", "-r", "{}", "-u", user, "-p", password, "-S", "Always", "-A", "Session", "Systems", "-1", "get"))
	tool.Stdin = strings.NewReader(strings.Join(answering[:toolSample], "\n"))
	measure("redfishtool, parallel", tool, `"PowerState": "Off"`, toolSample)
	measure("luna node bmc", r.command(0, "luna node bmc %compute"), "Simulator", nodes-silent)
	for _, s := range sims {
		if n := s.State().Sessions; n > 0 {
			b.Errorf("%s has %d open sessions", s.Addr(), n)
		}
	}
	measure("luna node show", r.command(0, "luna node show %compute"), "serial number", nodes-silent)
}

// headCPU returns the CPU time of all heads.
func (r *rack) headCPU() (sum time.Duration) {
	const tick = 10 * time.Millisecond
	for _, h := range r.Heads {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", h.Agent.Pid()))
		must(r.tb, err)
		for _, field := range strings.Fields(string(stat))[13:15] { // utime and stime
			ticks, err := strconv.Atoi(field)
			must(r.tb, err)
			sum += time.Duration(ticks) * tick
		}
	}
	return sum
}

func ownCPU(b *testing.B) time.Duration {
	var u syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
