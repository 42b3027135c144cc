package migrate

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// This file reads what the overlays of Warewulf give to a node: mounts, time servers and the time zone.

const (
	// oldServer is the name of its server in the overlay hosts.
	oldServer = "warewulf"
	addConf   = "copy warewulf.conf into the directory of this file, and import it again"
)

// readServer reads the address of the old server from warewulf.conf, and before 4.6 also the mounts.
func (w *warewulf) readServer(text []byte) {
	var conf struct {
		Ipaddr string
		NFS    struct {
			Enabled *bool
			Exports []struct {
				Path    string
				Options string `yaml:"mount options"`
				Mount   *bool
			} `yaml:"export paths"`
		}
	}
	err := yaml.Unmarshal(text, &conf)
	ip, _, _ := strings.Cut(conf.Ipaddr, "/")
	server, _ := netip.ParseAddr(ip)
	if err != nil || !server.IsValid() {
		report, reason := w.drop, "Luna does not know the address of the old server, so a new node can get it: "
		if w.isOld {
			report, reason = w.alert, "the nodes lack the NFS mounts of the old server, and a new node can get its address: "
		}
		report("missing or without ipaddr", value{key: "warewulf.conf", line: 1}, reason+addConf)
		return
	}
	w.hosts[oldServer] = server
	w.mention(value{text: ip, line: 1})
	isOn := func(setting *bool) bool { return setting == nil || *setting }
	if !w.isOld || !isOn(conf.NFS.Enabled) {
		return
	}
	for _, e := range conf.NFS.Exports {
		if isOn(e.Mount) && e.Path != "" {
			w.exports = append(w.exports, value{text: mount{Spec: oldServer + ":" + e.Path, File: e.Path, Mntops: e.Options}.String(), line: 1})
		}
	}
}

// mount is an element of the resource fstab.
type mount struct {
	Spec, File, Vfstype, Mntops, Freq, Passno string
}

// String returns the line that the overlay fstab writes.
func (m mount) String() string {
	fields := []string{m.Spec, m.File, cmp.Or(m.Vfstype, "nfs"), cmp.Or(m.Mntops, "defaults"), cmp.Or(m.Freq, "0"), cmp.Or(m.Passno, "0")}
	for i, field := range fields {
		fields[i] = strings.Join(strings.Fields(field), `\040`)
	}
	return strings.Join(fields, " ") + "\n"
}

// fstabLine returns the line for an element of the resource fstab, or "" for an incomplete one.
func fstabLine(element *yaml.Node) string {
	var m mount
	if element.Decode(&m) != nil || strings.TrimSpace(m.Spec) == "" || strings.TrimSpace(m.File) == "" {
		return ""
	}
	return m.String()
}

// overlays converts the values of the standard overlays, and names the overlays that the node lacks.
func (w *warewulf) overlays(n *node, f nodeFields) {
	n.mounts = slices.Concat(w.exports, f.list("resources", "fstab"))
	isWithoutFstab := hasText(f.fields["system overlay"].values, "~fstab")
	if isWithoutFstab {
		n.mounts = nil
	}
	n.timeZone = n.vars["localtime"]
	for _, tag := range []string{"ntpserver", "ntp_server", "ntp_servers"} { // the first is that of OpenHPC
		n.timeServers = append(n.timeServers, n.vars[tag].words(", ")...)
	}
	for _, key := range []string{"system overlay", "runtime overlay"} {
		for _, v := range withoutNegated(f.list(key)) {
			overlay := v.named("overlay " + v.text)
			switch {
			case v.text == "chrony" && n.timeServers == nil:
				n.timeServers = []value{overlay.withText(oldServer)}
			case v.text == "localtime" && n.timeZone.text == "":
				w.drop(n.name, overlay, "the node gets the time zone of its image, not that of the old server: add the tag localtime, and import the file again")
			case slices.Contains(needlessOverlays, v.text):
				w.drop(n.name, v.named("standard overlays"), noNeed)
			case overlayReasons[v.text] != "":
				w.drop(n.name, overlay, overlayReasons[v.text])
			default:
				w.alert(n.name, overlay, "this overlay is your own, and the node lacks its files: see docs/reference/warewulf-overlays.md")
			}
		}
	}
}
