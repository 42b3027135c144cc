package templates

import (
	"regexp"
	"slices"
	"strings"
)

// counterparts translate the fields and functions of Warewulf's templates. docs/reference/warewulf-overlays.md has the same table.
var counterparts = []struct{ names, luna string }{
	{".Id", "`.Node.Name`, or `.Name` in a loop over nodes"},
	{".Hostname", "`.Node.Hostname`"},
	{".ThisNode", "`.Node`"},
	{".AllNodes", "`.Nodes`"},
	{".Tags", "`.Vars`"},
	{".Profiles", "`.Node.Tags` or `.Node.Group`"},
	{".NetDevs", "`.Node.Interfaces`, by the name of the card"},
	{".PrimaryNetDev .Primary", "`.Node.Interfaces.BOOTIF`"},
	{".Device", "`$name` in `range $name, $i := .Node.Interfaces`"},
	{".Hwaddr", "`.Node.MAC`"},
	{".Ipaddr .Ipaddr6 .IpCIDR .IpCIDR6", "`.IP` or `.IP6` of an interface, or `.IP` of one of `.Heads`"},
	{".Netmask .Network .NetworkCIDR", "`.Networks.NAME.Prefix`"},
	{".Gateway .Gateway6", "`.Networks.NAME.Gateway`"},
	{".Ipmi", "`.Node.Interfaces.BMC`"},
	{".ImageName .ContainerName .Container", "`.Node.OSImage`"},
	{".ClusterName .Comment .AssetKey .Kernel .Resources .Warewulf .Nfs .Dhcp .Tftp .Ssh .Paths", "a variable that you set: `.Vars.NAME`"},
	{".Disks .FileSystems IgnitionJson", "the field `disks` of the group"},
	{".Get", "the value itself, without `.Get`"},
	{".BuildHost .BuildTime .BuildTimeUnix .BuildSource .Overlay nobackup", "nothing: remove it"},
	{"default coalesce", "`or (index .Vars \"NAME\") \"DEFAULT\"`"},
	{"hasKey get dig empty", "`index .Vars \"NAME\"`, which is empty for a missing variable"},
	{"Include IncludeBlock", "`luna file add PATH SOURCE`, because a template reads no files"},
	{"IncludeFrom UniqueField", "`luna account add` for users, or a copy of the text in the template"},
	{"file", "one `luna file add` for each file"},
	{"abort", "a file for a group or a tag, such as `@TAG:/PATH`"},
	{"softlink ImportLink readlink", "the field `link` of a file"},
	{"inc dec add1 sub atoi int", "`add`, as in `add .Vars.cpus -1`"},
	{"splitList list", "`split`"},
}

// unknownName matches an unknown field with its type, or an unknown function, in an error of text/template.
var unknownName = regexp.MustCompile(`can't evaluate field (\w+) in type (\S+)|function "(\w+)" not defined`)

// counterpart returns the end of an error about a name of Warewulf, or "".
func counterpart(reason string) string {
	m := unknownName.FindStringSubmatch(reason)
	if m == nil {
		return ""
	}
	name := "." + m[1]
	switch {
	case m[3] != "":
		name = m[3]
	case m[2] == "[]string": // $node.Tags.NAME
		name = ".Tags"
	}
	for _, c := range counterparts {
		if slices.Contains(strings.Fields(c.names), name) {
			return ". For Warewulf's " + name + ", use " + c.luna + ". See docs/reference/warewulf-overlays.md"
		}
	}
	if m[3] != "" {
		return ". docs/reference/templates.md lists all functions. Luna lacks those of Warewulf and Sprig"
	}
	return ""
}
