---
# Install the newest packages of the repository on all heads, one head at a time. Nodes can boot during the upgrade. For
# package files (luna_packages), use site.yml.
- name: Upgrade the heads
  hosts: luna_heads
  become: true
  serial: 1
  any_errors_fatal: true
  vars:
    luna_version: latest
  roles:
    - role: clustervision.luna.luna
