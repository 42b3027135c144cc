luna: 1
cluster:
  nodeprefix: node
  nodedigits: 3
  user: luna
  path: /tmp/luna-release-sample
  frontend_address: 10.30.255.254
  frontend_port: 7050
  frontend_https: false
  replicas: 2
  server_port: 7051
  tracker_interval: 10
  tracker_min_interval: 5
  tracker_maxpeers: 200
  torrent_listen_port_min: 7052
  torrent_listen_port_max: 7200
  torrent_pidfile: /run/luna/ltorrent.pid
  lweb_pidfile: /run/luna/lweb.pid
  lweb_num_proc: 0
  cluster_ips: null
  named_include_file: /etc/named.luna.zones
  named_zone_dir: /var/named
  replace_mac: false
  dns: true
  dns_forwarders:
    - 10.30.255.1
  dns_secondaries: []
  comment: a <cluster> & "more"
networks:
  cluster:
    network: 10.30.0.0/16
    ns_hostname: ns
    ns_ip: 10.30.255.254
    gateway: 10.30.255.1
    nameservers: []
    search: ""
    mtu: 1500
    dhcp: null
    dhcp_range: "10.30.128.1-10.30.140.255"
    reservedips:
      - 10.30.0.2
    include: null
    rev_include: null
    comment: null
  ipmi:
    network: 10.31.0.0/16
    ns_hostname: ns
    ns_ip: 10.31.255.254
    gateway: null
    nameservers: []
    search: ""
    mtu: null
    dhcp: null
    dhcp_range: null
    reservedips: []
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
    mtu: null
    dhcp: null
    dhcp_range: null
    reservedips: []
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
      /etc/sysconfig/network
      + /etc/sysconfig/network-scripts/ifcfg-lo
      /etc/sysconfig/network-scripts/ifcfg-*
      /etc/sysconfig/network-scripts/route*-*
      /etc/systemd/network/*.network
      /etc/udev/rules.d/70-persistent-net.rules
      /var/lib/NetworkManager/*
      /var/lib/dhclient/*
      /var/lib/dhcp/*
      /var/lib/dhcpcd/*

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
bmcsetups:
  base:
    user: ladmin
    password: bmc-secret
    userid: 3
    netchannel: 1
    mgmtchannel: 1
    comment: null
groups:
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
switches:
  sw1:
    network: cluster
    ip: 10.30.253.1
    read: snmp-secret
    rw: ""
    oid: ".1.3.6.1.2.1.17.7.1.2.2.1.2"
    snmp_user: u
    snmp_auth: auth-secret
    snmp_priv: priv-secret
    comment: null
otherdevs:
  pdu1:
    connected:
      ipmi: 10.31.9.1
    mac: "02:00:00:00:09:01"
    comment: null
nodes:
  n1:
    group: compute
    mac: "02:00:00:00:00:01"
    interfaces:
      BMC:
        "4": 10.31.0.2
      BOOTIF:
        "4": 10.30.0.3
      bond0.100:
        "6": fd00:30::2
    switch: sw1
    port: Ethernet1/1
    localboot: true
    setupbmc: true
    service: false
    tags:
      - gpu
      - rack1
    bmc_mac: "02:00:00:00:01:01"
    comment: null
  n2:
    group: compute
    mac: null
    interfaces:
      BMC:
        "4": 10.31.0.3
      BOOTIF:
        "4": 10.30.0.4
      bond0.100:
        "6": fd00:30::3
    switch: null
    port: null
    localboot: false
    setupbmc: true
    service: false
    tags: []
    bmc_mac: null
    comment: null
  n3:
    group: compute
    mac: null
    interfaces:
      BMC:
        "4": 10.31.0.4
      BOOTIF:
        "4": 10.30.0.5
      bond0.100:
        "6": fd00:30::4
    switch: null
    port: null
    localboot: false
    setupbmc: true
    service: false
    tags: []
    bmc_mac: null
    comment: null
