package migrate

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// The keys of Warewulf 4.4 to 4.7, and the attributes of xCAT that have a counterpart. Each has two values.
const (
	nodeKeys = `comment=a,b;cluster name=a,b;container name=a,b;image name=a:1,a-1;ipxe template=a,b;kernel args=a,b;kernel>args=a,b;kernel>version=1,2;` +
		`kernel>override=1,2;init=a,b;root=a,b;asset key=a,b;discoverable=true,false;primary network=a,b;tags>a=1,2;keys>a=1,2;tagsdel=a,b;profiles=a,b;` +
		`runtime overlay=a,b;system overlay=a,b;resources>a>b=1,2;new>a>b=1,2;tags>a>b=1,2;ipmi>username=a,b;ipmi>password=a,b;ipmi>write=true,false;ipmi>write=a,b;` +
		`ipmi>ipaddr=10.21.0.77,10.21.0.78;ipmi>netmask=255.255.0.0,255.255.128.0;ipmi>gateway=10.21.0.7,10.21.0.8;ipmi>port=1,2;ipmi>interface=a,b;` +
		`ipmi>escapechar=a,b;ipmi>template=a,b;ipmi>tags>vlan=1,2;disks>/dev/sdb>wipe_table=true,false;filesystems>/dev/sdb1>path=/a,/b`
	deviceKeys = `type=bond,bridge;type=a-slave,b-slave;onboot=true,false;onboot=a,b;device=a,b;hwaddr=02:00:00:00:09:01,02:00:00:00:09:02;mtu=2000,3000;` +
		`ipaddr=10.20.1.77,10.20.1.78;ipcidr=10.9.0.1/24,10.9.0.2/24;netmask=255.255.0.0,255.255.128.0;prefix=17,18;gateway=10.20.0.7,10.20.0.8;` +
		`ipaddr6=fd09::1,fd09::2;ip6addr=fd09::1,fd09::2;prefixlen6=65,66;gateway6=fe80::1,fe80::2;primary=a,b;default=a,b;tagsdel=a,b;tags>master=a,b;` +
		`tags>type=bond,bridge;tags>mode=1,2;tags>miimon=1,2;tags>updelay=1,2;tags>xmit_hash_policy=1,2;tags>vlan_id=1,2;tags>parent_device=a,b;` +
		`tags>DNS1=10.0.0.1,10.0.0.2;tags>DNS9=10.0.0.1,10.0.0.2;tags>DNSSEARCH=a,b;tags>route1=a,b;tags>ipv6_method=a,b;new=a,b`
	partitionKeys  = `number=3,4;size_mib=900,901;start_mib=1,2;type_guid=a,b;guid=a,b;wipe_partition_entry=true,false;should_exist=true,false;resize=true,false`
	fileSystemKeys = `format=ext4,xfs;path=/a,/b;wipe_filesystem=true,false;label=a,b;uuid=a,b;options=a,b;mount_options=a,b`
	xcatKeys       = `new=a,b;groups=a,b;members=a,b;grouptype=a,b;wherevals=a,b;provmethod=a,b;provmethod=install,netboot;os=a,b;arch=a,b;profile=a,b;addkcmdline=a,b;` +
		`serialport=1,2;serialspeed=1,2;serialflow=a,b;mac=02:00:00:00:09:01,02:00:00:00:09:02;installnic=a,b;primarynic=a,b;ip=10.60.9.1,10.60.9.2;` +
		`bmc=a,b;bmc=10.61.9.1,10.61.9.2;bmcusername=a,b;bmcpassword=a,b;mgt=a,b;otherinterfaces=-bmc:10.61.9.1,-bmc:10.61.9.2;switch=a,b;switchport=1,2;` +
		`usercomment=a,b;snmppassword=a,b;nicips.bmc=10.61.9.1,10.61.9.2;nictypes.bmc=a,b;nicnetworks.bmc=a,b;nicips.ib0=10.62.9.1,10.62.9.2;nictypes.ib0=a,b;` +
		`nicips=ib0!10.62.9.1,ib0!10.62.9.2;nicnetworks.ib0=a,b;nicdevices.ib0=a,b;nicdevices.bond0=a|b,a|c;nicextraparams.ib0=MTU=2000,MTU=3000;` +
		`nicextraparams.bond0=BONDING_OPTS=mode=1,BONDING_OPTS=mode=2;nicextraparams.bond0=A=1,A=2;domain=a,b;gateway=10.60.9.1,10.60.9.2;mtu=2000,3000;` +
		`nameservers=10.0.0.1,10.0.0.2;ntpservers=10.0.0.1,10.0.0.2;dynamicrange=10.60.9.1-10.60.9.2,10.60.9.1-10.60.9.3;mask=255.255.0.0,255.255.128.0;rootimgdir=/a,/b`
)

