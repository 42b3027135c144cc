package inventory

import "net/netip"

// BMCSetup is the configuration of the management controllers (BMCs) of nodes.
type BMCSetup struct {
	ID   ID     `json:"id"`
	Name string `json:"name"`
	BMCSettings
}

// BMCSettings are the settings of a bmcsetup. IPMI 2.0 limits the user name to 16 bytes and the password to 20
// (sections 22.29 and 22.30), and allows 63 users and 15 channels (section 6.3).
type BMCSettings struct {
	User        string  `json:"user" maxLength:"16" doc:"user that Luna creates in the BMC"`
	Password    string  `json:"password" maxLength:"20" secret:"true" doc:"one password for the BMCs of all nodes; empty: a different password for each node"`
	UserID      int     `json:"userid" minimum:"1" maximum:"63" doc:"number of the user in the BMC"`
	NetChannel  int     `json:"netchannel" minimum:"1" maximum:"15" doc:"channel of the BMC's address"`
	MgmtChannel int     `json:"mgmtchannel" minimum:"1" maximum:"15" doc:"channel on which the user can log in"`
	Comment     *string `json:"comment" text:"long" doc:"comment"`

	InitialUser     string `json:"initial_user" maxLength:"16" since:"8" doc:"user of a BMC that Luna has not configured yet, such as the user of the vendor"`
	InitialPassword string `json:"initial_password" maxLength:"20" secret:"true" since:"8" doc:"password of the initial_user"`
	KeepIPMI        bool   `json:"keep_ipmi" since:"8" doc:"nodes do not enable IPMI over LAN and serial over LAN in their BMCs"`

	ConsoleCommand string `json:"console_command" maxLength:"200" since:"9" doc:"command in the SSH shell of a BMC without IPMI that opens the serial console; {system} is the ID of the Redfish system; by default as the BMC announces"`
	ConsolePort    int    `json:"console_port" minimum:"0" maximum:"65535" since:"9" doc:"SSH port of the serial console; 0: 22 with a console_command, and else as the BMC announces"`
}

// DefaultBMCSettings are the settings of a new bmcsetup, as in Luna 1.2. There is no default password.
var DefaultBMCSettings = BMCSettings{User: "ladmin", UserID: 3, NetChannel: 1, MgmtChannel: 1}

// DefaultSwitchOID is the bridge table of a new switch: dot1qTpFdbPort of the Q-BRIDGE-MIB (RFC 4363).
const DefaultSwitchOID = ".1.3.6.1.2.1.17.7.1.2.2.1.2"

// Switch is a network switch.
type Switch struct {
	ID      ID     `json:"id"`
	Name    string `json:"name"`
	Network ID     `json:"network"`
	SwitchSettings
	Duty Duty `json:"duty,omitzero"` // the head that reads the bridge table
}

// SwitchSettings are the settings of a switch that do not refer to other objects. The heads use SNMP version 3 for a
// switch with an SNMPUser, and version 2c for a switch without.
type SwitchSettings struct {
	Addr     netip.Addr `json:"ip" doc:"address; the lowest free address of the network by default"`
	Read     string     `json:"read" maxLength:"255" secret:"true" doc:"SNMP community for reading"`
	RW       string     `json:"rw" maxLength:"255" secret:"true" effect:"none" doc:"no effect, kept for compatibility with Luna 1.2: Luna never writes to a switch"`
	OID      string     `json:"oid" doc:"OID of the bridge table"`
	SNMPUser string     `json:"snmp_user" maxLength:"32" doc:"user for SNMP version 3, instead of a community"`
	SNMPAuth string     `json:"snmp_auth" maxLength:"255" secret:"true" doc:"authentication password of the SNMP user"`
	SNMPPriv string     `json:"snmp_priv" maxLength:"255" secret:"true" doc:"encryption password of the SNMP user"`
	// Unset algorithms are those of RFC 3414 and RFC 3826: SHA-1 and AES-128.
	SNMPAuthType *string `json:"snmp_auth_type" choices:"md5 sha sha224 sha256 sha384 sha512" since:"5" doc:"algorithm for snmp_auth; sha (SHA-1) by default"`
	SNMPPrivType *string `json:"snmp_priv_type" choices:"des aes aes192 aes256 aes192c aes256c" since:"5" doc:"algorithm for snmp_priv; aes (AES-128) by default. The keys of aes192c and aes256c are those of Cisco"`
	SNMPContext  string  `json:"snmp_context" maxLength:"32" since:"5" doc:"context for SNMP version 3; by default none, and on Cisco switches the contexts of all VLANs"`
	Comment      *string `json:"comment" text:"long" doc:"comment"`
}

// HasLogin reports whether the heads can read the bridge table of the switch.
func (s SwitchSettings) HasLogin() bool { return s.Read != "" || s.SNMPUser != "" }

// OtherDev is a device with addresses that is neither a node nor a switch, such as a PDU or a storage system.
type OtherDev struct {
	ID        ID                `json:"id"`
	Name      string            `json:"name"`
	Connected map[ID]netip.Addr `json:"connected"` // one address in each network
	MAC       *MAC              `json:"mac"`
	Comment   *string           `json:"comment"`
}
