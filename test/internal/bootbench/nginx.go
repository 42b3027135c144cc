package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

const nginxConfig = `daemon off; user root; pid nginx.pid; error_log stderr; events {}
http { access_log off; sendfile on; send_timeout 600; server { listen 80; root .; } }
`

// bootScript is the script of a node. The kernel command line is the URL of the image.
const bootScript = `#!ipxe
kernel http://%[1]s/kernel http://%[1]s/image
initrd http://%[1]s/initrd
boot
`

// changeToNginx replaces the agents with nginx. dnsmasq on the first head answers DHCP and TFTP.
func (c *cluster) changeToNginx(ctx context.Context) error {
	files := tree{
		"nginx.conf": []byte(nginxConfig), "boot.ipxe": []byte("#!ipxe\nchain ${mac:hexraw}.ipxe\n"),
		"kernel": c.tree[kernelPath], "initrd": c.tree[initrdPath],
	}
	for _, m := range c.machines {
		head := c.Heads[m.turn%len(c.Heads)] // the most even split
		name := fmt.Sprintf("%x.ipxe", []byte(m.MAC()))
		files[name] = fmt.Appendf(nil, bootScript, head.Addr)
	}
	for _, h := range c.Heads {
		h.Agent.Kill9()
		if err := c.startNginx(ctx, h, files); err != nil {
			return err
		}
	}
	first := c.Heads[0]
	loader := "undionly.kpxe"
	if c.options.firmware() == lab.UEFI {
		loader = "snponly.efi"
	}
	_, err := first.Serve(ctx, "dnsmasq", lab.Listens("udp", 67, 69), "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null",
		"--log-facility=-", "--user=root", "--port=0", "--interface=eth0", "--pid-file=", "--no-ping", "--dhcp-authoritative",
		"--leasefile-ro", "--dhcp-sequential-ip", "--dhcp-range=10.30.64.1,10.30.127.255,255.255.0.0",
		"--enable-tftp", "--tftp-root=/usr/lib/ipxe", "--tftp-max=1000", "--dhcp-userclass=set:ipxe,iPXE",
		"--dhcp-boot=tag:!ipxe,"+loader, "--dhcp-boot=tag:ipxe,http://"+first.Addr.String()+"/boot.ipxe")
	return err
}

// startNginx serves the files, and the artifact that Luna has built.
func (c *cluster) startNginx(ctx context.Context, h *site.Head, files tree) error {
	dir := h.Dir() + "-nginx"
	if err := files.write(dir); err != nil {
		return err
	}
	if err := os.Link(c.imageOn(h), filepath.Join(dir, "image")); err != nil {
		return err
	}
	_, err := h.Serve(ctx, "nginx", lab.Listens("tcp", 80), "nginx", "-p", dir, "-c", "nginx.conf")
	return err
}

// installWithCurl unpacks the image during the download.
func installWithCurl(ctx context.Context, m machine, booted lab.Booted, root string) error {
	const script = `curl -sSf --noproxy '*' "$1" | zstd -dc | tar -x --numeric-owner -C "$2"`
	client := m.Command(ctx, "bash", "-o", "pipefail", "-c", script, "bash", booted.CommandLine, root)
	if out, err := client.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", m.Name(), err, out)
	}
	return nil
}
