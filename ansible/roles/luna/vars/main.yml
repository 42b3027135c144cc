---
# Values that the role computes. Do not set these variables in an inventory.
luna_data_dir: "{{ luna_config['data-dir'] | default('/var/lib/luna') }}"
luna_server: "unix://{{ luna_config.socket | default('/run/luna/luna.sock') }}"
# The file exists while the head is drained by the role.
luna_marker: /etc/luna/.drained-by-ansible
luna_package_dir: /var/cache/luna-packages
# With -e NAME=VALUE, a list is a text with commas.
luna_lost: "{{ luna_removed_heads.split(',') if luna_removed_heads is string else luna_removed_heads }}"
luna_package_list: "{{ luna_packages.split(',') if luna_packages is string else luna_packages }}"
# The package files for the system and the architecture of the machine.
luna_files: >-
  {{ luna_package_list | select('search', '[.]deb$' if ansible_facts.os_family == 'Debian' else '[.]rpm$')
     | select('search', luna_machines[ansible_facts.architecture] | default('')) | map('realpath') | unique }}
luna_machines:
  x86_64: '[._-](amd64|x86_64|noarch|all)[.]'
  aarch64: '[._-](arm64|aarch64|noarch|all)[.]'

# luna_answers: the agent runs and belongs to a cluster. luna_member: the machine belongs to a cluster.
luna_answers: "{{ (luna_status_output.rc | default(2)) == 0 }}"
luna_member: "{{ luna_answers or luna_identity.stat.exists | default(false) }}"
luna_status: "{{ luna_status_output.stdout | from_json if luna_answers else {} }}"
luna_self: "{{ (luna_status.heads | selectattr('name', 'eq', luna_status.asked) | first) if luna_answers else {} }}"
luna_wanted: "{{ luna_state == 'present' }}"
luna_zone: "{{ ['--zone', luna_firewall_zone] if luna_firewall_zone else [] }}"
