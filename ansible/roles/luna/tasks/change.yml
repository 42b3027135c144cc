---
# Change one working head. First, the remaining heads take over its duties. The next head is changed after this head works
# again. An error ends the play for all heads.
- name: Change one head
  when: inventory_hostname == luna_head_to_change
  any_errors_fatal: true
  vars:
    luna_single_head: "{{ luna_status.heads | length == 1 }}"
    luna_voters: "{{ luna_status.heads | selectattr('role', 'eq', 'voter') | length }}"
  block:
    - name: Read the current cluster status
      ansible.builtin.command: luna cluster status --output json
      register: luna_new_status
      changed_when: false

    - name: Store the cluster status
      ansible.builtin.set_fact:
        luna_status_output: "{{ luna_new_status }}"

    - name: Record that the role drains the head
      ansible.builtin.copy:
        content: "The Ansible role has drained this head, and undrains the head after the change.\n"
        dest: "{{ luna_marker }}"
        mode: "0600"
      when: not luna_self.drained and not luna_single_head

    - name: Drain the head
      ansible.builtin.command:
        argv: [luna, head, drain, "{{ luna_status.asked }}", --wait, "{{ luna_drain_wait }}"]
      changed_when: true
      when: not luna_single_head

    # With two voters, luna cluster safe never succeeds. The cluster then accepts no changes while the head restarts.
    - name: Wait until the head can be stopped
      ansible.builtin.command: luna cluster safe
      register: luna_safe
      changed_when: false
      until: luna_safe.rc == 0
      retries: "{{ luna_safe_retries }}"
      delay: 5
      when: luna_voters | int > 2

    - name: Install and configure the head
      ansible.builtin.include_tasks: install.yml

    - name: Wait until the head has caught up
      ansible.builtin.command: luna cluster status --output json
      register: luna_final_status
      changed_when: false
      until: >-
        luna_final_status.rc == 0 and (luna_final_status.stdout | from_json).leader != '' and
        ((luna_final_status.stdout | from_json).heads | selectattr('name', 'eq', luna_status.asked) | first).applied_index
        >= luna_status.heads | map(attribute='applied_index') | max
      retries: 60
      delay: 1

    - name: Check whether the role has drained the head
      ansible.builtin.stat:
        path: "{{ luna_marker }}"
        get_checksum: false
      register: luna_drain_marker

    - name: Undrain the head
      ansible.builtin.command:
        argv: [luna, head, undrain, "{{ luna_status.asked }}"]
      changed_when: true
      when: luna_drain_marker.stat.exists

    - name: Delete the record of the drain
      ansible.builtin.file:
        path: "{{ luna_marker }}"
        state: absent
