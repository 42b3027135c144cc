luna: 1
cluster:
  nodeprefix: node
  nodedigits: 3
  user: luna
  path: /tmp/luna-release-sample
  frontend_address: 10.30.255.254
  frontend_port: 7050
  frontend_https: true
  replicas: 2
  server_port: 7051
  tracker_interval: 10
  tracker_min_interval: 5
  tracker_maxpeers: 200
  torrent_listen_port_min: 7052
  torrent_listen_port_max: 7200
  torrent_pidfile: /run/luna/ltorrent.pid
  lweb_pidfile: /run/luna/lweb.pid
  lweb_num_proc: 4
  cluster_ips: 10.30.255.254,10.30.255.253
  named_include_file: /etc/named.luna.zones
  named_zone_dir: /var/named
  replace_mac: true
  dns: true
  dns_forwarders:
    - 10.30.255.1
  dns_secondaries:
    - 10.30.255.2
  comment: a <cluster> & "more"
  vars:
    site: lab
networks:
  cluster:
    network: 10.30.0.0/16
    ns_hostname: ns
    ns_ip: 10.30.255.254
    gateway: 10.30.255.1
    nameservers: []
    search: ""
    ntp_servers:
      - 10.30.255.1
    mtu: 1500
    dhcp: null
    dhcp_range: "10.30.128.1-10.30.140.255"
    relays: []
    reservedips:
      - 10.30.0.2
    zone: true
    include: null
    rev_include: null
    comment: null
  edge:
    network: 10.32.0.0/16
    ns_hostname: vm
    ns_ip: 10.32.255.254
    gateway: 10.32.0.254
    nameservers:
      - 10.30.255.1
    search: example.org
    ntp_servers: []
    mtu: null
    dhcp: true
    dhcp_range: null
    relays:
      - 10.30.255.3
    reservedips: []
    zone: null
    include: www CNAME n1.cluster.
    rev_include: 9.9 PTR www.edge.
    comment: edge
  ipmi:
    network: 10.31.0.0/16
    ns_hostname: ns
    ns_ip: 10.31.255.254
    gateway: null
    nameservers: []
    search: ""
    ntp_servers: []
    mtu: null
    dhcp: null
    dhcp_range: null
    relays: []
    reservedips: []
    zone: null
    include: null
    rev_include: null
    comment: null
  six:
    network: fd00:30::/64
    ns_hostname: ns
    ns_ip: fd00:30::ffff:ffff:ffff:fffe
    gateway: null
    nameservers: []
    search: ""
    ntp_servers: []
    mtu: null
    dhcp: null
    dhcp_range: null
    relays: []
    reservedips: []
    zone: null
    include: null
    rev_include: null
    comment: null
