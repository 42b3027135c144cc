---
# README.md and meta/argument_specs.yml describe the variables.
luna_state: present
luna_packages: []
luna_version: ""
luna_repository: ""
luna_repository_key: ""

luna_name: ""
luna_bind: ""
luna_witness: false
luna_config: {}

luna_heads: "{{ groups.luna_heads | default(ansible_play_hosts_all) }}"
luna_frontend_address: >-
  {{ luna_bind or ansible_facts.default_ipv4.address
     | default((ansible_facts.all_ipv4_addresses + ansible_facts.all_ipv6_addresses | reject('match', 'fe80:') | reverse | list) | first) }}
luna_init: {}
luna_removed_heads: []
luna_wipe: false

luna_drain_wait: 30m
luna_safe_retries: 60
luna_join_timeout: 5m

luna_firewall: false
luna_firewall_zone: ""
