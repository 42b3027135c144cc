# A cluster with a login node and two compute nodes. Change the addresses and the list of nodes, and then run:
#
#   luna apply -f cluster.yaml
#
# docs/cluster.md in Luna's manual has all steps.
luna: 1

cluster:
  dns_forwarders: [192.0.2.53]              # the name servers of your site
  vars+:
    slurm_server: 10.30.255.254             # the address of the head that runs slurmctld
    nfs_server: 10.30.255.254               # the address of the head or file server that shares /home and /opt

networks:
  cluster:
    network: 10.30.0.0/16
    gateway: 10.30.250.1                    # remove this line if the network has no router
    dhcp_range: 10.30.128.1-10.30.140.255   # only for machines that Luna does not know yet
    ntp_servers: [10.30.255.254, 10.30.255.253, 10.30.255.252]   # the heads
  campus:
    network: 192.0.2.0/24
    gateway: 192.0.2.1
    zone: false                             # your site's name servers know the other machines in it

osimages:
  compute: {}                               # luna osimage import has added it

groups:
  compute:
    osimage: compute
    kernopts: console=tty0 console=ttyS0,115200
    interfaces:
      BOOTIF: {"4": cluster}
    check: findmnt /home && findmnt /opt && scontrol show slurmd   # each sync and each redeployment runs this on the nodes
    vars+:
      slurm_node: CPUs=1                    # the hardware, as `slurmd -C` prints it. Nodes with this variable are in Slurm
  login:
    osimage: compute
    check: findmnt /home && findmnt /opt
    kernopts: console=tty0 console=ttyS0,115200
    interfaces:
      BOOTIF: {"4": cluster}
      eno2:                                 # the name of the card in the campus network, here and in the list of nodes
        "4": campus
        routes: [0.0.0.0/0=192.0.2.1]       # the default route, through the gateway of the campus network

# A node without an address gets the lowest one that is free in Luna. So always give a login node its campus address.
nodes:
  node001: {group: compute, mac: "52:54:00:00:00:01"}
  node002: {group: compute, mac: "52:54:00:00:00:02"}
  login01:
    group: login
    mac: "52:54:00:00:0a:01"
    interfaces:
      BOOTIF: {"4": 10.30.200.1}
      eno2: {"4": 192.0.2.20}

# The files of single groups, and the commands that a sync runs after it has changed a file. The directory files has the rest.
# A further group of compute nodes needs a copy of the first two entries with its own name, or its nodes start no slurmd.
files:
  "%compute:/etc/systemd/system/multi-user.target.wants/slurmd.service":
    link: /lib/systemd/system/slurmd.service
  "%compute:/etc/security/limits.d/memlock.conf":
    content: |
      * - memlock unlimited
  /etc/slurm/slurm.conf:                    # the first scontrol finds wrong keys, and the second wrong values
    reload: >-
      scontrol show hostnames test && if systemctl -q is-enabled slurmd; then
      systemctl restart slurmd && timeout 20 sh -c 'until scontrol show slurmd; do sleep 1; done'; fi
  /etc/ssh/sshd_config.d/cluster.conf:
    reload: sshd -t && systemctl try-reload-or-restart sshd
  /etc/fstab:
    reload: systemctl daemon-reload && systemctl start remote-fs.target
