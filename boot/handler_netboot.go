package boot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/kernopts"
)

// netbootScript has the data of the script that starts a netboot entry.
type netbootScript struct {
	script
	Entry                *inventory.Netboot
	EFI, Kernel, Initrds []inventory.NetbootFile
	KernelOptions        []string // without initrd=, because the script gives the initrds its own names
	IsPermanent          bool     // a restart would start the entry again
	FailurePath          string
}

// netbootOf returns the entry for a request of a node, with a ticket that has passed CheckTicket.
func netbootOf(inv *inventory.Inventory, n *inventory.Node, ticket string) (*inventory.Netboot, bool) {
	if entry, ok := inv.StartedNetboot(n, timeOf(ticket)); ok {
		return entry, true
	}
	return inv.NextNetboot(n)
}

// sendsToDisk reports whether the next boot of a node is from its disk.
func (s Site) sendsToDisk(n *inventory.Node) bool {
	_, hasEntry := s.Inventory.NextNetboot(n)
	return !hasEntry && s.Inventory.BootsLocally(n)
}

// netbootScript returns the iPXE script that starts an entry.
func (s Site) netbootScript(n *inventory.Node, entry *inventory.Netboot, ticket string) string {
	data := netbootScript{
		script: s.script(n.MAC, ticket, s.networkOf(n)), Entry: entry,
		EFI: inventory.NetbootFiles(entry.EFI), Kernel: inventory.NetbootFiles(entry.Kernel), Initrds: inventory.NetbootFiles(entry.Initrd),
		FailurePath: "/netboot-failed/" + entry.Name + "?ticket=" + ticket,
	}
	data.Node = n.Name
	data.KernelOptions = slices.DeleteFunc(kernopts.Split(entry.KernOpts), method.NamesInitrd)
	permanent, _ := s.Inventory.PermanentNetboot(n)
	data.IsPermanent = entry == permanent && !entry.Installs()
	return render("netboot.ipxe", data)
}

// checkNetboot returns an error if a node cannot start an entry. arch is the architecture of its iPXE, or "".
func checkNetboot(inv *inventory.Inventory, n *inventory.Node, entry *inventory.Netboot, arch string) error {
	if address := (Site{Inventory: inv}).bootAddress(n); address.IsValid() {
		if why := Withheld(inv, n, address.Addr()); why != "" {
			return errors.New(why)
		}
	}
	program, isUploaded := method.ProgramOf(inv, entry.EFI)
	needsUEFI := isUploaded && !program.Linux && entry.Kernel == ""
	if needsUEFI && processors[arch] != "" && arch != program.EFI {
		return fmt.Errorf(released.OfEntry+"%s' cannot start: it needs UEFI for %s, but the machine has a BIOS or another architecture", entry.Name, program.EFI)
	}
	g, _ := inv.GroupByID(n.Group) // each node has a group
	return cmp.Or(method.CheckNetbootChain(inv, g, entry), method.CheckNetbootFiles(inv, entry))
}

// netbootFiles serves netboot entries.
type netbootFiles struct{ *Handler }

