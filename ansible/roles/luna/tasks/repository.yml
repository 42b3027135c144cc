---
- name: Install packages with apt
  ansible.builtin.apt:
    name: "{{ luna_names }}"
    state: "{{ luna_package_state }}"
    dpkg_options: force-confold
    lock_timeout: 120
  vars:
    luna_names: "{{ ['luna=' ~ luna_version, 'luna-client=' ~ luna_version] if luna_version not in ['', 'latest'] else ['luna', 'luna-client'] }}"
    luna_package_state: "{{ 'latest' if luna_version == 'latest' else 'present' }}"
  register: luna_apt
  check_mode: "{{ luna_simulate or ansible_check_mode }}"
  when: ansible_facts.os_family == 'Debian'

- name: Install packages with dnf
  ansible.builtin.dnf:
    name: "{{ luna_names }}"
    state: "{{ luna_package_state }}"
    update_cache: "{{ luna_version != '' }}"
  vars:
    luna_names: "{{ ['luna-' ~ luna_version, 'luna-client-' ~ luna_version] if luna_version not in ['', 'latest'] else ['luna', 'luna-client'] }}"
    luna_package_state: "{{ 'latest' if luna_version == 'latest' else 'present' }}"
  register: luna_dnf
  check_mode: "{{ luna_simulate or ansible_check_mode }}"
  when: ansible_facts.os_family != 'Debian'

- name: Store whether packages changed
  ansible.builtin.set_fact:
    luna_installed: "{{ luna_apt.changed or luna_dnf.changed }}"