// placeholder marks the value that a test changes.
const placeholder = "PLACEHOLDER"

// reservations do not count as the conversion of an address.
var reservations = regexp.MustCompile(`,"reservedips":\[.*?\]`)

// checkKeys requires for each key that its two values give different results, or that the list has the key or its object.
func checkKeys(t *testing.T, object, prefix, keys string, fileWith func(key string) string) {
	t.Helper()
	for entry := range strings.SplitSeq(keys, ";") {
		key, values, _ := strings.Cut(entry, "=")
		file := fileWith(key)
		before, _, _ := strings.Cut(file, placeholder)
		listed := regexp.MustCompile(fmt.Sprintf(`(?m)^f:%d: |^f:\d+: (%s|(profile|group|osimage|node) \(%s\)|the login)`,
			1+strings.Count(before, "\n"), regexp.QuoteMeta(prefix+strings.ReplaceAll(key, ">", ".")+" "), regexp.QuoteMeta(object)))
		var results []string
		for text := range strings.SplitSeq(values, ",") {
			r, err := Read("f", []byte(strings.Replace(file, placeholder, text, 1)), Options{})
			if err != nil {
				continue
			}
			isAboutKey := func(l Loss) bool {
				line := l.Text
				isLogin := strings.HasSuffix(key, "username") || strings.HasSuffix(key, "password")
				return listed.MatchString(line) && (isLogin || !strings.Contains(line, "the login"))
			}
			if !slices.ContainsFunc(r.Dropped, isAboutKey) {
				results = append(results, fmt.Sprint(reservations.ReplaceAllString(string(r.JSON), ""), r.Images))
			}
		}
		if len(results) == 2 && results[0] == results[1] {
			t.Errorf("%s of %s is neither converted nor listed", entry, object)
		}
	}
}

// mappingAt returns the mapping at a path, and adds missing mappings.
func mappingAt(m map[string]any, path ...string) map[string]any {
	for _, key := range path {
		if _, ok := m[key].(map[string]any); !ok {
			m[key] = map[string]any{}
		}
		m = m[key].(map[string]any)
	}
	return m
}

func TestEachKeyOfWarewulf(t *testing.T) {
	for _, name := range samples {
		if !strings.HasSuffix(name, ".conf") {
			continue
		}
		load := func() (m map[string]any) {
			if err := yaml.Unmarshal(sample(t, name), &m); err != nil {
				t.Fatal(err)
			}
			return m
		}
		check := func(keys string, parent ...string) {
			prefix := strings.TrimPrefix(strings.Join(parent[2:], ".")+".", ".")
			checkKeys(t, parent[1], prefix, keys, func(key string) string {
				m := load()
				path := slices.Concat(parent, strings.Split(key, ">"))
				mappingAt(m, path[:len(path)-1]...)[path[len(path)-1]] = placeholder
				b, _ := yaml.Marshal(m)
				return string(b)
			})
		}
		for _, section := range []string{"nodes", "nodeprofiles"} {
			for object := range mappingAt(load(), section) {
				check(nodeKeys, section, object)
				check(partitionKeys, section, object, "disks", "/dev/nvme0n1", "partitions", "scratch")
				check(fileSystemKeys, section, object, "filesystems", "/dev/disk/by-partlabel/scratch")
				for device := range mappingAt(load(), section, object, "network devices") {
					check(deviceKeys, section, object, "network devices", device)
				}
			}
		}
	}
}

