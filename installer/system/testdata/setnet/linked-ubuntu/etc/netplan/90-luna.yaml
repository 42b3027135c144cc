-rw-------
# Written by luna-install for node node001. The next installation replaces this file.
network:
  version: 2
  renderer: networkd
  bonds:
    bond0:
      macaddress: "52:54:00:00:00:01"
      mtu: 9000
      interfaces: [BOOTIF, eth1]
      parameters:
        mode: 802.3ad
        mii-monitor-interval: 50ms
        lacp-rate: fast
        transmit-hash-policy: layer3+4
      dhcp4: false
      addresses:
        - "10.141.0.1/16"
        - "fd00:141::1/64"
      routes:
        - {to: "0.0.0.0/0", via: "10.141.255.254"}
        - {to: "::/0", via: "fd00:141::fffe"}
        - {to: "10.50.0.0/16", via: "10.141.0.9"}
      nameservers:
        addresses: ["10.141.255.254", "10.141.255.253"]
        search: [cluster, example.org]
  bridges:
    br0:
      interfaces: [eth2.7]
      parameters:
        stp: false
        forward-delay: 0
      dhcp4: false
      addresses:
        - "fd00:145::1/64"
  ethernets:
    BOOTIF:
      match: {macaddress: "52:54:00:00:00:01"}
      mtu: 9000
      optional: true
      dhcp4: false
    eth1:
      mtu: 9000
      optional: true
      dhcp4: false
    eth2:
      optional: true
      dhcp4: false
    ib0:
      dhcp4: false
      addresses:
        - "10.149.0.1/16"
  vlans:
    bond0.100:
      mtu: 1500
      id: 100
      link: bond0
      dhcp4: false
      addresses:
        - "10.144.0.1/16"
      routes:
        - {to: "fd00:50::/64", via: "fd00:144::9"}
    eth2.7:
      id: 7
      link: eth2
      optional: true
      dhcp4: false
