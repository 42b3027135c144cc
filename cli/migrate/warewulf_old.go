package migrate

import (
	"strings"

	"go.yaml.in/yaml/v3"
)

// release tells which rules of Warewulf apply to a file.
type release struct {
	isOld    bool // before 4.6
	before45 bool // the file began in 4.3 or 4.4. An upgrade to 4.5 does not change the number in the file
}

func (w *warewulf) readRelease(top *yaml.Node) {
	w.pairs(top, "the file", func(key, v *yaml.Node) {
		if key.Value == "WW_INTERNAL" {
			w.release = release{isOld: true, before45: v.Value < "45"}
		}
	})
}

// oldUnsetWords also remove a value before 4.6.
var oldUnsetWords = []string{"DELETE", "undef", "--", "nil"}

// hasOldKey reports whether an entry has a key such as "kernel args". Before 4.6, such a key has priority over the new key.
func hasOldKey(e entry) bool {
	if len(e.values) == 0 {
		return false
	}
	key := e.values[0].key
	return oldKeys[key] != "" || strings.HasPrefix(key, "ipmi ")
}

func (w *warewulf) dropNestedProfiles(profile string) {
	if !w.isOld {
		return
	}
	for _, v := range w.profiles[profile]["profiles"].values {
		w.drop(profile, v, "before 4.6, the profiles of a profile have no effect on nodes")
	}
	delete(w.profiles[profile], "profiles")
}

// listOldDefaults lists what a node gets from Warewulf without a value in the file.
func (w *warewulf) listOldDefaults(n *node, f nodeFields) {
	has := func(section, key string) bool { return f.fields[section+sep+key].values != nil }
	if w.isOld && !has("kernel", "args") {
		w.drop(n.name, value{key: "the kernel options", line: n.line}, "the file has none, and the node lacks those of defaults.conf, "+
			"usually quiet crashkernel=no vga=791 net.naming-scheme=v238. Its cards can get other names: set the kernopts of the osimage")
	}
	if w.before45 && has("ipmi", "ipaddr") && !has("ipmi", "write") {
		w.drop(n.name, value{key: "ipmi.write", line: n.line}, "without this value, Warewulf 4.4 configures the BMC, but Luna needs setupbmc=yes")
	}
}

// starts reports whether the node starts a network device.
func (w *warewulf) starts(f nodeFields) bool {
	onboot := f.take("onboot")
	if onboot.isYes(true) {
		return true
	}
	if w.before45 {
		w.drop(f.node, onboot, "Warewulf 4.4 ignores this value and starts the device, but the node does not get it: remove the value if the node needs the device")
	}
	return false
}

// nameBootCard gives a boot card without a device the default name of 4.4, by which a VLAN can refer to it.
func (w *warewulf) nameBootCard(n *node, boot *netdev) {
	if w.before45 && boot.device.text == "" && boot.master.text == "" && indexOf(n.links, "eth0") < 0 {
		boot.name = "eth0"
	}
}
