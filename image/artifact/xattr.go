package artifact

import (
	"archive/tar"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sys/unix"
)

// PAX keys of extended attributes and ACLs in GNU tar and bsdtar.
const (
	xattrKey      = "SCHILY.xattr."
	aclAccessKey  = "SCHILY.acl.access"
	aclDefaultKey = "SCHILY.acl.default"

	aclAccess  = "system.posix_acl_access"
	aclDefault = "system.posix_acl_default"
)

// keepXattr reports whether an attribute belongs to the tree. Attributes such as trusted.* of overlayfs belong
// to the file system or the machine.
func keepXattr(name string) bool {
	switch name {
	case "security.capability", "security.selinux", "security.ima", aclAccess, aclDefault:
		return true
	}
	return strings.HasPrefix(name, "user.")
}

// xattrRecords returns the extended attributes of a file as PAX records, without following a link.
func xattrRecords(path string) (map[string]string, error) {
	list, err := readXattr(func(b []byte) (int, error) { return unix.Llistxattr(path, b) })
	if errors.Is(err, unix.ENOTSUP) || err == nil && len(list) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list extended attributes: %w", err)
	}
	var records map[string]string
	for name := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		if !keepXattr(name) {
			continue
		}
		value, err := readXattr(func(b []byte) (int, error) { return unix.Lgetxattr(path, name, b) })
		if errors.Is(err, unix.ENODATA) {
			continue // a security module lists the attribute although the file does not have it
		}
		if err != nil {
			return nil, fmt.Errorf("read the extended attribute %s: %w", name, err)
		}
		if records == nil {
			records = map[string]string{}
		}
		records[xattrKey+escapeKey(name)] = string(value)
		key := map[string]string{aclAccess: aclAccessKey, aclDefault: aclDefaultKey}[name]
		if key == "" {
			continue
		}
		if records[key], err = aclText(value); err != nil {
			return nil, err
		}
	}
	return records, nil
}

// readXattr calls read with a small buffer and, if necessary, with a buffer of 64 KiB, the limit of the kernel.
func readXattr(read func([]byte) (int, error)) ([]byte, error) {
	buf := make([]byte, 256)
	n, err := read(buf)
	if errors.Is(err, unix.ERANGE) {
		buf = make([]byte, 64<<10)
		n, err = read(buf)
	}
	if err != nil {
		return nil, err
	}
	return buf[:n], nil
}

// escapeKey encodes '=', which ends a PAX key, in the same way as GNU tar.
func escapeKey(name string) string {
	return strings.NewReplacer("%", "%25", "=", "%3D").Replace(name)
}

func unescapeKey(key string) string {
	return strings.NewReplacer("%25", "%", "%3D", "=").Replace(key)
}

// setXattrs sets the extended attributes in the PAX records of hdr with set. Attributes without support by the
// file system are counted in u.lost.
func (u *unpacker) setXattrs(hdr *tar.Header, set func(name string, value []byte) error) error {
	for key, value := range hdr.PAXRecords {
		name, ok := strings.CutPrefix(key, xattrKey)
		if !ok {
			continue
		}
		name = unescapeKey(name)
		if !keepXattr(name) || u.opts.Unprivileged && strings.HasPrefix(name, "security.") {
			continue
		}
		if err := set(name, []byte(value)); errors.Is(err, unix.ENOTSUP) {
			u.lost.Add(1)
		} else if err != nil {
			return fmt.Errorf("set the extended attribute %s: %w", name, err)
		}
	}
	return nil
}

// aclText converts a POSIX ACL from the kernel's format (linux/posix_acl_xattr.h) to the text format of tar.
// Users and groups are numbers, because the users of the tree are not the users of this machine.
func aclText(b []byte) (string, error) {
	const version, entrySize = 2, 8
	if len(b) < 4 || len(b)%entrySize != 4 || binary.LittleEndian.Uint32(b) != version {
		return "", fmt.Errorf("an ACL in a form that is not known (%x)", b)
	}
	var text []string
	for b = b[4:]; len(b) > 0; b = b[entrySize:] {
		id, who := binary.LittleEndian.Uint32(b[4:]), ""
		switch tag := binary.LittleEndian.Uint16(b); tag {
		case 0x01:
			who = "user:"
		case 0x02:
			who = fmt.Sprintf("user:%d", id)
		case 0x04:
			who = "group:"
		case 0x08:
			who = fmt.Sprintf("group:%d", id)
		case 0x10:
			who = "mask:"
		case 0x20:
			who = "other:"
		default:
			return "", fmt.Errorf("an ACL with an entry of unknown type %#x", tag)
		}
		perm := []byte("---")
		for i, bit := range []uint16{4, 2, 1} {
			if binary.LittleEndian.Uint16(b[2:])&bit != 0 {
				perm[i] = "rwx"[i]
			}
		}
		text = append(text, who+":"+string(perm))
	}
	return strings.Join(text, ","), nil
}