osimages:
  compute:
    path: /tmp/luna-release-sample/tree
    kernver: "6.1.0"
    kernopts: console=ttyS0
    kernmodules: ipmi_devintf,ipmi_si,ipmi_msghandler
    dracutmodules: luna,-i18n,-plymouth
    grab_exclude_list: |
      # Files that a grab does not copy, as patterns of rsync ("man rsync", FILTER RULES). A pattern with a
      # leading slash starts at the root of the host. "/dir/*" copies the directory without its content.
      # Matching files in the image are not changed.

      # Kernel interfaces and temporary files
      /proc/*
      /sys/*
      /dev/*
      /run/*
      /var/run/*
      /var/lock/*
      /tmp/*
      /var/tmp/*
      lost+found
      /swapfile
      /swap.img
      /.autorelabel

      # Home directories and manual mounts
      /home/*
      /media/*
      /mnt/*
      /root/.ssh/known_hosts*
      /root/.ssh/id_*
      /root/.bash_history
      /root/.cache/*

      # Identity of the host
      /etc/hostname
      /etc/machine-id
      /var/lib/dbus/machine-id
      /etc/ssh/ssh_host_*
      /etc/iscsi/initiatorname.iscsi
      /etc/nvme/hostid
      /etc/nvme/hostnqn
      /etc/pki/tls/private/localhost.key
      /var/lib/systemd/random-seed
      /var/lib/systemd/credential.secret
      /var/lib/luna/*

      # Network configuration: the installer writes it for each node
      /etc/resolv.conf
      /etc/network/interfaces
      /etc/network/interfaces.d/*
      /etc/netplan/*
      /etc/NetworkManager/system-connections/*
      # A file in the RHEL family, and the directory of wicked in SUSE
      + /etc/sysconfig/network/
      /etc/sysconfig/network
      + /etc/sysconfig/network/ifcfg-lo
      /etc/sysconfig/network/ifcfg-*
      /etc/sysconfig/network/ifroute-*
      /etc/sysconfig/network/ifrule-*
      /etc/sysconfig/network/routes
      + /etc/sysconfig/network-scripts/ifcfg-lo
      /etc/sysconfig/network-scripts/ifcfg-*
      /etc/sysconfig/network-scripts/route*-*
      /etc/systemd/network/*.network
      /etc/udev/rules.d/70-persistent-net.rules
      /var/lib/NetworkManager/*
      /var/lib/dhclient/*
      /var/lib/dhcp/*
      /var/lib/dhcpcd/*
      /var/lib/wicked/*

      # Disks and boot loader
      /etc/fstab
      /etc/crypttab
      /etc/mdadm.conf
      /etc/mdadm/mdadm.conf
      /etc/lvm/archive/*
      /etc/lvm/backup/*
      /etc/lvm/cache/*
      /etc/lvm/devices/*
      /etc/multipath/bindings
      /etc/multipath/wwids
      /boot/efi/*
      /boot/grub/*
      /boot/grub2/*
      /boot/loader/entries/*
      /boot/*-rescue-*

      # Logs (without their directories), crash dumps, mail and caches
      + /var/log/**/
      /var/log/**
      /var/crash/*
      /var/lib/systemd/coredump/*
      /var/lib/systemd/timers/*
      /var/mail/*
      /var/spool/mail/*
      /var/account/*
      /var/cache/apt/*.bin
      /var/cache/apt/archives/*.deb
      /var/cache/dnf/*
      /var/cache/yum/*
      /var/lib/apt/lists/*
    grab_filesystems: /,/boot
    keep_identity: false
    comment: null
    source: null
    digest: null
    withdrawn: ""
    staged: true
  unpacked:
    path: /tmp/luna-release-sample/tree2
    kernver: "6.1.0"
    kernopts: ""
    kernmodules: ipmi_devintf,ipmi_si,ipmi_msghandler
    dracutmodules: luna,-i18n,-plymouth
    grab_exclude_list: |
      # Files that a grab does not copy, as patterns of rsync ("man rsync", FILTER RULES). A pattern with a
      # leading slash starts at the root of the host. "/dir/*" copies the directory without its content.
      # Matching files in the image are not changed.

      # Kernel interfaces and temporary files
      /proc/*
      /sys/*
      /dev/*
      /run/*
      /var/run/*
      /var/lock/*
      /tmp/*
      /var/tmp/*
      lost+found
      /swapfile
      /swap.img
      /.autorelabel

      # Home directories and manual mounts
      /home/*
      /media/*
      /mnt/*
      /root/.ssh/known_hosts*
      /root/.ssh/id_*
      /root/.bash_history
      /root/.cache/*

      # Identity of the host
      /etc/hostname
      /etc/machine-id
      /var/lib/dbus/machine-id
      /etc/ssh/ssh_host_*
      /etc/iscsi/initiatorname.iscsi
      /etc/nvme/hostid
      /etc/nvme/hostnqn
      /etc/pki/tls/private/localhost.key
      /var/lib/systemd/random-seed
      /var/lib/systemd/credential.secret
      /var/lib/luna/*

      # Network configuration: the installer writes it for each node
      /etc/resolv.conf
      /etc/network/interfaces
      /etc/network/interfaces.d/*
      /etc/netplan/*
      /etc/NetworkManager/system-connections/*
      # A file in the RHEL family, and the directory of wicked in SUSE
      + /etc/sysconfig/network/
      /etc/sysconfig/network
      + /etc/sysconfig/network/ifcfg-lo
      /etc/sysconfig/network/ifcfg-*
      /etc/sysconfig/network/ifroute-*
      /etc/sysconfig/network/ifrule-*
      /etc/sysconfig/network/routes
      + /etc/sysconfig/network-scripts/ifcfg-lo
      /etc/sysconfig/network-scripts/ifcfg-*
      /etc/sysconfig/network-scripts/route*-*
      /etc/systemd/network/*.network
      /etc/udev/rules.d/70-persistent-net.rules
      /var/lib/NetworkManager/*
      /var/lib/dhclient/*
      /var/lib/dhcp/*
      /var/lib/dhcpcd/*
      /var/lib/wicked/*

      # Disks and boot loader
      /etc/fstab
      /etc/crypttab
      /etc/mdadm.conf
      /etc/mdadm/mdadm.conf
      /etc/lvm/archive/*
      /etc/lvm/backup/*
      /etc/lvm/cache/*
      /etc/lvm/devices/*
      /etc/multipath/bindings
      /etc/multipath/wwids
      /boot/efi/*
      /boot/grub/*
      /boot/grub2/*
      /boot/loader/entries/*
      /boot/*-rescue-*

      # Logs (without their directories), crash dumps, mail and caches
      + /var/log/**/
      /var/log/**
      /var/crash/*
      /var/lib/systemd/coredump/*
      /var/lib/systemd/timers/*
      /var/mail/*
      /var/spool/mail/*
      /var/account/*
      /var/cache/apt/*.bin
      /var/cache/apt/archives/*.deb
      /var/cache/dnf/*
      /var/cache/yum/*
      /var/lib/apt/lists/*
    grab_filesystems: /,/boot
    keep_identity: true
    comment: unpacked
    source: docker://registry.example.org/os:1
    digest: sha256:0123
    withdrawn: 0123456789abcdef
    staged: false
bmcsetups:
  base:
    user: ladmin
    password: bmc-secret
    userid: 3
    netchannel: 1
    mgmtchannel: 1
    comment: null
    initial_user: ADMIN
    initial_password: factory-secret
    keep_ipmi: true
    console_command: ""
    console_port: 0
  blades:
    user: ladmin
    password: ""
    userid: 3
    netchannel: 1
    mgmtchannel: 1
    comment: blades
    initial_user: ""
    initial_password: ""
    keep_ipmi: false
    console_command: console {system}
    console_port: 2200
netboots:
  installer:
    efi: tool.efi@sha256:743ee0d4d409b97482981a9f1cb29eda8624b2585eefa39609549804b52f84f6
    kernel: linux@sha256:09a4690e05c61eb67ef52f2abb6b5b446321712c993b16285eb13737784d29c7
    initrd: initrd.gz@sha256:20b383915fe510c268f3e14f587c7dae841658ee598b4d1cb40d07515cca09f9
    kernopts: console=ttyS0
    script: ""
    files: ""
    after: disk
    comment: installer
  tools:
    efi: ""
    kernel: ""
    initrd: ""
    kernopts: ""
    script: |-
      #!ipxe
      imgfetch answers
    files: answers@sha256:77ecb9d6aaae1fb8c9bb001b9ffcf5cb5eee50011ef44341fc99a8fa2fca7eb3
    after: osimage
    comment: null
groups:
  blades:
    osimage: compute
    bmcsetup: blades
    domain: cluster
    interfaces:
      BMC:
        "4": ipmi
        vlan: 31
      BOOTIF:
        "4": cluster
      eno3: {}
      storage:
        "4": edge
        type: vlan
        parent: eno3
        vlan: 7
        mtu: 1400
        routes:
          - 10.50.0.0/16=10.32.0.254
        params: A=b
    torrent_if: BOOTIF
    prescript: null
    partscript: mount -t tmpfs tmpfs /sysroot
    postscript: echo done
    comment: blades
    console: true
    root: null
    version: 8b185a4adcd121c3
    kernopts: ""
    secureboot: null
    disks: null
    vars: {}
    netboot: tools
  compute:
    osimage: compute
    bmcsetup: base
    domain: cluster
    interfaces:
      BMC:
        "4": ipmi
      BOOTIF:
        "4": cluster
      bond0:
        members:
          - BOOTIF
          - eno2
        options: mode=802.3ad
      bond0.100:
        "6": six
      eno2: {}
    torrent_if: null
    prescript: echo é
    partscript: mount -t tmpfs tmpfs /sysroot
    postscript: |-
      cat << EOF >> /sysroot/etc/fstab
      tmpfs   /       tmpfs    defaults        0 0
      EOF
    comment: null
    console: false
    root: null
    version: null
    kernopts: ""
    secureboot: null
    disks: null
    vars: {}
    netboot: null
  storage:
    osimage: unpacked
    bmcsetup: null
    domain: cluster
    interfaces:
      BOOTIF:
        "4": cluster
    torrent_if: null
    prescript: null
    partscript: mount -t tmpfs tmpfs /sysroot
    postscript: |-
      cat << EOF >> /sysroot/etc/fstab
      tmpfs   /       tmpfs    defaults        0 0
      EOF
    comment: null
    console: false
    root: disk
    version: null
    kernopts: nosmt
    secureboot: grub
    disks: "- partitions: [{mount: /, size: 5G}, {mount: /data, keep: true}]"
    vars:
      cpus: "64"
    netboot: null
switches:
  sw1:
    network: cluster
    ip: 10.30.253.1
    read: snmp-secret
    rw: write-secret
    oid: ".1.3.6.1.2.1.17.7.1.2.2.1.2"
    snmp_user: u
    snmp_auth: auth-secret
    snmp_priv: priv-secret
    snmp_auth_type: sha256
    snmp_priv_type: aes256
    snmp_context: vlan-1
    comment: switch
otherdevs:
  pdu1:
    connected:
      ipmi: 10.31.9.1
    mac: "02:00:00:00:09:01"
    comment: pdu
nodes:
  b1:
    group: blades
    mac: null
    other_macs: []
    interfaces:
      BMC:
        "4": 10.31.0.5
      BOOTIF:
        "4": 10.30.0.8
      storage:
        "4": 10.32.0.1
    switch: null
    bmc_of: null
    port: null
    localboot: false
    setupbmc: true
    service: true
    tags: []
    bmc_mac: null
    comment: blade
    version: null
    kernopts: console=tty0 console=ttyS1
    vars: {}
    bmc_system: "1"
    bmc_user: ADMIN
    bmc_password: label-secret
    bmc_vlan: 32
    maintenance: ""
    netboot: null
  b2:
    group: blades
    mac: null
    other_macs: []
    interfaces:
      BOOTIF:
        "4": 10.30.0.9
      storage:
        "4": 10.32.0.2
    switch: null
    bmc_of: b1
    port: null
    localboot: false
    setupbmc: true
    service: false
    tags: []
    bmc_mac: null
    comment: null
    version: null
    kernopts: ""
    vars: {}
    bmc_system: "2"
    bmc_user: ""
    bmc_password: ""
    bmc_vlan: null
    maintenance: ""
    netboot: tools
  n1:
    group: compute
    mac: "02:00:00:00:00:01"
    other_macs:
      - "02:00:00:00:02:01"
    interfaces:
      BMC:
        "4": 10.31.0.2
      BOOTIF:
        "4": 10.30.0.3
      bond0.100:
        "6": fd00:30::2
    switch: sw1
    bmc_of: null
    port: Ethernet1/1
    localboot: true
    setupbmc: true
    service: false
    tags:
      - gpu
      - rack1
    bmc_mac: "02:00:00:00:01:01"
    comment: null
    version: null
    kernopts: ""
    vars: {}
    bmc_system: ""
    bmc_user: ""
    bmc_password: ""
    bmc_vlan: null
    maintenance: ""
    netboot: null
  n2:
    group: compute
    mac: null
    other_macs: []
    interfaces:
      BMC:
        "4": 10.31.0.3
      BOOTIF:
        "4": 10.30.0.4
      bond0.100:
        "6": fd00:30::3
    switch: null
    bmc_of: null
    port: null
    localboot: false
    setupbmc: true
    service: false
    tags: []
    bmc_mac: null
    comment: null
    version: null
    kernopts: ""
    vars: {}
    bmc_system: ""
    bmc_user: ""
    bmc_password: ""
    bmc_vlan: null
    maintenance: ""
    netboot: null
  n3:
    group: compute
    mac: null
    other_macs: []
    interfaces:
      BMC:
        "4": 10.31.0.4
      BOOTIF:
        "4": 10.30.0.5
      bond0.100:
        "6": fd00:30::4
    switch: null
    bmc_of: null
    port: null
    localboot: false
    setupbmc: true
    service: false
    tags: []
    bmc_mac: null
    comment: null
    version: 8b185a4adcd121c3
    kernopts: quiet
    vars:
      rack: "1"
    bmc_system: ""
    bmc_user: ""
    bmc_password: ""
    bmc_vlan: null
    maintenance: ticket 4711
    netboot: null
  s1:
    group: storage
    mac: null
    other_macs: []
    interfaces:
      BOOTIF:
        "4": 10.30.0.6
    switch: null
    bmc_of: null
    port: null
    localboot: false
    setupbmc: true
    service: false
    tags: []
    bmc_mac: null
    comment: null
    version: null
    kernopts: ""
    vars: {}
    bmc_system: ""
    bmc_user: ""
    bmc_password: ""
    bmc_vlan: null
    maintenance: ""
    netboot: null
  s2:
    group: storage
    mac: null
    other_macs: []
    interfaces:
      BOOTIF:
        "4": 10.30.0.7
    switch: null
    bmc_of: null
    port: null
    localboot: false
    setupbmc: true
    service: false
    tags: []
    bmc_mac: null
    comment: null
    version: null
    kernopts: ""
    vars: {}
    bmc_system: ""
    bmc_user: ""
    bmc_password: ""
    bmc_vlan: null
    maintenance: ""
    netboot: null
accounts:
  carol:
    uid: 3001
    gid: 3001
    group: null
    members: []
    fullname: null
    home: null
    shell: null
    password: "!"
    ssh_keys: null
    comment: null
    expires: null
    aging: null
  dave:
    uid: 3002
    gid: null
    group: staff
    members: []
    fullname: Dave
    home: /users/dave
    shell: /bin/sh
    password: ""
    ssh_keys: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g dave
    comment: user
    expires: "2099-01-31"
    aging: "20000:0:99999:7:"
  staff:
    uid: null
    gid: 4000
    group: null
    members:
      - dave
    fullname: null
    home: null
    shell: null
    password: ""
    ssh_keys: null
    comment: null
    expires: null
    aging: null
files:
  "%compute:/etc/motd":
    content: |
      {{.Node}}
    link: null
    owner: null
    mode: "0644"
    template: true
    secret: false
    reload: null
    comment: null
  /etc/dave:
    content: |
      {{.Node}}
    link: null
    owner: dave:staff
    mode: "0640"
    template: false
    secret: false
    reload: null
    comment: file
  /etc/localtime:
    content: ""
    link: /usr/share/zoneinfo/UTC
    owner: null
    mode: null
    template: false
    secret: false
    reload: null
    comment: null
  /etc/secret.key:
    content: |
      {{.Node}}
    link: null
    owner: null
    mode: "0600"
    template: false
    secret: true
    reload: "true"
    comment: null