func TestEachAttributeOfXCAT(t *testing.T) {
	for _, name := range []string{"xcat.stanza", "diskful.stanza"} {
		text := string(sample(t, name))
		for _, m := range regexp.MustCompile(`(?m)^(\S+):\n( +.*\n)+`).FindAllStringSubmatch(text, -1) {
			checkKeys(t, m[1], "", xcatKeys, func(key string) string {
				others := regexp.MustCompile(`(?m)^ +`+key+`=.*\n`).ReplaceAllString(m[0], "")
				return strings.Replace(text, m[0], others+"    "+key+"="+placeholder+"\n", 1)
			})
		}
	}
}

func TestMeanings(t *testing.T) {
	const (
		xcat    = "a:\n objtype=network\n net=10.0.0.0/24\nn1:\n objtype=node\n ip=10.0.0.1\n"
		site    = "s:\n objtype=site\n domain=x.org\n"
		old     = "WW_INTERNAL: 43\n"
		devices = "nodes:\n n1:\n  network devices:\n"
		cards   = "   a: {device: e1, primary: true, hwaddr: '02:00:00:00:00:01', ipaddr: 192.0.2.1/24}\n   b: {hwaddr: '02:00:00:00:00:02', ipaddr: 10.0.0.1/24}\n"
		second  = " n2:\n  network devices:\n   b: {hwaddr: '02:00:00:00:00:03', ipaddr: 10.0.0.2/24}\n"
	)
	disks := string(sample(t, "disks.conf"))
	for _, tc := range []struct{ file, existing, want string }{
		{"nodes:\n n1: {image name: 'rocky:9'}\n n2: {image name: rocky-9}\n", "", "(n1): 'rocky:9' becomes the osimage rocky-9-2"},
		{"nodes:\n n1: {image name: 'rocky:9'}\n", `"osimages":{"rocky-9":{}}`, "rocky-9, which exists already"},
		{xcat + " groups=a+b,a-b\n", "", `"tags+":["a-b-2","a-b"]`},
		{devices + "   b: {device: bond0}\n", "", "the members of bond0 (n1)"},
		{devices + "   b: {device: bond0, hwaddr: '02:00:00:00:00:01'}\n   c: {device: e1, tags: {master: bond0}}\n", "", `"mac":"02:00:00:00:00:01"`},
		{old + devices + "   a: {ipaddr: 10.0.0.1, netmask: 0.0.0.0, hwaddr: nil, device: '--'}\n", "", "10.0.0.0/24"},
		{old + devices + "   a: {ipaddr: 10.0.0.1, ipcidr: 10.0.0.1/16}\n", "", "10.0.0.0/16"},
		{old + devices + "   a: {ipaddr: 10.0.0.1}\n   b: {device: eth0.7}\n", "", `"eth0.7":{"parent":"BOOTIF"}`},
		{old + devices + "   a: {onboot: 'false'}\n", "", "Warewulf 4.4 ignores this value"},
		{old + devices + "   b: {device: bond0, tags: {mode: active-backup}}\n", "", "mode=active-backup"},
		{old + devices, "", "net.naming-scheme=v238"},
		{old + "nodes:\n n1: {kernel args: a -- b, kernel: {args: c}}\n", "", `"kernopts":"a -- b"`},
		{"nodeprofiles: {p: {profiles: [q]}, q: {container name: x}}\nnodes:\n n1: {profiles: [p]}\n" + old, "", `"osimage":"default"`},
		{xcat + " nictypes.bond0=bond\n", "", "the members of bond0 (n1)"},
		{xcat + " nicdevices.bond0=ib0|ib1\n", "", "mode=active-backup"},
		{xcat + " installnic=e2\n nicdevices.bond0=e1|e2\n nicextraparams=bond0!BONDING_OPTS=mode=1;primary=e2 MTU=9000\n", "", `["e1","BOOTIF"],"options":"mode=1 primary=BOOTIF","mtu":9000`},
		{xcat + " provmethod=el9-install-io\n", "", `"root":"disk"`},
		{xcat + " nicdevices.br0=e1\n", "", "stp=yes"},
		{xcat + " provmethod=mine\n", "", "becomes diskless"},
		{xcat + site, "", "network x.org "},
		{devices + cards, "", `"mac":"02:00:00:00:00:02"`},
		{devices + strings.Replace(cards, "192.0.2.", "10.8.0.", 1) + second, "", `"mac":"02:00:00:00:00:02"`},
		{devices + "   a: {ipaddr: 10.0.0.1/24, gateway: 10.0.0.8}\n" + strings.Replace(second, "/24", "/24, gateway: 10.0.0.9", 1), "", `"routes":["0.0.0.0/0=10.0.0.9"]`},
		{devices + "   a: {ipaddr: 10.1.0.1/24}\n" + second, "", `"search":"cluster-2 cluster"`},
		{devices + "   a: {ipaddr: 192.0.2.1/24}\n" + second, "", "without DHCP [cluster]\n"},
		{"nodes:\n n1: {ipmi: {ipaddr: 10.0.0.1/24}}\n", "", "without DHCP []"},
		{devices + "   a: {ipaddr: 10.0.0.1/24, tags: {DNS: 192.0.2.53}}\n", `"cluster":{"dns":false}`, `"nameservers":["192.0.2.53"]`},
		{"nodes:\n n1: {resources: {fstab: [{spec: //nas/a b, file: /a, mntops: password=Hunter2}]}}\n", "", `\\040b /a nfs password=Hunter2 0 0\n","secret":true`},
		{"nodes:\n n1: {resources: {fstab: [{file: /a}]}}\n", "", "resources.fstab (n1): Luna cannot read"},
		{"nodes:\n n1: {tags: {localtime: ../../../etc/shadow}}\n", "", "this is not a time zone"},
		{"n1:\n  image name: el9\n", "", `node n1 {"group":"default"`},
		{xcat + " nicips.e1=10.1.0.1\n nicextraparams.e1=GATEWAY=10.1.0.9\nb:\n objtype=network\n net=10.1.0.0/24\n", "", `"routes":["0.0.0.0/0=10.1.0.9"]`},
		{xcat + " routenames=lost\n", "", "the node lacks the route 'lost'"},
		{xcat + site, `"networks":{"old":{"network":"10.0.0.0/24"}}`, "luna network rename old x.org"},
		{string(sample(t, "bond-4.5.conf")), `"networks":{"old":{"network":"10.40.0.0/24"}}`, `"domain":null`},
		{disks, `"groups":{"scratch-2":{"root":"disk"}}`, `node kept {"group":"scratch-3"`},
		{disks, `"groups":{"scratch":{}},"nodes":{"erased":{"group":"scratch"}}`, "the existing group keeps its fields"},
		{strings.Replace(disks, "    disks:\n", "    disks:\n      /dev/nvme1n1: {wipe_table: false}\n", 1), "", "nvme0n1 (erased): the import sets no layout"},
	} {
		var o Options
		if err := json.Unmarshal([]byte("{"+strings.TrimSuffix(`"luna":1,`+tc.existing, ",")+"}"), &o.Existing); err != nil {
			t.Fatal(err)
		}
		if got := describe(t, "f", []byte(tc.file), o); !strings.Contains(got, tc.want) {
			t.Errorf("%s\ngives\n%swant %s", tc.file, got, tc.want)
		}
	}
}
