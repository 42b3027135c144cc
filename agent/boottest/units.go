package boottest

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/shellword"
)

// Regular expressions for units and their messages.
const (
	// isBroken matches the faults that only a program can see in its own settings, modules or scripts. Such a message withdraws the
	// excuse of a unit. All faults that a fact can show are in faults.go.
	isBroken = `(?i)syntax error|pars(e|ing) error|unrecognized key|bad configuration|unknown directive|incorrect mount option|` +
		`error while loading shared|in @INC|ModuleNotFoundError|Key was rejected|Exec format error|Failed to find module|Module \S+ not found`
	// lacksSite matches the errors of a program that misses a server or a device.
	lacksSite = `(?i)no route to host|(network|host) is unreachable|connection refused|(connection|request) timed out|name or service not known|failure in name resolution|` +
		`(could not|couldn't|cannot|can't|unable to|failed to) (resolve|connect|contact|reach)|no such device|no devices? (were )?found|cannot find device|` +
		`/(dev|sys)/\S+ (no such file|does not exist|directory nonexistent)|communicate with the NVIDIA driver|/(CPUAFFINITY|NUMA_POLICY)`
	// forSite matches the usual services for the servers and the hardware of a cluster, whose errors have no common text.
	forSite = `^(slurm|pbs|lsf|sssd|nslcd|ypbind|winbind|rpc-|nfs|autofs|lnet|lustre|beegfs|gpfs|mmautoload|ceph|iscsi|chrony-wait|ntp|systemd-time-wait|` +
		`nvidia|nv_|dcgm|amdgpu|rocm|openibd|opensm|ibacm|rdma|mlnx|mst\.|opa|(open)?ipmi|smart(d|mon)|mcelog|rasdaemon|edac|lm.sensors|cpupower|kdump|watchdog)`
	// ofSystemd matches the lines that systemd writes for each unit.
	ofSystemd = `^(Start(ing|ed)|Stopp(ing|ed)|Mounting|Failed to (start|mount)) |: (Failed with result|Scheduled restart|Start request repeated|Consumed )`

	brokenCycle = `deleted to break ordering cycle`
	// ignored matches the faults after which systemd continues without a failed unit.
	ignored = `Timed out waiting for device|/etc/systemd/\S+ Unknown (key|lvalue)`
)

var unitFailure = regexp.MustCompile(`systemd\[1\]: (\S+): Failed with result`)

// unitChecks returns a check for each unit with a problem.
func unitChecks(f facts, console, allowed []string) (checks []api.TestCheck) {
	state := f.text("state")
	if state == "" {
		return []api.TestCheck{notChecked("units", "systemd does not answer")}
	}
	started := state == "running" || state == "degraded"
	for _, name := range slices.Compact(slices.Sorted(slices.Values(f["units"]))) {
		u := f.unit(name)
		u.journal = append(aboutUnit(console, name), u.journal...)
		if problem := u.problem(started); problem != "" {
			checks = append(checks, u.judge(problem, allowed))
		}
	}
	if !started && checks == nil {
		checks = append(checks, failed("units", "the start has not ended: the state of systemd is "+state))
	}
	checks = append(checks, absentUnits(f, allowed, checks)...)
	for _, name := range failedUnits(console) {
		name = "unit " + name
		if !slices.ContainsFunc(checks, func(c api.TestCheck) bool { return c.Name == name }) {
			checks = append(checks, warning(name, "has failed for a time: see the console log"))
		}
	}
	for _, line := range matching(console, brokenCycle) {
		checks = append(checks, failed("units", line))
	}
	for _, line := range f["missing modules"] {
		checks = append(checks, warning("units", line+", which the kernel does not have"))
	}
	for _, line := range matching(console, ignored) {
		checks = append(checks, warning("units", line))
	}
	if checks == nil {
		return []api.TestCheck{ok("units", "no unit has failed")}
	}
	return checks
}

// failedUnits returns the units that have failed at any time.
func failedUnits(console []string) (names []string) {
	for _, line := range console {
		if m := unitFailure.FindStringSubmatch(line); m != nil && !slices.Contains(names, m[1]) {
			names = append(names, m[1])
		}
	}
	return names
}

// aboutUnit returns the errors in the file of a unit, and before the start of its program. The journal of the unit can lack both.
func aboutUnit(console []string, name string) (lines []string) {
	about := regexp.MustCompile(`\S*/` + regexp.QuoteMeta(name) + `\S*:\d+: .*| ` + regexp.QuoteMeta(name) + `: (Failed (at step|to)|.*Refusing).*`)
	for _, line := range matching(console, about.String()) {
		lines = append(lines, strings.TrimSpace(about.FindString(line)))
	}
	return lines
}

