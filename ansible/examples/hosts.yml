---
# Two heads and a witness. Ansible connects to ansible_host. The heads serve the provisioning network with luna_bind.
luna_heads:
  hosts:
    head1: {ansible_host: 192.0.2.1, luna_bind: 10.141.255.254}
    head2: {ansible_host: 192.0.2.2, luna_bind: 10.141.255.253}
    head3: {ansible_host: 192.0.2.3, luna_bind: 10.141.255.252, luna_witness: true}
    # To remove a head, run site.yml with this line, and then delete the line:
    # head4: {ansible_host: 192.0.2.4, luna_state: absent}
  vars:
    luna_init: {nodeprefix: node, nodedigits: 3}
    # luna_removed_heads: [head5]   # lost for good
