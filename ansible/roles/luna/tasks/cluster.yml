---
- name: Read the cluster status after the installation
  ansible.builtin.command: luna cluster status --output json
  register: luna_new_status
  changed_when: false
  failed_when: luna_new_status.rc != 0 and luna_member and not ansible_check_mode
  check_mode: false
  when: luna_wanted and not luna_answers

- name: Store the cluster status
  ansible.builtin.set_fact:
    luna_status_output: "{{ luna_new_status }}"
  when: luna_new_status is not skipped

- name: Determine the state of this machine
  ansible.builtin.set_fact:
    luna_machine_state: "{{ 'leaving' if not luna_wanted else 'head' if luna_answers else 'silent' if luna_member else 'fresh' }}"
    luna_is_witness: "{{ luna_witness | bool }}"

- name: Collect the states of all machines in the play
  ansible.builtin.set_fact:
    luna_machine_states: "{{ dict(ansible_play_batch | zip(ansible_play_batch | map('extract', hostvars, 'luna_machine_state'))) }}"
  run_once: true

# If no machine of the present batch belongs to a cluster, the cluster may exist on other machines: in other batches, or
# excluded by --limit. The role asks these machines before it creates a cluster.
- name: Look for a cluster on the heads outside the play
  ansible.builtin.include_tasks: other_heads.yml
  when: "'fresh' in luna_machine_states.values() and 'head' not in luna_machine_states.values()"

- name: Select the head to ask or the head that creates the cluster
  ansible.builtin.set_fact:
    luna_existing_head: "{{ luna_working | first | default('') }}"
    luna_first_head: "{{ '' if luna_working | length > 0 else luna_fresh | reject('in', luna_witnesses) | first | default('') }}"
  run_once: true
  vars:
    luna_working: "{{ luna_machine_states | dict2items | selectattr('value', 'eq', 'head') | map(attribute='key') + luna_other_heads | default([]) }}"
    luna_fresh: "{{ luna_machine_states | dict2items | selectattr('value', 'eq', 'fresh') | map(attribute='key') }}"
    luna_witnesses: "{{ ansible_play_batch | map('extract', hostvars) | selectattr('luna_is_witness') | map(attribute='inventory_hostname') }}"

- name: Check that a head that is not a witness can create the cluster
  ansible.builtin.assert:
    that: luna_existing_head != '' or luna_first_head != '' or 'fresh' not in luna_machine_states.values()
    fail_msg: No cluster exists, and a witness cannot create a cluster. Add a head that is no witness to {{ ansible_play_batch | join(', ') }}.
    quiet: true
  run_once: true

- name: Show the planned creation or join
  ansible.builtin.debug:
    msg: >-
      {{ inventory_hostname }} would {{ 'create a cluster' if inventory_hostname == luna_first_head
         else 'join the cluster of ' ~ (luna_existing_head or luna_first_head) }}
  changed_when: true
  when: ansible_check_mode and luna_machine_state == 'fresh'

- name: Create the cluster
  ansible.builtin.command:
    argv: "{{ ['luna', 'cluster', 'init', '--frontend_address', luna_frontend_address] + luna_options }}"
  vars:
    luna_options: "{{ luna_init | dictsort | map('join', '=') | map('regex_replace', '^', '--') }}"
  changed_when: true
  when: inventory_hostname == luna_first_head

- name: Read the list of heads
  ansible.builtin.command: luna cluster status --output json
  delegate_to: "{{ luna_existing_head or luna_first_head or inventory_hostname }}"
  run_once: true
  register: luna_cluster_status
  changed_when: false
  check_mode: false
  when:
    - luna_existing_head != '' or (luna_first_head != '' and not ansible_check_mode)
    - luna_lost | length > 0 or 'fresh' in luna_machine_states.values()

- name: Remove lost heads
  ansible.builtin.include_tasks: removed.yml
  when: luna_lost | length > 0 and luna_existing_head != ''

# The token stays in the memory of ansible-playbook: from the output of this command to the input of luna join.
- name: Create a join token
  ansible.builtin.command: luna head invite --ttl 30m
  delegate_to: "{{ luna_existing_head or luna_first_head or inventory_hostname }}"
  register: luna_invitation
  no_log: true
  changed_when: false
  when: luna_machine_state == 'fresh' and inventory_hostname != luna_first_head and not ansible_check_mode

- name: Join the cluster
  ansible.builtin.command:
    argv: [luna, --timeout, "{{ luna_join_timeout }}", join, "{{ luna_address }}", --token, "-"]
    stdin: "{{ luna_invitation.stdout }}"
  vars:
    luna_reply: "{{ luna_cluster_status.stdout | from_json }}"
    luna_address: "{{ (luna_reply.heads | selectattr('name', 'eq', luna_reply.asked) | first).address }}"
  register: luna_joined
  throttle: 1
  no_log: true
  changed_when: true
  failed_when: false  # the next task prints the reason
  when: luna_machine_state == 'fresh' and inventory_hostname != luna_first_head and not ansible_check_mode

- name: Check the result of the join
  ansible.builtin.assert:
    that: luna_joined.rc == 0
    fail_msg: "{{ luna_joined.stderr | default(luna_joined.msg) }}"
    quiet: true
  when: luna_joined is not skipped
