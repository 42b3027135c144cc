---
# Install the package, write the configuration, and start the service. The head is drained, or does not work.
- name: Install the package
  ansible.builtin.include_tasks: "{{ 'packages.yml' if luna_files | length > 0 else 'repository.yml' }}"
  vars:
    luna_simulate: false
  when: not (ansible_check_mode and (luna_copied is changed or luna_source is changed))

- name: Show the packages to install
  ansible.builtin.debug:
    msg: "{{ luna_files | map('basename') | join(', ') or luna_repository }} would be installed"
  changed_when: true
  when: ansible_check_mode and (luna_copied is changed or luna_source is changed)

- name: Create the directory of the configuration
  ansible.builtin.file:
    path: /etc/luna
    state: directory
    mode: "0755"
  register: luna_etc

- name: Write the configuration of the agent
  ansible.builtin.template:
    src: agent.yaml.j2
    dest: /etc/luna/agent.yaml
    mode: "0644"
    validate: luna agent --check --config %s
  register: luna_configured
  when: not (ansible_check_mode and luna_etc is changed)

- name: Read the installed version
  ansible.builtin.command: luna --version
  register: luna_binary
  changed_when: false
  check_mode: false
  failed_when: luna_binary.rc != 0 and not ansible_check_mode

# A new package restarts the agent. This task restarts the agent after other changes. systemd reports the service as
# started when the agent serves nodes, or waits for a cluster: see luna.service.
- name: Start or restart the agent
  ansible.builtin.systemd:
    name: luna.service
    enabled: true
    state: "{{ 'restarted' if luna_configured.changed or luna_runs_other else 'started' }}"
  vars:
    luna_runs_other: "{{ luna_answers and not luna_installed and luna_self.version != luna_binary.stdout.split() | last }}"
  when: not (ansible_check_mode and luna_etc is changed)
