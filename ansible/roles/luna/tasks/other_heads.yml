---
- name: Ask the heads outside the play for the cluster status
  ansible.builtin.command: luna cluster status --output json
  delegate_to: "{{ item }}"
  loop: "{{ luna_heads | reject('in', ansible_play_batch) | list }}"
  register: luna_other_status
  when: inventory_hostname == ansible_play_batch | first  # run_once would end the play if a head cannot be reached
  changed_when: false
  failed_when: false
  ignore_unreachable: true
  check_mode: false

- name: Check for an identity on the heads outside the play
  ansible.builtin.stat:
    path: "{{ luna_data_dir }}/identity.json"
    get_checksum: false
  delegate_to: "{{ item }}"
  loop: "{{ luna_heads | reject('in', ansible_play_batch) | list }}"
  register: luna_identities
  when: inventory_hostname == ansible_play_batch | first
  ignore_unreachable: true

- name: List the heads outside the play that answer
  ansible.builtin.set_fact:
    luna_other_heads: "{{ luna_other_status.results | selectattr('rc', 'defined') | selectattr('rc', 'eq', 0) | map(attribute='item') }}"
  run_once: true

- name: Refuse to create a second cluster
  ansible.builtin.assert:
    that: luna_other_heads | length > 0 or (luna_silent | length == 0 and luna_unreachable | length == 0)
    fail_msg: >-
      A cluster may exist on these heads: {{ (luna_silent | map('regex_replace', '$', ' (the agent does not answer)')
      + luna_unreachable | map('regex_replace', '$', ' (cannot be reached)')) | join(', ') }}.
      Start these machines. If a head is lost for good, remove the head from the inventory.
    quiet: true
  vars:
    luna_silent: >-
      {{ luna_machine_states | dict2items | selectattr('value', 'eq', 'silent') | map(attribute='key')
         + luna_identities.results | selectattr('stat', 'defined') | selectattr('stat.exists') | map(attribute='item') }}
    luna_unreachable: "{{ luna_identities.results | rejectattr('stat', 'defined') | map(attribute='item') }}"
  run_once: true
