---
galaxy_info:
  author: ClusterVision
  description: Install the heads of a Luna cluster, upgrade the heads one at a time, and remove heads
  company: ClusterVision
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
    - name: Ubuntu
      versions: [jammy]
    - name: EL
      versions: ["8", "9"]
  galaxy_tags: [hpc, provisioning, cluster]
dependencies: []
