package e94f7f4

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"

	"github.com/clustervision/luna/inventory"
)

// snapshotFormat is the format of a converted snapshot: the format of 033978d.
const snapshotFormat = 1

// record is a line of a snapshot after the header.
type record struct {
	Table  string `json:"t"`
	Object object `json:"o"`
}

// CopySnapshot copies a snapshot of the inventory. A snapshot of e94f7f4 is converted, and every other input stays unchanged.
//
// The version in the header does not identify the release: e94f7f4 writes 1 until all its heads support format 2. But only
// e94f7f4 has the field "services" in the cluster, which is the third line.
func CopySnapshot(w io.Writer, r io.Reader) (err error) {
	lines := bufio.NewReader(r)
	var start, line []byte
	for range 3 {
		if line, err = lines.ReadBytes('\n'); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		start = append(start, line...)
	}
	r = io.MultiReader(bytes.NewReader(start), lines)
	var cluster record
	if decode(line, &cluster) != nil || cluster.Table != "cluster" || cluster.Object["services"] == nil {
		_, err = io.Copy(w, r)
		return err
	}
	frontend, _ := netip.ParseAddr(fmt.Sprint(cluster.Object["frontend_address"])) // inventory.Read reports an invalid address
	return converter{frontend}.copy(w, r)
}

// converter converts stored objects. New settings get the values that keep the behaviour of e94f7f4. An object in the change
// log is converted like the object itself, because an undo compares the two.
type converter struct {
	frontend netip.Addr
}

func (c converter) copy(w io.Writer, r io.Reader) error {
	dec := json.NewDecoder(r)
	enc := json.NewEncoder(w)
	dec.UseNumber()
	var header struct {
		Format  string `json:"format"`
		Version int    `json:"v"`
		Index   uint64 `json:"index"`
	}
	if err := dec.Decode(&header); err != nil {
		return err
	}
	header.Version = snapshotFormat
	err := enc.Encode(header)
	for err == nil {
		var rec record
		if err = dec.Decode(&rec); errors.Is(err, io.EOF) {
			return nil
		} else if err == nil {
			c.convert(rec.Table, rec.Object)
			err = enc.Encode(rec)
		}
	}
	return err
}

func (c converter) convert(table string, v any) {
	o, _ := v.(object)
	if o == nil {
		return
	}
	switch table {
	case "sequence":
		o["format"] = snapshotFormat
	case "cluster":
		services, _ := o["services"].(object)
		maps.Copy(o, services)
		delete(o, "services")
		delete(o, "seed_seconds")
		o["dns"] = false // the name server of the site may use the port
	case "network":
		c.network(o)
	case "osimage":
		o["keep_identity"] = true // the SSH host keys of the nodes must not change
	case "group":
		for _, script := range []string{"prescript", "partscript", "postscript"} {
			if o[script] == "" {
				o[script] = nil // the stored form of an empty text
			}
		}
	case "node":
		interfaces, _ := o["interfaces"].(object)
		for _, i := range interfaces {
			addresses, _ := i.(object)
			rename(addresses, "v4", "4")
			rename(addresses, "v6", "6")
		}
	case "log":
		changes, _ := o["changes"].([]any)
		for _, v := range changes {
			change, _ := v.(object)
			of, _ := change["object"].(string)
			c.convert(of, change["before"])
			c.convert(of, change["after"])
		}
	}
}

// network converts a network. In e94f7f4, the frontend address was the gateway of its network.
func (c converter) network(o object) {
	rename(o, "prefix", "network")
	rename(o, "reserved", "reservedips")
	rename(o, "range", "dhcp_range")
	o["dhcp_range"] = rangeText(o["dhcp_range"])
	prefix, err := netip.ParsePrefix(fmt.Sprint(o["network"]))
	if err != nil {
		return // inventory.Read reports the error
	}
	if first, last := inventory.Hosts(prefix); (inventory.AddrRange{Start: first, End: last}).Contains(c.frontend) {
		o["gateway"] = c.frontend
	}
}
