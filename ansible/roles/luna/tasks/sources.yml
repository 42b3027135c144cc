---
# Prepare the packages without a change of the agent, and determine whether the head needs a change.
- name: Copy the key of the repository
  ansible.builtin.copy:
    src: "{{ luna_repository_key }}"
    dest: "{{ '/usr/share/keyrings/luna.asc' if ansible_facts.os_family == 'Debian' else '/etc/pki/rpm-gpg/RPM-GPG-KEY-luna' }}"
    mode: "0644"
  when: luna_repository_key != ''

- name: Configure the repository
  ansible.builtin.template:
    src: "{{ 'luna.sources.j2' if ansible_facts.os_family == 'Debian' else 'luna.repo.j2' }}"
    dest: "{{ '/etc/apt/sources.list.d/luna.sources' if ansible_facts.os_family == 'Debian' else '/etc/yum.repos.d/luna.repo' }}"
    mode: "0644"
  when: luna_repository != ''
  register: luna_source

- name: Update the package lists of apt
  ansible.builtin.apt:
    update_cache: true
    cache_valid_time: "{{ 0 if luna_source.changed or luna_version != '' else 3600 }}"
    lock_timeout: 120
  changed_when: false
  when: luna_files | length == 0 and ansible_facts.os_family == 'Debian'

- name: Create the directory for package files
  ansible.builtin.file:
    path: "{{ luna_package_dir }}"
    state: directory
    mode: "0755"
  when: luna_files | length > 0

- name: Copy the package files
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: "{{ luna_package_dir }}/"
    mode: "0644"
  loop: "{{ luna_files }}"
  loop_control:
    label: "{{ item | basename }}"
  when: luna_files | length > 0
  register: luna_copied

- name: Check for package changes on a working head
  ansible.builtin.include_tasks: "{{ 'packages.yml' if luna_files | length > 0 else 'repository.yml' }}"
  vars:
    luna_simulate: true
  when: luna_answers and not (ansible_check_mode and (luna_copied is changed or luna_source is changed))

- name: Check for configuration changes on a working head
  ansible.builtin.template:
    src: agent.yaml.j2
    dest: /etc/luna/agent.yaml
    mode: "0644"
  check_mode: true
  when: luna_answers
  register: luna_configured

- name: Check for an interrupted upgrade
  ansible.builtin.stat:
    path: "{{ luna_marker }}"
    get_checksum: false
  when: luna_answers
  register: luna_drain_marker

- name: Determine whether the head needs a change
  ansible.builtin.set_fact:
    luna_needs_change: >-
      {{ luna_answers and (luna_installed | default(true) or luna_configured.changed
         or luna_drain_marker.stat.exists | default(false)) }}

- name: Show the planned change
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }} would be drained and changed after the previous heads"
  when: ansible_check_mode and luna_needs_change
