---
- name: Check that the agent answers before the head leaves
  ansible.builtin.assert:
    that: luna_answers or not luna_member
    fail_msg: >-
      {{ inventory_hostname }} belongs to a cluster, but its agent does not answer. Start the agent, and run the playbook again.
      If the agent cannot start, add the name of the head to luna_removed_heads of the remaining heads, and delete the content
      of {{ luna_data_dir }} on {{ inventory_hostname }}.
    quiet: true

- name: Leave the cluster
  ansible.builtin.command:
    argv: [luna, leave, --wait, "{{ luna_drain_wait }}"]
  throttle: 1
  changed_when: true
  when: luna_answers

- name: Check whether the agent is installed
  ansible.builtin.stat:
    path: /usr/lib/systemd/system/luna.service
    get_checksum: false
  register: luna_program

- name: Stop the agent
  ansible.builtin.systemd:
    name: luna.service
    enabled: false
    state: stopped
  when: luna_program.stat.exists

- name: Remove the package
  ansible.builtin.package:
    name: luna
    state: absent

- name: Empty the data directory
  ansible.builtin.command:
    argv: [find, "{{ luna_data_dir }}", -mindepth, "1", -delete, -printf, "."]
    removes: "{{ luna_data_dir }}"
  register: luna_deleted_files
  changed_when: luna_deleted_files.stdout != ''
  when: luna_wipe | bool

- name: Show the planned removal
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }} would leave the cluster"
  changed_when: true
  when: ansible_check_mode and luna_answers
