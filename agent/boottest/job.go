package boottest

import (
	"cmp"
	"crypto/ed25519"
	"encoding/pem"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/backup"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/plan"
)

// job is the input of the child process.
type job struct {
	api.TestOptions
	Hardware hardware
	Node     string
	Root     string // the place of the root that the node must have
	Key      []byte // private SSH key of root

	Backup    []byte
	Artifacts map[string]string // paths by SHA-256
	Head      string
	Address   netip.Prefix // of the head
	MTU       int
	DataDir   string // of the real head
	IPXEDirs  []string
	Installer string

	checks   []api.TestCheck // results that need no machine
	unproven []string
}

func (t Test) newJob(s subject, v inventory.ImageVersion, h hardware) (*job, error) {
	c, err := newCluster(t.Inventory, t.OSImage, s)
	if err != nil {
		return nil, err
	}
	private, public, err := newKey()
	if err != nil {
		return nil, err
	}
	h.MAC = string(c.node.MAC)
	j := &job{
		TestOptions: t.TestOptions, Hardware: h, Node: c.node.Name, Root: method.Root(c.group.GroupSettings), Key: private,
		Artifacts: map[string]string{}, Head: t.Config.Name, DataDir: t.Config.DataDir, IPXEDirs: t.Config.IPXEDirs, Installer: t.Config.Installer,
		unproven: unproven(c, h),
	}
	j.Port = cmp.Or(j.Port, filesync.DefaultPort)
	for _, a := range v.Artifacts() {
		j.Artifacts[a.SHA256] = t.Path(a.SHA256)
	}
	j.Address, j.MTU = c.copyNetworks(j.Head)
	c.copyCluster(j.Address.Addr())
	c.copyNode(v, h)
	for _, problem := range c.copySetup(public) {
		check := failed("template", problem)
		if s.node == nil {
			check = notChecked("template", "the group has no node, whose variables the template may need: "+problem)
		}
		j.checks = append(j.checks, check)
	}
	if j.Root == plan.RootCompressed && !method.IsCompressed(&c.group, &v) {
		j.Root = plan.RootTmpfs // the check of the installation fails, with the remedy
	}
	inv := c.commit()
	own, _ := inv.Cluster()
	j.Backup, err = backup.Make(backup.Header{Cluster: own.UUID, Head: j.Head, Index: inv.Index, Taken: time.Now().UTC()}, inv)
	return j, err
}

func newKey() (private []byte, public string, _ error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, "", err
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		return nil, "", err
	}
	block, err := ssh.MarshalPrivateKey(key, ownName)
	if err != nil {
		return nil, "", err
	}
	return pem.EncodeToMemory(block), strings.TrimSpace(string(ssh.MarshalAuthorizedKey(signer.PublicKey()))), nil
}

// unproven lists the differences between the machine and a real node.
func unproven(c *cluster, h hardware) []string {
	list := []string{
		"firmware, BMCs, network cards, disk controllers and GPUs, with their drivers",
		"switches, shared file systems and the other servers of the site",
	}
	var others []string
	for _, i := range c.group.Interfaces {
		if i.Name != inventory.BootIF && i.Name != inventory.BMC {
			others = append(others, i.Name)
		}
	}
	if others != nil {
		list = append(list, "the interfaces "+strings.Join(others, ", "))
	}
	own := templates.FilesOf(&c.real.Inventory, &c.node)
	for f := range c.real.Files() {
		if scope, _ := inventory.SplitFileName(f.Name); scope != "" && scope[0] != '%' && !slices.Contains(own, f) {
			list = append(list, "the files of other nodes and tags, such as "+f.Name+": use --node")
			break
		}
	}
	if h.layout != "" {
		list = append(list, "the disk selection and the sizes in the disk layout")
	}
	if method.Root(c.group.GroupSettings) == plan.RootScript {
		list = append(list, "a boot from the disk that the scripts have installed")
	}
	switch {
	case h.SecureBoot:
		list = append(list, "the keys and revocations for Secure Boot in the firmware of the nodes")
	case c.group.Chain() != "":
		list = append(list, "Secure Boot")
	case !h.UEFI:
		list = append(list, "a boot with UEFI: use --firmware uefi")
	}
	return list
}
