package oci

import (
	"archive/tar"
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/image/sandbox"
)

const (
	aclAccess  = "system.posix_acl_access"
	aclDefault = "system.posix_acl_default"
)

// textACL is an ACL as tar --acls writes it. It can contain the names of users and groups of the image directory. So it is set at the
// end of the layer, when /etc/passwd exists.
type textACL struct{ file, attribute, text string }

// noteACLs records the ACLs of an entry that has them only as text.
func (u *unpacker) noteACLs(name string, hdr *tar.Header) {
	for key, attribute := range map[string]string{"SCHILY.acl.access": aclAccess, "SCHILY.acl.default": aclDefault} {
		if text := hdr.PAXRecords[key]; text != "" && hdr.PAXRecords[xattrKey+attribute] == "" {
			u.acls = append(u.acls, textACL{name, attribute, text})
		}
	}
}

func (u *unpacker) setACLs() error {
	if len(u.acls) == 0 {
		return nil
	}
	ids := map[string]map[string]uint32{"user": u.readIDs("/etc/passwd"), "group": u.readIDs("/etc/group")}
	for _, acl := range u.acls {
		value, err := encodeACL(acl.text, ids)
		file := ""
		if err == nil {
			file, err = u.find(acl.file)
		}
		if err == nil {
			err = setAttribute(file, acl.attribute, value)
		}
		if err != nil {
			return fmt.Errorf("/%s: %w", acl.file, err)
		}
	}
	u.acls = nil
	return nil
}

// readIDs returns the IDs in the file passwd or group of the image directory.
func (u *unpacker) readIDs(name string) map[string]uint32 {
	ids := map[string]uint32{}
	file, ok := sandbox.FileIn(u.imageDir, name)
	if !ok {
		return ids
	}
	text, _ := os.ReadFile(file) // encodeACL reports an unknown name
	for line := range strings.Lines(string(text)) {
		if fields := strings.Split(line, ":"); len(fields) > 3 {
			if id, err := strconv.ParseUint(fields[2], 10, 32); err == nil {
				ids[fields[0]] = uint32(id)
			}
		}
	}
	return ids
}

// aclEntry is an entry in the format of the kernel (linux/posix_acl_xattr.h).
type aclEntry struct {
	Tag, Permissions uint16
	ID               uint32
}

// encodeACL converts the text of an ACL to the format of the kernel. GNU tar writes a line KIND:NAME:PERMISSIONS for each
// entry. bsdtar and star separate entries with commas, and append the ID.
func encodeACL(text string, ids map[string]map[string]uint32) ([]byte, error) {
	const version = 2
	tags := map[string]uint16{"user": 0x01, "group": 0x04, "mask": 0x10, "other": 0x20}
	var entries []aclEntry
	for item := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ',' || c == '\n' }) {
		item, _, _ = strings.Cut(item, "#")
		fields := strings.Split(strings.TrimSpace(item), ":")
		if len(fields) < 3 || tags[fields[0]] == 0 {
			return nil, fmt.Errorf("the ACL has the unknown entry '%s'", item)
		}
		kind, who := fields[0], fields[1]
		e := aclEntry{Tag: tags[kind], ID: 1<<32 - 1}
		for i, letter := range "xwr" {
			if strings.ContainsRune(fields[2], letter) {
				e.Permissions |= 1 << i
			}
		}
		if who != "" {
			e.Tag <<= 1 // the tag of a named user or group
			if len(fields) > 3 {
				who = fields[3]
			}
			id, known := ids[kind][who]
			if number, err := strconv.ParseUint(who, 10, 32); err == nil {
				id, known = uint32(number), true
			}
			if !known {
				return nil, fmt.Errorf("the ACL names the %s '%s', which the image directory does not have: create the tar file with --xattrs --xattrs-include='*', which stores numbers", kind, who)
			}
			e.ID = id
		}
		entries = append(entries, e)
	}
	slices.SortFunc(entries, func(a, b aclEntry) int { return cmp.Or(cmp.Compare(a.Tag, b.Tag), cmp.Compare(a.ID, b.ID)) })
	return binary.Append(binary.LittleEndian.AppendUint32(nil, version), binary.LittleEndian, entries)
}
