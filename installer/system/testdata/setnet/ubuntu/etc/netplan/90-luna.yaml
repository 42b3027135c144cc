-rw-------
# Written by luna-install for node node001. The next installation replaces this file.
network:
  version: 2
  renderer: networkd
  ethernets:
    BOOTIF:
      match: {macaddress: "52:54:00:00:00:01"}
      dhcp4: false
      addresses:
        - "10.141.0.1/16"
      routes:
        - {to: "0.0.0.0/0", via: "10.141.255.254"}
      nameservers:
        addresses: ["10.141.255.254", "10.141.255.253"]
        search: [cluster]
    eth1:
      dhcp4: false
      addresses:
        - "10.142.0.1/24"
        - "10.143.0.1/24"
        - "fd00:142::1/64"
        - "fd00:143::1/64"
      routes:
        - {to: "::/0", via: "fd00:142::fffe"}
      nameservers:
        addresses: ["fd00:142::fffe"]
        search: [storage]
      wakeonlan: true
      optional: true
    eth2:
      dhcp4: false
      # only here for this line
    ib0:
      dhcp4: false
      addresses:
        - "10.149.0.1/16"
