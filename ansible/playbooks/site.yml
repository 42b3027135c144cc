---
# Make all machines of the group luna_heads heads of one cluster. Run the playbook again after each change of the inventory.
# The role changes only the differences.
- name: Install and configure the heads
  hosts: luna_heads
  become: true
  roles:
    - role: clustervision.luna.luna
