# nfpm configuration of the package luna for heads. `make packages` sets the variables. STAGE is the directory that
# `make install-head` has created for the architecture ARCH and the version VERSION.
name: luna
arch: ${ARCH}
version: ${VERSION}
version_schema: none
maintainer: ClusterVision <support@clustervision.com>
vendor: ClusterVision
homepage: https://github.com/clustervision/luna
license: Apache-2.0
section: admin
priority: optional
description: |
  Luna boots and images the nodes of a cluster: the agent for heads
  A head runs one agent, which serves DHCP, TFTP, HTTP and a swarm to nodes.
  Several heads form a cluster: every head accepts every command, and the
  cluster continues to work if a head fails.

contents:
  - {src: "${STAGE}/usr", dst: /usr, type: tree, expand: true}
  - {dst: /etc/luna, type: dir, file_info: {mode: 0755}}
  - {src: "${STAGE}/etc/luna/agent.yaml", dst: /etc/luna/agent.yaml, type: config|noreplace, expand: true, file_info: {mode: 0644}}

# The agent needs the iPXE loaders and runs these programs: rsync and ssh copy hosts; xz, lz4 and lzop read the initrd
# of an image; systemctl reloads BIND. RHEL has one package with iPXE loaders, Fedora has a package for each
# architecture.
overrides:
  deb:
    depends: ["luna-client (= ${VERSION})", ipxe, rsync, openssh-client, xz-utils, lz4, init-system-helpers, systemd]
    recommends: [lzop]
    suggests: [ansible-core, bind9, checkpolicy, semodule-utils, "qemu-system-x86 | qemu-system-arm", "ovmf | qemu-efi-aarch64"]
    scripts: {postinstall: packaging/deb/postinst, preremove: packaging/deb/prerm, postremove: packaging/deb/postrm}
  rpm:
    depends: [/bin/sh, "luna-client = ${VERSION}", "(ipxe-bootimgs or ipxe-bootimgs-x86)", rsync, openssh-clients, xz, lz4, systemd]
    recommends: [lzop, checkpolicy, policycoreutils]
    suggests: [ansible-core, bind, qemu-kvm-core, "(edk2-ovmf or edk2-aarch64)"]
    scripts: {postinstall: packaging/rpm/post, preremove: packaging/rpm/preun, postremove: packaging/rpm/postun}

rpm:
  summary: Boot and image the nodes of a cluster, the agent for heads
  group: System Environment/Daemons
  compression: zstd
