---
# The role uses only ansible-core, so the module ansible.posix.firewalld is not available.
- name: Check whether firewalld runs
  ansible.builtin.command: firewall-cmd --state
  register: luna_firewalld
  changed_when: false
  failed_when: false
  check_mode: false

- name: List the open services
  ansible.builtin.command:
    argv: "{{ ['firewall-cmd', '--permanent', '--list-services'] + luna_zone }}"
  register: luna_open
  changed_when: false
  check_mode: false
  when: luna_firewalld.rc | default(1) == 0

- name: Open the services of Luna
  ansible.builtin.command:
    argv: "{{ ['firewall-cmd', '--permanent', '--add-service', item] + luna_zone }}"
  loop: "{{ ['luna-head'] if luna_witness | bool else ['luna-head', 'luna'] }}"
  notify: Reload firewalld
  changed_when: true
  when: luna_firewalld.rc | default(1) == 0 and item not in luna_open.stdout.split()

- name: Show the services to open
  ansible.builtin.debug:
    msg: "the firewalld service {{ item }} would be opened"
  loop: "{{ ['luna-head'] if luna_witness | bool else ['luna-head', 'luna'] }}"
  changed_when: true
  when: ansible_check_mode and luna_firewalld.rc | default(1) == 0 and item not in luna_open.stdout.split()

- name: Reload firewalld before heads join
  ansible.builtin.meta: flush_handlers
