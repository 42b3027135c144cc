package observe

import (
	"cmp"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

// transfer is a file that a machine reads from the local head. A nil transfer records nothing.
type transfer struct {
	observer *Observer
	machine  *machine
	event    *api.Event
}

// read records the start of a transfer to the machine with a boot ticket, or else with an address. For other machines, read
// returns nil.
func (o *Observer) read(file, ticket string, from netip.Addr, size int64, refused bool) *transfer {
	mac := o.macOf(ticket, from, refused)
	if mac == "" {
		return nil
	}
	if ticket != "" {
		file = strings.Replace(file, ticket, "TICKET", 1)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	m, e := o.begin(api.Event{Type: api.EventFile, MAC: mac, Address: from, File: file, Size: size})
	return &transfer{o, m, e}
}

// macOf returns the MAC address of a machine, or "". On a running node, each user can send requests that the head refuses. The file
// names in such requests could mislead an administrator, and many requests would replace the events of the last boot. So such
// requests do not belong to the node.
func (o *Observer) macOf(ticket string, from netip.Addr, refused bool) inventory.MAC {
	inv := o.view()
	if c, ok := inv.Cluster(); ok && ticket != "" {
		if mac, err := boot.CheckTicket(c.Secrets, ticket, time.Now()); err == nil {
			return mac
		}
	}
	if owner, ok := inv.Owner(from); ok && owner.Type == inventory.OwnerNode {
		if status, ok := inv.Status(owner.ID); ok && refused && status.MayRun() {
			return ""
		}
		if n, ok := inv.NodeByID(owner.ID); ok {
			return n.MAC
		}
	}
	if l, ok := inv.LeaseAt(from); ok {
		return l.MAC
	}
	return ""
}

func (t *transfer) sent(n int64) {
	if t != nil {
		t.observer.mu.Lock()
		defer t.observer.mu.Unlock()
		t.event.Sent += n
	}
}

// end records the end of the transfer. The transfer has failed if there is a problem, or if the machine has read only a part of
// the file. UEFI requests the size of a file first, and then aborts the transfer: this is no failure.
func (t *transfer) end(problem string) {
	if t == nil {
		return
	}
	t.observer.mu.Lock()
	defer t.observer.mu.Unlock()
	e := t.event
	if problem == "" && e.Sent > 0 && e.Sent < e.Size {
		problem = "the machine closed the connection before the end of the file"
	}
	e.Last, e.Failed, e.Message = t.observer.now().UTC(), problem != "", shorten(problem)
	t.machine.end(e)
}

// WatchHTTP records the boot scripts, loaders, kernels and initrds in the answers of the handler, and all refused requests.
func (o *Observer) WatchHTTP(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodHead {
			next.ServeHTTP(w, r)
			return
		}
		out := &response{ResponseWriter: w, observer: o, request: r}
		defer func() { out.transfer.end(out.refusal) }()
		next.ServeHTTP(out, r)
	})
}

// response counts the bytes of an answer.
type response struct {
	http.ResponseWriter
	observer *Observer
	request  *http.Request

	began    bool
	transfer *transfer
	refused  bool
	refusal  string // body of an error
}

// Unwrap supports Flush of http.ResponseController.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *response) WriteHeader(status int) {
	w.begin(status)
	w.ResponseWriter.WriteHeader(status)
}

// begin records the start of the answer.
func (w *response) begin(status int) {
	if w.began {
		return
	}
	w.began, w.refused = true, status >= http.StatusBadRequest
	path, query := w.request.URL.Path, w.request.URL.Query()
	step := query.Get("step")
	isScript := path == "/luna" && (step == "boot" || step == "discovery")
	if boot.IsOptional(path) || !w.refused && !isScript && !boot.IsFirmwareFile(path) {
		return
	}
	if step != "" {
		path += "?step=" + step
	}
	size, ticket := int64(0), cmp.Or(query.Get("ticket"), boot.TicketIn(path))
	if !w.refused {
		size, _ = strconv.ParseInt(w.Header().Get("Content-Length"), 10, 64) // 0: the length is unknown
	}
	from, _ := netip.ParseAddrPort(w.request.RemoteAddr)
	w.transfer = w.observer.read(path, ticket, from.Addr().Unmap(), size, w.refused)
}

func (w *response) Write(b []byte) (int, error) {
	w.begin(http.StatusOK)
	if w.refused && len(w.refusal) < maxText {
		w.refusal += string(b[:min(len(b), maxText)])
	}
	n, err := w.ResponseWriter.Write(b)
	w.observer.HTTPBytes.Add(int64(n))
	w.transfer.sent(int64(n))
	return n, err
}

// ReadFrom passes the reader on, so that the kernel copies files to the connection (sendfile).
func (w *response) ReadFrom(r io.Reader) (int64, error) {
	w.begin(http.StatusOK)
	n, err := io.Copy(w.ResponseWriter, r)
	w.observer.HTTPBytes.Add(n)
	w.transfer.sent(n)
	return n, err
}

// OpenFunc opens a file for the machine with the address.
type OpenFunc func(name string, from netip.Addr) (io.ReadSeekCloser, error)

// WatchTFTP records the files that machines open with the function, and all refused requests.
func (o *Observer) WatchTFTP(open OpenFunc) OpenFunc {
	return func(name string, from netip.Addr) (io.ReadSeekCloser, error) {
		f, err := open(name, from)
		name, _, _ = strings.Cut(name, "?")
		if boot.IsOptional(name) {
			return f, err
		}
		ticket := boot.TicketIn(name)
		if err != nil {
			problem := cmp.Or(strings.TrimPrefix(err.Error(), name+": "), "the file does not exist")
			o.read(name, ticket, from, 0, true).end(problem)
			return nil, err
		}
		size, err := f.Seek(0, io.SeekEnd)
		if err == nil {
			_, err = f.Seek(0, io.SeekStart)
		}
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		return &watchedFile{ReadSeekCloser: f, bytes: &o.TFTPBytes, transfer: o.read(name, ticket, from, size, false)}, nil
	}
}

// watchedFile counts the bytes that the TFTP server reads.
type watchedFile struct {
	io.ReadSeekCloser
	bytes    *atomic.Int64
	transfer *transfer
	problem  string
}

func (f *watchedFile) Read(b []byte) (int, error) {
	n, err := f.ReadSeekCloser.Read(b)
	f.bytes.Add(int64(n))
	f.transfer.sent(int64(n))
	return n, err
}

// Abort records the reason why the TFTP server could not send the file.
func (f *watchedFile) Abort(err error) {
	f.problem = err.Error()
	if failed, ok := errors.AsType[net.Error](err); ok && failed.Timeout() {
		f.problem = "the machine does not confirm the data: check the firewalls for UDP between the head and the machine"
	}
}

// Close records the end of the transfer.
func (f *watchedFile) Close() error {
	f.transfer.end(f.problem)
	return f.ReadSeekCloser.Close()
}
