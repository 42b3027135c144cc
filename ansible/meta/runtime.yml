---
requires_ansible: ">=2.14.0"
# module_defaults: {group/clustervision.luna.luna: {server: ..., credential: ...}} sets the head for all.
action_groups:
  luna:
    - luna_bmcsetup
    - luna_cluster
    - luna_document
    - luna_group
    - luna_network
    - luna_node
    - luna_osimage
    - luna_otherdev
    - luna_account
    - luna_netboot
    - luna_file
    - luna_switch
    - luna_sync
