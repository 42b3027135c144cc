---
- name: Read the cluster status
  ansible.builtin.command: luna cluster status --output json
  register: luna_status_output
  changed_when: false
  failed_when: false  # Luna is not installed, the agent does not run, or the machine belongs to no cluster
  check_mode: false

- name: Check for an identity if the agent does not answer
  ansible.builtin.stat:
    path: "{{ luna_data_dir }}/identity.json"
    get_checksum: false
  register: luna_identity
  when: not luna_answers

- name: Check whether the clock is synchronized
  ansible.builtin.command: timedatectl show --property NTPSynchronized --value
  register: luna_clock
  changed_when: false
  failed_when: false  # no systemd-timedated, such as in a container
  check_mode: false
  when: luna_wanted

- name: Warn about a clock that is not synchronized
  ansible.builtin.debug:
    msg: >-
      WARNING: the clock of {{ inventory_hostname }} is not synchronized. A head whose clock is wrong by more than a minute cannot
      join. Configure chrony or systemd-timesyncd.
  when: luna_wanted and luna_clock.stdout | default('') == 'no'
