---
namespace: clustervision
name: luna
version: 3.0.0
readme: README.md
authors:
  - ClusterVision (https://github.com/clustervision)
description: Manage the heads, the inventory and the images of a Luna cluster
license:
  - Apache-2.0
tags:
  - infrastructure
  - hpc
  - provisioning
  - cluster
  - linux
dependencies: {}
repository: https://github.com/clustervision/luna
documentation: https://github.com/clustervision/luna/blob/main/docs/ansible.md
homepage: https://github.com/clustervision/luna
issues: https://github.com/clustervision/luna/issues
build_ignore:
  - install.sh
  - .ansible
  - .cache
  - "*.tar.gz"
  - "**/__pycache__"
