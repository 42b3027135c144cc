package system

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"regexp"
	"strings"

	"github.com/clustervision/luna/installer/tree"
)

// Files with names that storage servers and file systems use to distinguish machines. Packages create the files
// during their installation, so all nodes of an image would have the same names.
const (
	initiatorFile = "etc/iscsi/initiatorname.iscsi"
	hostNQNFile   = "etc/nvme/hostnqn"
	nvmeIDFile    = "etc/nvme/hostid"
	hostIDFile    = "etc/hostid" // of gethostid(3), used by ZFS
)

// writeStorageNames replaces the iSCSI initiator name, the NVMe host name and the host ID of the tree with
// values derived from the machine-id of the node. Two machines with the same name can damage shared storage.
// Missing files are not created.
func writeStorageNames(t tree.Tree, machineID string) error {
	if t.Has(initiatorFile) {
		// The text is empty if the file is a link out of the tree.
		old, _ := t.Root.ReadFile(initiatorFile)
		if err := t.Replace(initiatorFile, initiatorName(string(old), machineID)); err != nil {
			return err
		}
	}
	// The two files must match, because the kernel refuses a host ID with two host names.
	if t.Has(hostNQNFile, nvmeIDFile) {
		id := deriveID(machineID, "nvme", 16)
		uuid := formatUUID(id, 4)
		if err := t.Replace(hostNQNFile, "nqn.2014-08.org.nvmexpress:uuid:"+uuid+"\n"); err != nil {
			return err
		}
		if err := t.Replace(nvmeIDFile, uuid+"\n"); err != nil {
			return err
		}
	}
	if t.Has(hostIDFile) {
		id := binary.NativeEndian.Uint32(deriveID(machineID, "hostid", 4))
		return t.Replace(hostIDFile, string(binary.NativeEndian.AppendUint32(nil, max(id, 1)))) // 0 means: no host ID
	}
	return nil
}

// deriveID returns size bytes for one purpose. The machine-id cannot be computed from the result, because
// machine-id(5) forbids to show the machine-id on the network.
func deriveID(machineID, purpose string, size int) []byte {
	h := hmac.New(sha256.New, []byte(machineID))
	h.Write([]byte("luna " + purpose))
	return h.Sum(nil)[:size]
}

var (
	// initiatorRE matches lines that set the name. With GenerateName Debian creates a random name at the first
	// boot.
	initiatorRE = regexp.MustCompile(`(?m)^[ \t]*(?:InitiatorName|GenerateName)[ \t]*=[ \t]*(.*)\n?`)
	iqnRE       = regexp.MustCompile(`^iqn\.[^:\s]+:(?:[^\s]*:)?`)
)

// initiatorName returns the text of initiatorFile with the name of the node. The prefix of the name, up to the
// last colon, and all other lines are kept.
func initiatorName(old, machineID string) string {
	prefix := "iqn.2005-03.org.open-iscsi:"
	for _, line := range initiatorRE.FindAllStringSubmatch(old, -1) {
		if p := iqnRE.FindString(line[1]); p != "" {
			prefix = p
			break
		}
	}
	rest := initiatorRE.ReplaceAllString(old, "")
	if rest != "" && !strings.HasSuffix(rest, "\n") {
		rest += "\n"
	}
	return fmt.Sprintf("%sInitiatorName=%s%x\n", rest, prefix, deriveID(machineID, "iscsi", 8))
}
