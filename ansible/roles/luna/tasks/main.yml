---
- name: Manage the head
  environment:
    LUNA_SERVER: "{{ luna_server }}"
  block:
    - name: Gather facts
      ansible.builtin.setup:
        gather_subset: ["!all", network]
      when: ansible_facts.os_family is not defined or ansible_facts.all_ipv4_addresses is not defined

    - name: Read the state of the head
      ansible.builtin.include_tasks: state.yml

    - name: Prepare the packages and compare the configuration
      ansible.builtin.include_tasks: sources.yml
      when: luna_wanted

    - name: Install or repair a head that does not answer
      ansible.builtin.include_tasks: install.yml
      when: luna_wanted and not luna_answers

    - name: Change working heads one at a time
      ansible.builtin.include_tasks: change.yml
      loop: "{{ luna_heads_to_change }}"
      loop_control:
        loop_var: luna_head_to_change
      vars:
        luna_heads_to_change: >-
          {{ [] if ansible_check_mode else ansible_play_batch | map('extract', hostvars) | selectattr('luna_needs_change', 'defined')
             | selectattr('luna_needs_change') | map(attribute='inventory_hostname') }}

    - name: Configure the firewall
      ansible.builtin.include_tasks: firewall.yml
      when: luna_wanted and luna_firewall | bool

    - name: Create the cluster or join it
      ansible.builtin.include_tasks: cluster.yml

    - name: Remove the head
      ansible.builtin.include_tasks: absent.yml
      when: not luna_wanted
