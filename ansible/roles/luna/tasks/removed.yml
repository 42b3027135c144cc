---
# A head that answers leaves in order. Only a head that does not answer is removed by force.
- name: Remove the lost heads from the cluster
  ansible.builtin.command:
    argv: "{{ ['luna', 'head', 'remove', item] + ([] if luna_head_states[item] == 'alive' else ['--force']) }}"
  loop: "{{ luna_lost | select('in', luna_head_states) }}"
  vars:
    luna_head_states: "{{ (luna_cluster_status.stdout | from_json).heads | items2dict(key_name='name', value_name='state') }}"
  delegate_to: "{{ luna_existing_head }}"
  run_once: true
  changed_when: true

- name: Show the heads to remove
  ansible.builtin.debug:
    msg: "{{ item }} would be removed from the cluster"
  loop: "{{ luna_lost | select('in', luna_head_states) }}"
  vars:
    luna_head_states: "{{ (luna_cluster_status.stdout | from_json).heads | map(attribute='name') }}"
  run_once: true
  changed_when: true
  when: ansible_check_mode
