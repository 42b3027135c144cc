# nfpm configuration of the package luna-client: the command line for heads, images and administrators. See luna.yaml.
name: luna-client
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
  Luna boots and images the nodes of a cluster: the command line
  The programs luna, lpower and lchroot, with manual and completion. The
  programs connect to the local agent, or to any head with a credential.

contents:
  - {src: "${STAGE}/usr", dst: /usr, type: tree, expand: true}
  # Not of the type config: dpkg would keep the file after a removal, and nodeset -L would fail.
  - {src: "${STAGE}/etc/clustershell/groups.conf.d/luna-client.conf", dst: /etc/clustershell/groups.conf.d/luna-client.conf, expand: true}

scripts:
  preinstall: packaging/slurm/move-pipe

rpm:
  summary: Boot and image the nodes of a cluster, the command line
  group: System Environment/Base
  compression: zstd
