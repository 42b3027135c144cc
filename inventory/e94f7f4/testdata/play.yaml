# A playbook for the collection of release e94f7f4. The cluster of commands.sh must exist.
- hosts: localhost
  connection: local
  gather_facts: false
  collections: [clustervision.luna]
  tasks:
    - luna_cluster: {seed_seconds: 17, makedhcp: true, dhcp_net: cluster, dhcp_range_start: 10.30.128.1, dhcp_range_end: 10.30.142.255}
    - luna_network: {name: play, network: 10.60.0.0, prefix: 24, ns_hostname: ns4}
    - luna_osimage: {name: play, path: "{{ lookup('env', 'TREES') }}/play", grab_exclude_list: /tmp/*}
    - luna_bmcsetup: {name: play, password: Secret5}
    - luna_group: {name: play, osimage: play, bmcsetup: play, domain: play, interfaces: [{name: BOOTIF, networks: [play, six]}]}
    - luna_switch: {name: play, network: play, ip: 10.60.0.200, read: Secret6, rw: Secret7}
    - luna_otherdev: {name: store, connected: [{network: play, ip: 10.60.0.201}]}
    - luna_node: {name: play1, group: play, tags: [new], interfaces: [{name: BOOTIF, ip: [10.60.0.11]}]}
    - luna_node: {name: play2, group: play, mac: "52:54:00:00:01:02", switch: play, port: "2"}
