package system

import (
	"io/fs"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// timeClient is a program that sets the clock by NTP.
type timeClient struct {
	program string
	files   []string // with lines "server ADDRESS"; nil: systemd-timesyncd
	dropIns []string // patterns of files that the first one includes
	units   []string // the first existing unit starts the program
}

var timeClients = []timeClient{
	{
		program: "usr/sbin/chronyd", files: []string{"etc/chrony/chrony.conf", "etc/chrony.conf"},
		dropIns: []string{"etc/chrony/conf.d/*.conf", "etc/chrony.d/*.conf"}, units: []string{"chrony.service", "chronyd.service"},
	},
	{program: "usr/sbin/ntpd", files: []string{"etc/ntpsec/ntp.conf", "etc/ntp.conf"}, units: []string{"ntpsec.service", "ntp.service", "ntpd.service"}},
	{program: "usr/lib/systemd/systemd-timesyncd", units: []string{"systemd-timesyncd.service"}},
	{program: "lib/systemd/systemd-timesyncd", units: []string{"systemd-timesyncd.service"}},
}

const timesyncdFile = "etc/systemd/timesyncd.conf.d/90-luna.conf"

// setTimeServers gives the time servers of the plan to each NTP client in the tree, and enables the first client if the
// image has enabled none. A node has a static address, so it cannot get the servers by DHCP.
func setTimeServers(t tree.Tree, p plan.Plan) (problems []problem.Problem, err error) {
	var units []string
	enabled := false
	for _, c := range timeClients {
		if !t.Has(c.program) {
			continue
		}
		if err := c.configure(t, p); err != nil {
			return nil, err
		}
		enabled = enabled || slices.ContainsFunc(c.units, t.Enabled)
		for _, unit := range c.units {
			if t.Has("usr/lib/systemd/system/"+unit, "lib/systemd/system/"+unit) && !t.Masked(unit) {
				units = append(units, unit)
			}
		}
	}
	switch {
	case len(p.TimeServers) == 0 || enabled:
		return nil, nil
	case units == nil:
		text := "the ntp_servers of the network have no effect: install chrony or systemd-timesyncd in osimage '" + p.OSImage + "', and do not mask its unit"
		return []problem.Problem{problem.New(problem.TimeServers, "", text)}, nil
	}
	return nil, t.Enable(units[0])
}

// Marks in the file of a client. They let an installation undo the changes in a tree that was grabbed from a node.
const (
	replacedMark = released.ServerReplaced
	addedMark    = released.ServerAdded
)

var (
	// Ubuntu has its pools in a sourcedir. They use NTS, and chrony trusts no plain server while they are unreachable.
	sourceRE = regexp.MustCompile(`(?m)^[ \t]*(server|pool|sourcedir)[ \t]`)
	markRE   = regexp.MustCompile(`(?m)^(` + replacedMark + `|` + addedMark + `.*\n)`)
)

// configure replaces the servers of the client. Without servers in the plan, the client has those of the image.
func (c timeClient) configure(t tree.Tree, p plan.Plan) error {
	if c.files == nil {
		if len(p.TimeServers) == 0 {
			return t.RemoveOthers(timesyncdFile, nil)
		}
		text := header(p) + "[Time]\nNTP=\n" // the empty value clears the list
		for _, a := range p.TimeServers {
			text += "NTP=" + a.String() + "\n"
		}
		return t.Write(timesyncdFile, text, 0o644)
	}
	at := slices.IndexFunc(c.files, func(name string) bool { return t.Has(name) })
	if at < 0 { // the package has no configuration file: use the path of RHEL
		at = len(c.files) - 1
	}
	for _, pattern := range c.dropIns {
		names, _ := fs.Glob(t.Root.FS(), pattern) // the patterns are valid
		for _, name := range names {
			if err := replaceSources(t, name, len(p.TimeServers) > 0, nil); err != nil {
				return err
			}
		}
	}
	return replaceSources(t, c.files[at], len(p.TimeServers) > 0, p.TimeServers)
}

// replaceSources restores the sources that a file has in the image. With disable, it then turns them into comments. It adds the servers.
func replaceSources(t tree.Tree, name string, disable bool, servers []netip.Addr) error {
	old, _ := t.Root.ReadFile(name) // empty without the file
	text := markRE.ReplaceAllString(string(old), "")
	if disable {
		text = sourceRE.ReplaceAllString(text, replacedMark+"$0")
	}
	for _, a := range servers {
		text = strings.TrimSuffix(text, "\n") + "\n" + addedMark + "server " + a.String() + " iburst\n"
	}
	if text == string(old) {
		return nil
	}
	return t.Replace(name, text)
}
