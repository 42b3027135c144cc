package redfishsim

import (
	"strings"
	"time"
)

type object = map[string]any

func link(path string) object { return object{"@odata.id": path} }

func resource(path, schema string, properties object) object {
	name, _, _ := strings.Cut(schema, ".")
	properties["@odata.id"], properties["@odata.type"] = path, "#"+schema+"."+name
	properties["Id"], properties["Name"] = path[strings.LastIndexByte(path, '/')+1:], name
	return properties
}

func collection(path, schema string, members ...string) object {
	links := []object{}
	for _, m := range members {
		links = append(links, link(m))
	}
	return resource(path, schema+"Collection", object{"Members": links, "Members@odata.count": len(links)})
}

// resource returns the resource with the path, or nil.
func (s *Sim) resource(path string) object {
	const baseboard = Root + "/Systems/Baseboard"
	c, status := &s.config, object{"State": "Enabled", "Health": "OK"}
	switch path {
	case "/redfish":
		return object{"v1": Root + "/"}
	case Root:
		root := object{"RedfishVersion": "1.15.0", "Systems": link(Root + "/Systems"), "Chassis": link(Root + "/Chassis"), "Managers": link(Root + "/Managers")}
		root["AccountService"] = link(Root + "/AccountService")
		if !c.NoSessions {
			root["SessionService"], root["Links"] = link(Root+"/SessionService"), object{"Sessions": link(Sessions)}
		}
		return resource(path, "ServiceRoot.v1_13_0", root)
	case Root + "/SessionService":
		return resource(path, "SessionService.v1_1_8", object{"ServiceEnabled": true, "SessionTimeout": 1800, "Sessions": link(Sessions)})
	case Sessions:
		var open []string
		for _, session := range s.sessions {
			open = append(open, session.path)
		}
		return collection(path, "Session", open...)
	case Root + "/Systems":
		if c.Baseboard {
			return collection(path, "ComputerSystem", baseboard, System)
		}
		return collection(path, "ComputerSystem", System)
	case baseboard:
		return resource(path, "ComputerSystem.v1_17_0", object{"SystemType": "Physical", "PowerState": "On", "SerialNumber": "baseboard"})
	case System:
		return s.system()
	case System + c.Settings:
		return resource(path, "ComputerSystem.v1_17_0", object{"Boot": s.boot()})
	case System + "/ResetActionInfo":
		return resource(path, "ActionInfo.v1_1_2", object{"Parameters": []object{{"Name": "ResetType", "Required": true, "DataType": "String", "AllowableValues": c.ResetTypes}}})
	case Root + "/Chassis":
		return collection(path, "Chassis", Chassis)
	case Chassis:
		status["HealthRollup"] = s.state.Health
		return resource(path, "Chassis.v1_19_0", s.withLight(c.ChassisLight, object{"ChassisType": "RackMount", "Status": status, "NetworkAdapters": link(cards)}))
	case Root + "/Managers":
		return collection(path, "Manager", Manager)
	case Manager:
		return resource(path, "Manager.v1_14_0", object{"ManagerType": "BMC", "FirmwareVersion": "7.10.30", "Status": status})
	}
	if found := s.reading(path); found != nil {
		return found
	}
	return s.network(path)
}

const cards = Chassis + "/NetworkAdapters"

// network returns the resource of a network port or card, or nil.
func (s *Sim) network(path string) object {
	const card = cards + "/slot-1"
	collections := map[string]string{"": System + "/EthernetInterfaces"}
	links := object{}
	for _, name := range []string{"Ports", "NetworkPorts", "NetworkDeviceFunctions"} {
		collections[name], links[name] = card+"/"+name, link(card+"/"+name)
	}
	schemas := map[string]string{"": "EthernetInterface", "Ports": "Port", "NetworkPorts": "NetworkPort", "NetworkDeviceFunctions": "NetworkDeviceFunction"}
	switch path {
	case cards:
		return collection(path, "NetworkAdapter", card)
	case card:
		return resource(path, "NetworkAdapter.v1_9_0", links)
	}
	for below, at := range collections {
		var members []string
		for _, p := range s.config.Ports {
			if p.Below != below {
				continue
			}
			if members = append(members, at+"/"+p.ID); path == at+"/"+p.ID {
				return resource(path, schemas[below]+".v1_4_0", p.properties())
			}
		}
		if path == at {
			return collection(path, schemas[below], members...)
		}
	}
	return nil
}

func (p Port) properties() object {
	state := map[bool]string{true: "Up", false: "Down"}[p.Up]
	switch p.Below {
	case "Ports":
		return object{"LinkStatus": "Link" + state, "Ethernet": object{"AssociatedMACAddresses": []string{p.MAC}}}
	case "NetworkPorts":
		return object{"LinkStatus": state, "AssociatedNetworkAddresses": []string{p.MAC}}
	case "NetworkDeviceFunctions":
		return object{"Ethernet": object{"MACAddress": p.MAC, "PermanentMACAddress": p.MAC}}
	}
	return object{"MACAddress": p.MAC, "PermanentMACAddress": p.MAC, "LinkStatus": "Link" + state, "Status": object{"State": "Enabled", "Health": "OK"}}
}

func (s *Sim) system() object {
	c, power, reset := &s.config, "Off", object{"target": Reset}
	if s.state.On && time.Now().After(s.offUntil) {
		power = "On"
	}
	if c.ActionInfo {
		reset["@Redfish.ActionInfo"] = System + "/ResetActionInfo"
	} else if !c.HidesResetTypes {
		reset["ResetType@Redfish.AllowableValues"] = c.ResetTypes
	}
	system := object{
		"SystemType": "Physical", "Manufacturer": "Luna", "Model": "Simulator", "SerialNumber": c.Serial, "SKU": c.SKU, "BiosVersion": "2.4.1", "PowerState": power,
		"Status": object{"State": "Enabled", "Health": "OK"}, "Boot": s.boot(), "EthernetInterfaces": link(System + "/EthernetInterfaces"),
		"Links": object{"Chassis": []object{link(Chassis)}, "ManagedBy": []object{link(Manager)}},
		"Bios":  link(System + "/Bios"), "LogServices": link(logs),
		"Actions": object{"#ComputerSystem.Reset": reset},
	}
	if c.Settings == "/Settings" {
		system["@Redfish.Settings"] = object{"SettingsObject": link(System + c.Settings)}
	}
	return resource(System, "ComputerSystem.v1_17_0", s.withLight(!c.ChassisLight, system))
}

var bootTargets = []string{"None", "Pxe", "Hdd", "BiosSetup"}

func (s *Sim) boot() object {
	return object{
		"BootSourceOverrideTarget": s.state.Boot.Target, "BootSourceOverrideEnabled": s.state.Boot.Enabled, "BootSourceOverrideMode": s.state.Boot.Mode,
		"BootSourceOverrideTarget@Redfish.AllowableValues": bootTargets, "HttpBootUri": "",
	}
}

func (s *Sim) withLight(has bool, o object) object {
	switch {
	case !has:
	case s.config.LED == nil:
		o["LocationIndicatorActive"] = s.state.Light
	case s.state.Light:
		o["IndicatorLED"] = s.config.LED[0]
	default:
		o["IndicatorLED"] = "Off"
	}
	return o
}