// start answers a request for the boot script. The heads record the start first, so that a selection works once.
func (h netbootFiles) start(w http.ResponseWriter, r *http.Request, s Site, n *inventory.Node, entry *inventory.Netboot) {
	if r.Method == http.MethodHead {
		return
	}
	ticket := r.URL.Query().Get("ticket")
	if err := checkNetboot(s.Inventory, n, entry, r.URL.Query().Get("arch")); err != nil {
		h.Report(n, plan.Report{Stage: inventory.StageRequest, Failed: true, Message: err.Error()})
		wait := s.script(n.MAC, ticket, s.networkOf(n))
		wait.Node, wait.Reason = n.Name, err.Error()
		send(w, plain, []byte(render("wait.ipxe", wait)))
		return
	}
	if !h.hasAll(w, entry) {
		return
	}
	_, hasStarted := s.Inventory.StartedNetboot(n, timeOf(ticket))
	if !hasStarted && s.Inventory.MustRecordStart(n, entry) {
		ctx, cancel := context.WithTimeout(r.Context(), bindTimeout)
		defer cancel()
		start := inventory.NetbootStart{Entry: entry.ID, Ticket: timeOf(ticket)}
		if err := h.StartNetboot(ctx, inventory.StartNetboot{MAC: cardOf(ticket), NetbootStart: start}, remote(r)); err != nil {
			refuse(w, http.StatusServiceUnavailable, "the start of netboot entry '%s' cannot be recorded: %v", entry.Name, err)
			return
		}
		// The next boot must get another ticket, however quickly it follows.
		nextSecond := time.Unix(int64(start.Ticket)+1, 0)
		time.Sleep(min(nextSecond.Sub(h.Now()), time.Second))
	}
	h.Report(n, plan.Report{Stage: inventory.StageRequest, Message: history.NetbootMessage(entry)})
	send(w, plain, []byte(s.netbootScript(n, entry, ticket)))
}

// hasAll reports whether this head has all files of an entry, and refuses the request if not. A started program cannot ask another head.
func (h netbootFiles) hasAll(w http.ResponseWriter, entry *inventory.Netboot) bool {
	for _, f := range entry.AllFiles() {
		if _, ok := h.Files.Path(f.SHA256); !ok {
			refuse(w, http.StatusNotFound, "this head does not hold %s of netboot entry '%s' (yet): ask another head", f.Name, entry.Name)
			return false
		}
	}
	return true
}

// entry returns the entry in the path, or refuses the request.
func (h netbootFiles) entry(w http.ResponseWriter, r *http.Request) (*inventory.Netboot, bool) {
	entry, ok := h.View().Netboot(r.PathValue("entry"))
	if !ok {
		refuse(w, http.StatusNotFound, "no netboot entry has that name")
	}
	return entry, ok
}

// file answers with a file of an entry. The script has no name, so that it can load each file by a relative URL.
func (h netbootFiles) file(w http.ResponseWriter, r *http.Request) {
	entry, ok := h.entry(w, r)
	if !ok || !h.hasAll(w, entry) {
		return
	}
	name := r.PathValue("file")
	if name == "" && entry.Script != "" {
		send(w, plain, []byte(entry.Script+"\n"))
		return
	}
	files := entry.AllFiles()
	at := slices.IndexFunc(files, func(f inventory.NetbootFile) bool { return f.Name == name })
	if at < 0 {
		refuse(w, http.StatusNotFound, "netboot entry '%s' has no such file", entry.Name)
		return
	}
	a := inventory.Artifact{SHA256: files[at].SHA256}
	upload, ok := h.View().Upload(a.SHA256)
	if !ok { // the store also has the images, which are secret
		refuse(w, http.StatusNotFound, "nobody has uploaded that file")
		return
	}
	a.Size = upload.Size
	h.serve(h.Queue.Response(w, r, h.View()), r, a)
}

// failed receives the report of iPXE that an entry has not started, or has ended with an error.
func (h netbootFiles) failed(w http.ResponseWriter, r *http.Request) {
	mac, err := h.machine(r.URL.Query().Get("ticket"))
	if err != nil {
		refuse(w, http.StatusForbidden, "%v", err)
		return
	}
	entry, ok := h.entry(w, r)
	if !ok {
		return
	}
	firmware := "a BIOS"
	if r.URL.Query().Get("platform") == "efi" {
		firmware = "UEFI"
	}
	if n, ok := h.View().NodeByMAC(mac); ok && r.Method != http.MethodHead {
		text := fmt.Sprintf(released.OfEntry+"%s' has failed: it does not start with %s, or it has ended with an error. The console has the details", entry.Name, firmware)
		h.Report(n, plan.Report{Stage: inventory.StageRequest, Failed: true, Message: text})
	}
	send(w, plain, []byte("recorded\n"))
}
