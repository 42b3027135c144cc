package luna12

import "go.mongodb.org/mongo-driver/v2/bson"

// Database contains the documents of a Luna 1.2 database without checks and without resolved references. The lists
// are sorted by name and ID, so the result does not depend on the format.
type Database struct {
	Cluster   Cluster
	Networks  []Network
	OSImages  []OSImage
	BMCSetups []BMCSetup
	Groups    []Group
	Nodes     []Node
	Switches  []Switch
	OtherDevs []OtherDev
	MACs      []MAC
	// Ignored contains the names of unknown collections, sorted.
	Ignored []string
}

// Object contains the common fields of the objects.
type Object struct {
	ID      bson.ObjectID `bson:"_id"`
	Name    Text          `bson:"name"`
	Comment Text          `bson:"comment"`
}

func (o Object) key() (name string, id bson.ObjectID) { return o.Name.Value, o.ID }

// Cluster is the document "general" in the collection "cluster".
type Cluster struct {
	Name             Text     `bson:"name"`
	DBVersion        *float64 `bson:"db_version"` // always 1.2
	NodePrefix       Text     `bson:"nodeprefix"`
	NodeDigits       Number   `bson:"nodedigits"`
	User             Text     `bson:"user"`
	Path             Text     `bson:"path"`
	FrontendAddress  Text     `bson:"frontend_address"` // not checked by 1.2
	FrontendPort     Number   `bson:"frontend_port"`    // TCP
	FrontendHTTPS    Flag     `bson:"frontend_https"`
	ServerPort       Number   `bson:"server_port"`          // TCP, on the loopback interface
	TrackerInterval  Number   `bson:"tracker_interval"`     // s
	TrackerMin       Number   `bson:"tracker_min_interval"` // s
	TrackerMaxPeers  Number   `bson:"tracker_maxpeers"`
	TorrentPortMin   Number   `bson:"torrent_listen_port_min"`
	TorrentPortMax   Number   `bson:"torrent_listen_port_max"`
	TorrentPidfile   Text     `bson:"torrent_pidfile"`
	LwebPidfile      Text     `bson:"lweb_pidfile"`
	LwebNumProc      Number   `bson:"lweb_num_proc"` // 0: number of cores
	ClusterIPs       Text     `bson:"cluster_ips"`   // separated by commas; only of a pair of heads
	NamedIncludeFile Text     `bson:"named_include_file"`
	NamedZoneDir     Text     `bson:"named_zone_dir"`
	DHCPNet          Ref      `bson:"dhcp_net"`
	DHCPRangeStart   Number   `bson:"dhcp_range_start"` // offset in DHCPNet
	DHCPRangeEnd     Number   `bson:"dhcp_range_end"`   // offset in DHCPNet
	Comment          Text     `bson:"comment"`
}

// Network is a document of "network". Luna 1.2 stored all addresses as offsets from the base address of their network.
type Network struct {
	Object     `bson:",inline"`
	Base       Number  `bson:"NETWORK"` // the address as a number
	Prefix     Number  `bson:"PREFIX"`  // bits
	Version    Number  `bson:"version"` // 4 or 6
	FreeList   []Range `bson:"freelist"`
	NSHostname Text    `bson:"ns_hostname"`
	NSIP       Number  `bson:"ns_ip"` // offset
	Include    Text    `bson:"include"`
	RevInclude Text    `bson:"rev_include"`
}

// Range is a range of free offsets, with both ends.
type Range struct {
	Start Number `bson:"start"`
	End   Number `bson:"end"`
}

// OSImage is a document of "osimage".
type OSImage struct {
	Object          `bson:",inline"`
	Path            Text `bson:"path"`
	KernVer         Text `bson:"kernver"`
	KernOpts        Text `bson:"kernopts"`
	KernModules     Text `bson:"kernmodules"`
	DracutModules   Text `bson:"dracutmodules"`
	Tarball         Text `bson:"tarball"` // UUID; unset before the first build
	GrabExcludeList Text `bson:"grab_exclude_list"`
	GrabFilesystems Text `bson:"grab_filesystems"`
}

// BMCSetup is a document of "bmcsetup".
type BMCSetup struct {
	Object      `bson:",inline"`
	User        Text   `bson:"user"`
	Password    Text   `bson:"password"` // plain text
	UserID      Number `bson:"userid"`
	NetChannel  Number `bson:"netchannel"`
	MgmtChannel Number `bson:"mgmtchannel"`
}

// Group is a document of "group".
type Group struct {
	Object     `bson:",inline"`
	OSImage    Ref                  `bson:"osimage"`
	BMCSetup   Ref                  `bson:"bmcsetup"`
	Domain     Ref                  `bson:"domain"`     // a network
	Interfaces map[string]Interface `bson:"interfaces"` // the key has 32 hex digits
	PreScript  Text                 `bson:"prescript"`
	PartScript Text                 `bson:"partscript"`
	PostScript Text                 `bson:"postscript"`
	TorrentIF  Text                 `bson:"torrent_if"`
}

// Interface is an interface of a group, with at most one network of each family.
type Interface struct {
	Name    Text `bson:"name"`
	Network struct {
		V4 Ref `bson:"4"`
		V6 Ref `bson:"6"`
	} `bson:"network"`
	Params Text `bson:"params"`
}

// Node is a document of "node". The MAC address is in another collection: see [MAC].
type Node struct {
	Object     `bson:",inline"`
	Group      Ref                  `bson:"group"`
	Interfaces map[string]Addresses `bson:"interfaces"` // the key is that of the group's interface
	Switch     Ref                  `bson:"switch"`
	Port       Text                 `bson:"port"`
	LocalBoot  Flag                 `bson:"localboot"`
	SetupBMC   Flag                 `bson:"setupbmc"`
	Service    Flag                 `bson:"service"`
	// Linked reports that the node was created completely. Luna 1.2 stored a new node first, and linked it to the
	// cluster at the end. If a step in between failed, for example because no address was free, the node remained in
	// the database, but in no list.
	Linked bool `bson:"-"`
}

// Addresses are a node's offsets in the networks of an interface.
type Addresses struct {
	V4 Number `bson:"4"`
	V6 Number `bson:"6"`
}

// Switch is a document of "switch".
type Switch struct {
	Object  `bson:",inline"`
	Network Ref    `bson:"network"`
	IP      Number `bson:"ip"` // offset
	Read    Text   `bson:"read"`
	RW      Text   `bson:"rw"`
	OID     Text   `bson:"oid"`
}

// OtherDev is a document of "otherdev".
type OtherDev struct {
	Object    `bson:",inline"`
	Connected map[string]Number `bson:"connected"` // offsets by the ID of the network, in hex
}

// MAC is a document of "mac", the MAC address of a node.
type MAC struct {
	MAC  Text `bson:"mac"`
	Node Ref  `bson:"node"`
}

func (m MAC) key() (name string, id bson.ObjectID) { return m.MAC.Value, m.Node.ID }
