package lab

import (
	"context"
	_ "embed"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
)

//go:embed bridgemib.py
var bridgeMIB string

// SNMP starts snmpd for the switch of a network. The switch has the real forwarding table of the bridge. The name of a port is
// the name of the host or the node with ".0", and the name of a trunk is trunkN.0 or trunkN.1. config has the lines of
// snmpd.conf for the access. SNMP waits until snmpd is ready.
func (l *Lab) SNMP(ctx context.Context, network string, address netip.Prefix, config string) (*Process, error) {
	bridge, err := l.network(ctx, network)
	if err != nil {
		return nil, err
	}
	if err := ip(ctx, l.bridges(), fmt.Sprintf("address add %s dev %s", address, bridge)); err != nil {
		return nil, err
	}
	dir := filepath.Join(l.dir, "snmp-"+network)
	script, file, logPath := filepath.Join(dir, "bridgemib.py"), filepath.Join(dir, "snmpd.conf"), filepath.Join(l.dir, "snmp-"+network+".log")
	config += fmt.Sprintf("agentaddress udp:%s:161\nsysName %s\npass_persist .1.3.6.1.2.1.17 /usr/bin/python3 %s %s\n", address.Addr(), network, script, bridge)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("lab: %w", err)
	}
	for path, text := range map[string]string{script: bridgeMIB, file: config} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return nil, fmt.Errorf("lab: %w", err)
		}
	}
	log, err := os.Create(logPath)
	if err != nil {
		return nil, fmt.Errorf("lab: %w", err)
	}
	defer log.Close() // the process has a copy
	// The process runs until the lab is closed, so the context of the caller is not used.
	cmd := inNamespace(context.Background(), l.bridges(), []string{"snmpd", "-f", "-Lo", "-C", "-c", file})
	cmd.Env = append(os.Environ(), "SNMP_PERSISTENT_DIR="+dir)
	cmd.Stdout, cmd.Stderr = log, log
	if err := Delay(cmd); err != nil {
		return nil, err
	}
	p, err := l.start("snmpd-"+network, l.bridges(), logPath, cmd)
	if err != nil {
		return nil, err
	}
	// All switches share a namespace, so an open port can belong to another snmpd. The version appears in the log after the port is open.
	return p, p.await(ctx, logs("NET-SNMP version"))
}
