package boottest

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
)

var (
	// isBroken matches the errors that a unit has on each machine.
	isBroken = regexp.MustCompile(`(?i)status=(126|127|200|203|216|217)/|Failed at step|error while loading shared|syntax error|pars(e|ing) error|unrecognized key|bad configuration|` +
		`unknown (directive|filesystem type)|mount\.<type> helper|Key was rejected|Exec format error|Failed to find module|Module \S+ not found`)
	// lacksSite matches the errors of a program that misses a server or a device.
	lacksSite = regexp.MustCompile(`(?i)no route to host|(network|host) is unreachable|connection (refused|timed out)|name or service not known|failure in name resolution|` +
		`(could not|couldn't|cannot|can't|unable to|failed to) (resolve|connect|contact|reach)|no such device|no devices? (were )?found|cannot find device|` +
		`/(dev|sys)/\S+ (no such file|does not exist)`)
	// forSite matches the usual services for the servers and the hardware of a cluster, whose errors have no common text.
	forSite = regexp.MustCompile(`^(slurm|pbs|lsf|sssd|nslcd|ypbind|winbind|rpc-|nfs|autofs|lnet|lustre|beegfs|gpfs|mmautoload|ceph|iscsi|chrony-wait|ntp|systemd-time-wait|` +
		`nvidia|nv_|dcgm|amdgpu|rocm|openibd|opensm|ibacm|rdma|mlnx|mst\.|opa|(open)?ipmi|smart(d|mon)|mcelog|rasdaemon|edac|lm.sensors|cpupower|kdump|watchdog)`)
	// ofSystemd matches the lines that systemd writes for each unit.
	ofSystemd = regexp.MustCompile(`^(Start(ing|ed)|Stopp(ing|ed)|Mounting|Failed to (start|mount)) |: (Failed with result|Scheduled restart|Start request repeated|Consumed )`)

	brokenCycle   = regexp.MustCompile(`deleted to break ordering cycle`)
	missingDevice = regexp.MustCompile(`Timed out waiting for device`)
)

// unitChecks returns a check for each unit with a problem.
func unitChecks(f facts, console, allowed []string) (checks []api.TestCheck) {
	state := f.text("state")
	if state == "" {
		return []api.TestCheck{warning("units", "not checked, because systemd does not answer")}
	}
	started := state == "running" || state == "degraded"
	for _, name := range f["units"] {
		u := unit{name, map[string]string{}, f["journal "+name]}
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
	for _, line := range matching(console, brokenCycle) {
		checks = append(checks, failed("units", line))
	}
	for _, line := range matching(console, missingDevice) {
		checks = append(checks, warning("units", line))
	}
	if checks == nil {
		return []api.TestCheck{ok("units", "no unit has failed")}
	}
	return checks
}

type unit struct {
	name       string
	properties map[string]string
	journal    []string
}

// problem returns "" for a unit that a timer or a login has just started.
func (u unit) problem(started bool) string {
	switch p := u.properties; {
	case p["LoadState"] == "bad-setting" || p["LoadState"] == "error":
		return "has a wrong unit file"
	case p["ActiveState"] == "failed":
		return "has failed"
	case strings.HasPrefix(p["SubState"], "auto-restart") && p["Result"] != "success":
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
	isAllowed := slices.ContainsFunc(allowed, func(pattern string) bool {
		whole, _ := path.Match(pattern, u.name) // the head has checked the pattern
		short, _ := path.Match(pattern+".service", u.name)
		return whole || short || pattern == u.name
	})
	broken := matching(own, isBroken)
	waitsForServers := slices.Contains(strings.Fields(u.properties["After"]), "network-online.target")
	needsSite := forSite.MatchString(u.name) || matching(own, lacksSite) != nil || waitsForServers
	switch {
	case isAllowed:
		c.Detail += ", as allowed"
	case needsSite && broken == nil && u.properties["LoadState"] == "loaded":
		c.Detail += ", and may need the servers or the hardware of the site"
	default:
		c.Result = api.TestFailed
		c.Detail += ": " + cmp.Or(slices.Concat(broken, c.Output, []string{"the journal has no reason"})...)
	}
	return c
}
