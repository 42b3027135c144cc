---
# luna and luna-client require the same version, so both packages are installed in one step. The module apt accepts only
# one file.
- name: Install package files with apt
  ansible.builtin.command:  # noqa: command-instead-of-module
    argv: "{{ ['apt-get', '--quiet', '--yes', '-o', 'Dpkg::Options::=--force-confold', '-o', 'DPkg::Lock::Timeout=120']
      + (['--simulate'] if luna_simulate else []) + ['install'] + luna_paths }}"
  environment:
    DEBIAN_FRONTEND: noninteractive
    LC_ALL: C.UTF-8
  vars:
    luna_paths: "{{ luna_files | map('basename') | map('regex_replace', '^', luna_package_dir ~ '/') }}"
  register: luna_apt
  changed_when: luna_apt.stdout is search('(?m)^(Inst|Setting up) ')
  check_mode: false  # with --simulate, apt-get changes nothing
  when: ansible_facts.os_family == 'Debian'

- name: Install package files with dnf
  ansible.builtin.dnf:
    name: "{{ luna_files | map('basename') | map('regex_replace', '^', luna_package_dir ~ '/') }}"
    state: present
    disable_gpg_check: true  # the role has copied the files from the control machine
  register: luna_dnf
  check_mode: "{{ luna_simulate or ansible_check_mode }}"
  when: ansible_facts.os_family != 'Debian'

- name: Store whether packages changed
  ansible.builtin.set_fact:
    luna_installed: "{{ luna_apt.changed or luna_dnf.changed }}"