// absentUnits returns the checks for the units that have no check yet, because they wait for a dependency, a timer or an access.
func absentUnits(f facts, allowed []string, done []api.TestCheck) (checks []api.TestCheck) {
	names := slices.Concat(f["blocked"], f["later"])
	for _, m := range f.wantedMounts() {
		names = append(names, m.unit)
	}
	var blocked []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		switch obstacles := f.obstacles(name); {
		case slices.ContainsFunc(done, func(c api.TestCheck) bool { return c.Name == "unit "+name }):
		case obstacles != nil && !isAllowed(name, allowed):
			c := failed("unit "+name, "cannot start: "+obstacles[0])
			c.Remedies = allowRemedy(name)
			checks = append(checks, c)
		case obstacles != nil:
			checks = append(checks, warning("unit "+name, "cannot start, as allowed: "+obstacles[0]))
		case slices.Contains(f["blocked"], name):
			blocked = append(blocked, name)
		}
	}
	if blocked != nil {
		checks = append(checks, warning("units", "not started, because they need a unit with a problem: "+strings.Join(blocked, ", ")))
	}
	for _, name := range f["dangling"] {
		checks = append(checks, warning("unit "+name, "is enabled, but not installed"))
	}
	return checks
}

func isAllowed(name string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		whole, _ := path.Match(pattern, name) // the head has checked the pattern
		short, _ := path.Match(pattern+".service", name)
		return whole || short || pattern == name
	})
}

type unit struct {
	name       string
	properties map[string]string
	journal    []string
	faults     []string // that the unit has on each machine
	hasFailed  bool     // at any time
}

func (f facts) unit(name string) unit {
	u := unit{name: name, properties: map[string]string{}, journal: f["journal "+name], faults: f.obstacles(name)}
	for _, line := range f["unit "+name] {
		key, value, _ := strings.Cut(line, "=")
		u.properties[key] = value
	}
	for _, e := range exitsOf(u.properties, f["exits "+name]) {
		u.hasFailed = u.hasFailed || e.status != "0"
		if fault := fatalExits[e]; fault != "" {
			u.faults = append(u.faults, fault+programOf(u.properties))
		}
	}
	if u.properties["Result"] == "resources" {
		u.faults = append(u.faults, "systemd cannot prepare the start, as without a file of EnvironmentFile=")
	}
	u.hasFailed = u.hasFailed || strings.Contains(f.text("exits "+name), "UNIT_RESULT=")
	return u
}

// problem returns "" for a unit that a timer or a login has just started.
func (u unit) problem(started bool) string {
	restarts, _ := strconv.Atoi(u.properties["NRestarts"]) // only services have the property
	p := u.properties
	isBrokenItself := u.faults != nil || matching(u.journal, isBroken) != nil
	awaitsRestart := strings.HasPrefix(p["SubState"], "auto-restart") && p["Result"] != "success"
	failsOften := restarts > 1 && u.hasFailed
	willFailAgain := restarts == 1 && isBrokenItself
	switch {
	case p["LoadState"] == "bad-setting" || p["LoadState"] == "error":
		return "has a wrong unit file"
	case p["ActiveState"] == "failed":
		return "has failed"
	case awaitsRestart, failsOften, willFailAgain:
		return "fails and restarts"
	case !started && p["ActiveState"] == "activating":
		return "does not finish its start"
	}
	return ""
}

func (u unit) judge(problem string, allowed []string) api.TestCheck {
	own := slices.DeleteFunc(slices.Clone(u.journal), regexp.MustCompile(ofSystemd).MatchString)
	c := warning("unit "+u.name, problem)
	c.Output = lastLines(matching(own, ""))
	broken := slices.Concat(u.faults, matching(own, isBroken))
	switch {
	case isAllowed(u.name, allowed):
		c.Detail += ", as allowed"
	case len(broken) == 0 && u.properties["LoadState"] == "loaded" && u.mayNeedSite(own):
		c.Detail += ", and may need the servers or the hardware of the site"
	default:
		c.Result = api.TestFailed
		c.Detail += ": " + cmp.Or(slices.Concat(broken, c.Output, []string{"the journal has no reason"})...)
		c.Remedies = allowRemedy(u.name)
	}
	return c
}

func allowRemedy(name string) []api.Remedy {
	return []api.Remedy{{Command: "--allow-failed " + shellword.Quote(name), Effect: "if the unit works only on real nodes"}}
}

// mayNeedSite guesses why a unit without a known fault has failed, because no fact shows what a program has looked for.
// Many local services start after the network, too. So this order counts only for a
// mount, for a unit that waits, and for a program without messages.
func (u unit) mayNeedSite(messages []string) bool {
	if regexp.MustCompile(forSite).MatchString(u.name) || matching(messages, lacksSite) != nil {
		return true
	}
	isSilent := !slices.ContainsFunc(messages, func(line string) bool { return !strings.HasPrefix(line, u.name+": ") })
	waits := strings.HasPrefix(u.properties["SubState"], "start") || u.properties["Result"] == "timeout"
	afterNetwork := slices.Contains(strings.Fields(u.properties["After"]), "network-online.target")
	return afterNetwork && (isSilent || waits || strings.HasSuffix(u.name, ".mount"))
}
