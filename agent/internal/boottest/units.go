package boottest

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/api"
)

var (
	// isBroken matches the errors that a unit has on each machine.
	isBroken = regexp.MustCompile(`(?i)status=(126|127|200|203|216|217)/|Failed at step (EXEC|USER|GROUP|CHDIR)|error while loading shared|syntax error|pars(e|ing) error|unrecognized key|bad configuration|` +
		`unknown (directive|filesystem type)|mount\.<type> helper|Key was rejected|Exec format error|Failed to find module|Module \S+ not found|` +
		`/SEGV|in @INC|ModuleNotFoundError|Failed to load environment|incorrect mount option|not in 'host:dir' format`)
	// lacksSite matches the errors of a program that misses a server or a device.
	lacksSite = regexp.MustCompile(`(?i)no route to host|(network|host) is unreachable|connection refused|(connection|request) timed out|name or service not known|failure in name resolution|` +
		`(could not|couldn't|cannot|can't|unable to|failed to) (resolve|connect|contact|reach)|no such device|no devices? (were )?found|cannot find device|` +
		`/(dev|sys)/\S+ (no such file|does not exist|directory nonexistent)|communicate with the NVIDIA driver|/(CPUAFFINITY|NUMA_POLICY)`)
	// forSite matches the usual services for the servers and the hardware of a cluster, whose errors have no common text.
	forSite = regexp.MustCompile(`^(slurm|pbs|lsf|sssd|nslcd|ypbind|winbind|rpc-|nfs|autofs|lnet|lustre|beegfs|gpfs|mmautoload|ceph|iscsi|chrony-wait|ntp|systemd-time-wait|` +
		`nvidia|nv_|dcgm|amdgpu|rocm|openibd|opensm|ibacm|rdma|mlnx|mst\.|opa|(open)?ipmi|smart(d|mon)|mcelog|rasdaemon|edac|lm.sensors|cpupower|kdump|watchdog)`)
	// ofSystemd matches the lines that systemd writes for each unit.
	ofSystemd = regexp.MustCompile(`^(Start(ing|ed)|Stopp(ing|ed)|Mounting|Failed to (start|mount)) |: (Failed with result|Scheduled restart|Start request repeated|Consumed )`)

	brokenCycle = regexp.MustCompile(`deleted to break ordering cycle`)
	// ignored matches the faults after which systemd continues without a failed unit.
	ignored     = regexp.MustCompile(`Timed out waiting for device|modules-load\S* Failed to find module|/etc/systemd/\S+ Unknown (key|lvalue)`)
	unitFailure = regexp.MustCompile(`systemd\[1\]: (\S+): Failed with result`)
)

// unitChecks returns a check for each unit with a problem.
func unitChecks(f facts, console, allowed []string) (checks []api.TestCheck) {
	state := f.text("state")
	if state == "" {
		return []api.TestCheck{notChecked("units", "systemd does not answer")}
	}
	started := state == "running" || state == "degraded"
	for _, name := range slices.Compact(slices.Sorted(slices.Values(f["units"]))) {
		u := unit{name, map[string]string{}, append(aboutUnit(console, name), f["journal "+name]...)}
		for _, line := range f["unit "+name] {
			key, value, _ := strings.Cut(line, "=")
			u.properties[key] = value
		}
		if problem := u.problem(started); problem != "" {
			checks = append(checks, u.judge(problem, allowed))
		}
	}
	if !started && checks == nil {
		checks = append(checks, failed("units", "the start has not ended: the state of systemd is "+state))
	}
	checks = append(checks, absentUnits(f, allowed)...)
	for _, name := range failedUnits(console) {
		name = "unit " + name
		if !slices.ContainsFunc(checks, func(c api.TestCheck) bool { return c.Name == name }) {
			checks = append(checks, warning(name, "has failed for a time: see the console log"))
		}
	}
	for _, line := range matching(console, brokenCycle) {
		checks = append(checks, failed("units", line))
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
	for _, line := range matching(console, about) {
		lines = append(lines, strings.TrimSpace(about.FindString(line)))
	}
	return lines
}

// absentUnits returns the checks for the units that have never started.
func absentUnits(f facts, allowed []string) (checks []api.TestCheck) {
	var blocked []string
	for _, line := range f["blocked"] {
		name, program, isMissing := strings.Cut(line, " ")
		if isMissing && !isAllowed(name, allowed) {
			checks = append(checks, failed("unit "+name, "cannot start: "+program+" is missing"))
		} else {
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
}

// problem returns "" for a unit that a timer or a login has just started.
func (u unit) problem(started bool) string {
	restarts, _ := strconv.Atoi(u.properties["NRestarts"]) // only services have the property
	switch p := u.properties; {
	case p["LoadState"] == "bad-setting" || p["LoadState"] == "error":
		return "has a wrong unit file"
	case p["ActiveState"] == "failed":
		return "has failed"
	case strings.HasPrefix(p["SubState"], "auto-restart") && p["Result"] != "success":
		return "fails and restarts"
	case restarts > 1 && strings.Contains(strings.Join(u.journal, "\n"), "Failed with result"), restarts == 1 && matching(u.journal, isBroken) != nil:
		return "fails and restarts"
	case !started && p["ActiveState"] == "activating":
		return "does not finish its start"
	}
	return ""
}

func (u unit) judge(problem string, allowed []string) api.TestCheck {
	own := slices.DeleteFunc(slices.Clone(u.journal), ofSystemd.MatchString)
	c := warning("unit "+u.name, problem)
	c.Output = lastLines(matching(own, regexp.MustCompile("")))
	broken := matching(own, isBroken)
	switch {
	case isAllowed(u.name, allowed):
		c.Detail += ", as allowed"
	case broken == nil && u.properties["LoadState"] == "loaded" && u.mayNeedSite(own):
		c.Detail += ", and may need the servers or the hardware of the site"
	default:
		c.Result = api.TestFailed
		c.Detail += ": " + cmp.Or(slices.Concat(broken, c.Output, []string{"the journal has no reason"})...)
		c.Remedies = []api.Remedy{{Command: "--allow-failed " + quote(u.name), Effect: "if the unit works only on real nodes"}}
	}
	return c
}

// mayNeedSite decides by the messages of a unit. Many local services start after the network, too. So this order counts only for a
// mount, for a unit that waits, and for a program without messages.
func (u unit) mayNeedSite(messages []string) bool {
	if forSite.MatchString(u.name) || matching(messages, lacksSite) != nil {
		return true
	}
	isSilent := !slices.ContainsFunc(messages, func(line string) bool { return !strings.HasPrefix(line, u.name+": ") })
	waits := strings.HasPrefix(u.properties["SubState"], "start") || u.properties["Result"] == "timeout"
	afterNetwork := slices.Contains(strings.Fields(u.properties["After"]), "network-online.target")
	return afterNetwork && (isSilent || waits || strings.HasSuffix(u.name, ".mount"))
}
