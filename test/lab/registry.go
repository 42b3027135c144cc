package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Registry is Debian's docker-registry on a host, with plain HTTP.
type Registry struct {
	*Process
	host *Host
	// Address is the address and the port, as in docker://ADDRESS/IMAGE.
	Address string
}

// StartRegistry starts a registry at an address of the host, such as 127.0.0.1:5000, and waits until it answers. The
// settings are further lines of its configuration.
func (h *Host) StartRegistry(ctx context.Context, address string, settings ...string) (*Registry, error) {
	dir, err := os.MkdirTemp(h.lab.dir, h.name+"-registry")
	if err != nil {
		return nil, err
	}
	config := filepath.Join(dir, "config.yml")
	text := fmt.Sprintf("version: 0.1\nlog: {level: error}\nstorage: {filesystem: {rootdirectory: %q}}\nhttp: {addr: %q}\n", dir, address)
	if err := os.WriteFile(config, []byte(text+strings.Join(settings, "\n")), 0o600); err != nil {
		return nil, err
	}
	answers := func(*Process) error {
		return h.Command(ctx, "curl", "-s", "--noproxy", "*", "http://"+address+"/v2/").Run()
	}
	p, err := h.Serve(ctx, "registry", answers, "docker-registry", "serve", config)
	if err != nil {
		return nil, err
	}
	return &Registry{Process: p, host: h, Address: address}, nil
}

// Push stores trees as the layers of an image, such as "compute:1". It returns the source for luna osimage import.
func (r *Registry) Push(ctx context.Context, image string, trees ...string) (source string, err error) {
	layout, err := os.MkdirTemp(r.host.lab.dir, "layout")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(layout)
	local, source := layout+"/oci:image", "docker://"+r.Address+"/"+image
	commands := [][]string{{"umoci", "init", "--layout", layout + "/oci"}, {"umoci", "new", "--image", local}}
	for _, tree := range trees {
		commands = append(commands,
			[]string{"tar", "-C", tree, "--numeric-owner", "--xattrs", "--xattrs-include=*", "-cf", layout + "/layer.tar", "."},
			[]string{"umoci", "raw", "add-layer", "--image", local, layout + "/layer.tar"})
	}
	for _, argv := range append(commands, []string{"skopeo", "--insecure-policy", "copy", "--quiet", "--dest-tls-verify=false", "oci:" + local, source}) {
		if out, err := r.host.Command(ctx, argv...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("lab: push %s: %s: %w: %s", image, argv[0], err, out)
		}
	}
	return source, nil
}
