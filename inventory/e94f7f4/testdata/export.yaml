luna: 1
cluster:
  nodeprefix: "n"
  nodedigits: 2
  user: root
  path: /tmp/luna-sample/trees
  frontend_address: 10.30.255.254
  frontend_port: 7060
  frontend_https: true
  replicas: 1
  seed_seconds: 17
  server_port: 7061
  tracker_interval: 11
  tracker_min_interval: 6
  tracker_maxpeers: 201
  torrent_listen_port_min: 7062
  torrent_listen_port_max: 7201
  torrent_pidfile: /run/t.pid
  lweb_pidfile: /run/w.pid
  lweb_num_proc: 3
  cluster_ips: 10.30.255.251,10.30.255.252
  named_include_file: /etc/zones
  named_zone_dir: /var/zones
  comment: a <cluster> & "more"
networks:
  cluster:
    network: 10.30.0.0/16
    ns_hostname: ns1
    ns_ip: 10.30.255.250
    dhcp_range:
      start: 10.30.128.1
      end: 10.30.142.255
    reservedips:
      - 10.30.0.1
      - 10.30.0.200
    include: www IN A 10.30.9.9
    rev_include: 9.9 IN PTR www.cluster.
    comment: a network
  ipmi:
    network: 10.31.0.0/20
    ns_hostname: ns2
    ns_ip: 10.31.15.250
    dhcp_range: null
    reservedips: []
    include: null
    rev_include: null
    comment: null
  play:
    network: 10.60.0.0/24
    ns_hostname: ns4
    ns_ip: 10.60.0.254
    dhcp_range: null
    reservedips: []
    include: null
    rev_include: null
    comment: null
  six:
    network: fd00:30::/64
    ns_hostname: ns3
    ns_ip: fd00:30::ffff:ffff:ffff:fffe
    dhcp_range: null
    reservedips: []
    include: null
    rev_include: null
    comment: null
osimages:
  compute:
    path: /tmp/luna-sample/trees/compute
    kernver: "6.1.0"
    kernopts: quiet console=ttyS0
    kernmodules: e1000
    dracutmodules: luna,-lvm
    grab_exclude_list: /scratch/*
    grab_filesystems: /,/var
    comment: an osimage
  login:
    path: /tmp/luna-sample/trees/login
    kernver: "6.1.0"
    kernopts: ""
    kernmodules: ipmi_devintf,ipmi_si,ipmi_msghandler
    dracutmodules: luna,-i18n,-plymouth
    grab_exclude_list: /home/*
    grab_filesystems: /,/boot
    comment: null
  play:
    path: /tmp/luna-sample/trees/play
    kernver: "6.1.0"
    kernopts: ""
    kernmodules: ipmi_devintf,ipmi_si,ipmi_msghandler
    dracutmodules: luna,-i18n,-plymouth
    grab_exclude_list: /tmp/*
    grab_filesystems: /,/boot
    comment: null
bmcsetups:
  base:
    user: operator
    password: Secret2
    userid: 4
    netchannel: 2
    mgmtchannel: 3
    comment: a bmcsetup
  play:
    user: ladmin
    password: Secret5
    userid: 3
    netchannel: 1
    mgmtchannel: 1
    comment: null
groups:
  compute:
    osimage: compute
    bmcsetup: base
    domain: six
    torrent_if: ib0
    interfaces:
      BMC:
        "4": ipmi
        implicit: true
      BOOTIF:
        "4": cluster
      ib0:
        "6": six
        params: MTU=9000
    prescript: echo prescript
    partscript: echo partscript
    postscript: echo postscript
    comment: echo comment
  gpu:
    osimage: compute
    bmcsetup: null
    domain: null
    torrent_if: null
    interfaces:
      BMC:
        "4": ipmi
        implicit: true
      BOOTIF:
        "4": cluster
    prescript: echo prescript
    partscript: echo partscript
    postscript: echo postscript
    comment: echo comment
  plain:
    osimage: login
    bmcsetup: null
    domain: cluster
    torrent_if: null
    interfaces:
      BOOTIF:
        "4": cluster
    prescript: ""
    partscript: mount -t tmpfs tmpfs /sysroot
    postscript: |-
      cat << EOF >> /sysroot/etc/fstab
      tmpfs   /       tmpfs    defaults        0 0
      EOF
    comment: null
  play:
    osimage: play
    bmcsetup: play
    domain: play
    torrent_if: null
    interfaces:
      BOOTIF:
        "4": play
        "6": six
    prescript: null
    partscript: mount -t tmpfs tmpfs /sysroot
    postscript: |-
      cat << EOF >> /sysroot/etc/fstab
      tmpfs   /       tmpfs    defaults        0 0
      EOF
    comment: null
switches:
  play:
    network: play
    ip: 10.60.0.200
    read: Secret6
    rw: Secret7
    oid: ".1.3.6.1.2.1.17.7.1.2.2.1.2"
    comment: null
  sw1:
    network: cluster
    ip: 10.30.3.11
    read: Secret3
    rw: Secret4
    oid: ".1.3.6.1.2.1.17.4.3.1.2"
    comment: a switch
  sw2:
    network: ipmi
    ip: 10.31.3.12
    read: Secret3
    rw: Secret4
    oid: ".1.3.6.1.2.1.17.4.3.1.2"
    comment: null
otherdevs:
  pdu1:
    connected:
      cluster: 10.30.250.1
      ipmi: 10.31.5.1
    comment: an otherdev
  pdu2:
    connected:
      ipmi: 10.31.5.2
    comment: null
  store:
    connected:
      play: 10.60.0.201
    comment: null
nodes:
  gpu01:
    group: gpu
    mac: null
    interfaces:
      BMC:
        "4": 10.31.0.4
      BOOTIF:
        "4": 10.30.0.5
    switch: null
    port: null
    localboot: false
    setupbmc: true
    service: false
    tags:
      - rack1
      - spare
    comment: null
  n01:
    group: compute
    mac: "52:54:00:00:00:01"
    interfaces:
      BMC:
        "4": 10.31.0.1
      BOOTIF:
        "4": 10.30.0.2
      ib0:
        "6": fd00:30::1
    switch: sw1
    port: "7"
    localboot: false
    setupbmc: true
    service: false
    tags:
      - rack1
      - spare
    comment: a node
  n02:
    group: compute
    mac: null
    interfaces:
      BMC:
        "4": 10.31.0.2
      BOOTIF:
        "4": 10.30.1.1
      ib0:
        "6": fd00:30::2
    switch: null
    port: null
    localboot: true
    setupbmc: false
    service: true
    tags:
      - gpu
      - rack1
    comment: null
  n03:
    group: compute
    mac: null
    interfaces:
      BMC:
        "4": 10.31.0.3
      BOOTIF:
        "4": 10.30.0.3
      ib0:
        "6": fd00:30::99
    switch: null
    port: null
    localboot: false
    setupbmc: true
    service: false
    tags:
      - rack1
      - spare
    comment: null
  play1:
    group: play
    mac: null
    interfaces:
      BOOTIF:
        "4": 10.60.0.11
        "6": fd00:30::3
    switch: null
    port: null
    localboot: false
    setupbmc: true
    service: false
    tags:
      - new
    comment: null
  play2:
    group: play
    mac: "52:54:00:00:01:02"
    interfaces:
      BOOTIF:
        "4": 10.60.0.1
        "6": fd00:30::4
    switch: play
    port: "2"
    localboot: false
    setupbmc: true
    service: false
    tags: []
    comment: null
