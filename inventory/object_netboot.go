package inventory

import (
	"cmp"
	"iter"
	"regexp"
	"slices"
	"strings"
)

// Netboot is a netboot entry: a program that nodes can boot in place of their osimage.
type Netboot struct {
	ID   ID     `json:"id"`
	Name string `json:"name"`
	NetbootSettings
}

// NetbootSettings are the settings of a netboot entry. Each file is written as a [NetbootFile].
type NetbootSettings struct {
	EFI      string  `json:"efi" doc:"EFI program for machines with UEFI"`
	Kernel   string  `json:"kernel" doc:"kernel, or another program in the format of Linux; together with efi, only for machines with a BIOS"`
	Initrd   string  `json:"initrd" words:"," doc:"initrds of the kernel in their order, comma separated"`
	KernOpts string  `json:"kernopts" words:" " doc:"options of the kernel or the EFI program; ${luna-files} is the URL of the files, ${luna-node} the name of the node, and BOOTIF=01-${netX/mac:hexhyp} names the boot card"`
	Script   string  `json:"script" text:"long" maxLength:"65536" doc:"iPXE script, instead of efi and kernel; it loads the files by their names"`
	Files    string  `json:"files" words:"," doc:"further files, which the script or the program downloads, comma separated"`
	After    *string `json:"after" choices:"osimage disk" doc:"what a node boots afterwards: osimage if the program leaves the disks alone, disk if it installs a system; by default the osimage, but a partscript waits for luna node reinstall"`
	Comment  *string `json:"comment" text:"long" doc:"comment"`
}

// Installs reports whether the program installs a system, which the node then boots.
func (s NetbootSettings) Installs() bool { return s.After != nil && *s.After == "disk" }

// MayWrite reports whether the program may leave data on the disks.
func (s NetbootSettings) MayWrite() bool { return s.After == nil || s.Installs() }

// NetbootFile is a file of a netboot entry. Its text is NAME@sha256:HASH.
type NetbootFile struct{ Name, SHA256 string }

const hashMark = "@sha256:"

// MaxNetbootFiles limits the number of files in a netboot entry.
const MaxNetbootFiles = 256

func (f NetbootFile) String() string { return f.Name + hashMark + f.SHA256 }

// NetbootFiles returns the files in the value of a field. A plain name has no hash.
func NetbootFiles(list string) (files []NetbootFile) {
	for word := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		name, sum, _ := strings.Cut(word, hashMark)
		files = append(files, NetbootFile{name, sum})
	}
	return files
}

// FileFields returns the values of the fields with files, by the name of the field.
func (s NetbootSettings) FileFields() map[string]string {
	return map[string]string{"efi": s.EFI, "kernel": s.Kernel, "initrd": s.Initrd, "files": s.Files}
}

// AllFiles returns the files of all fields, sorted by name.
func (s NetbootSettings) AllFiles() (all []NetbootFile) {
	for _, list := range s.FileFields() {
		all = append(all, NetbootFiles(list)...)
	}
	slices.SortFunc(all, func(a, b NetbootFile) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.SHA256, b.SHA256))
	})
	return slices.Compact(all)
}

// Netboot returns the netboot entry with the given name.
func (inv *Inventory) Netboot(name string) (*Netboot, bool) {
	return get[Netboot](inv, tNetboot, "name", nameKey(name))
}

// NetbootByID returns the netboot entry with the given ID.
func (inv *Inventory) NetbootByID(id ID) (*Netboot, bool) {
	if id == 0 { // saves the search for most nodes
		return nil, false
	}
	return get[Netboot](inv, tNetboot, "id", idKey(id))
}

// Netboots returns all netboot entries, sorted by name.
func (inv *Inventory) Netboots() iter.Seq[*Netboot] { return each[Netboot](inv, tNetboot, "name") }

// pathPart needs no quotes in a URL and in an iPXE script, and is neither an option nor "..".
const pathPart = `\.?\w[\w.+~-]*`

var (
	netbootFileRE = regexp.MustCompile(`^` + pathPart + `(/` + pathPart + `)*$`)
	// netbootVariables hides the variables that the options of an entry may contain.
	netbootVariables = strings.NewReplacer("${luna-files}", "x", "${luna-node}", "x", "${netX/mac}", "x", "${netX/mac:hexhyp}", "x")
)

// CheckName returns an error if a file cannot have its name.
func (f NetbootFile) CheckName() error {
	if !netbootFileRE.MatchString(f.Name) || len(f.Name) > maxFileName {
		return invalid(tNetboot, "", "'%s' cannot name a file in a URL: rename it to at most %d letters, digits and the characters . _ + ~ -", shorten(f.Name), maxFileName)
	}
	return nil
}

// check checks each field alone, with the words that the patch adds.
func (s NetbootSettings) check(name string, p Patch[NetbootSettings]) error {
	added := strings.Join(append(p.words("initrd"), p.words("files")...), ",")
	for _, f := range append(s.AllFiles(), NetbootFiles(added)...) {
		if !IsSHA256(f.SHA256) {
			return invalid(tNetboot, name, "'%s' is not an uploaded file, which is written NAME%sHASH: `luna netboot add` and `luna netboot set` upload files", shorten(f.Name), hashMark)
		}
		if err := f.CheckName(); err != nil {
			return err
		}
	}
	if strings.Contains(s.EFI+s.Kernel, ",") {
		return invalid(tNetboot, name, "efi and kernel take one file each: put further files into initrd or files")
	}
	if s.Script != "" && !strings.HasPrefix(s.Script, "#!ipxe") {
		return invalid(tNetboot, name, "the script begins with %.20q, but iPXE needs #!ipxe at its very start (script=@FILE reads a file)", s.Script)
	}
	options := strings.Join(append(p.words("kernopts"), s.KernOpts), " ")
	if len(options) > maxKernopts {
		return invalid(tNetboot, name, "the options have %d bytes: at most %d are possible", len(options), maxKernopts)
	}
	for word := range strings.FieldsSeq(options) {
		if isIPXESyntax(netbootVariables.Replace(word)) {
			return invalid(tNetboot, name, "iPXE would interpret the option '%s'. Options can contain only the variables ${luna-files}, ${luna-node}, ${netX/mac} and ${netX/mac:hexhyp}: write a script for more", shorten(word))
		}
	}
	return nil
}
