# Configuration of the agent on this head. The command luna cluster show prints the settings of the whole cluster.
#
# The lines with a setting show the default or an example. To change a setting, remove the # and edit the value. Then run:
#
#   luna agent --check        reports errors with the line number
#   systemctl reload luna     applies log-level
#   systemctl restart luna    applies all settings
#
# Manual: man luna-agent

# Name of this head in the cluster. The name must be unique and cannot be changed.
# Default: host name up to the first dot.
#name: head1

# Address on which the agent listens. The other heads connect to this address. Set bind if the machine has several addresses.
# Default: all addresses. Then the other heads connect to the source address of the join request.
#bind: 10.141.255.254

# Directory for identity, state and images. A separate disk is recommended.
# The systemd unit does not allow the agent to write below /usr and /boot. To allow a directory: systemctl edit luna.
#data-dir: /var/lib/luna

# Socket for the commands of root on this machine.
#socket: /run/luna/luna.sock

# A witness only votes: the head stores no images and serves no nodes. Use a witness as the third vote of a site with
# two heads.
#witness: false

# Ports. Nodes use http-port (TCP) and the swarm (TCP, the first free port of the range). Administrators and heads use
# api-port (TCP, TLS). Only heads use raft-port (TCP) and gossip-port (TCP and UDP).
# The firewalld services luna and luna-head open the default ports.
#http-port: 7050
#api-port: 7051
#raft-port: 8300
#gossip-port: 7946
#swarm-port-min: 7052
#swarm-port-max: 7200

# TFTP and DHCP (UDP). Firmware uses only the ports 69 and 67. -1 disables the service.
#tftp-port: 69
#dhcp-port: 67

# DNS (UDP and TCP). Clients use only port 53. -1 disables the service.
#dns-port: 53

# Certificate and private key of the site for browsers that open the web page (luna web), in PEM. The agent reads renewed
# files without a restart. Default: the certificate of the cluster, which browsers do not trust.
#web-cert: /etc/luna/web.crt
#web-key: /etc/luna/web.key

# Directory or list of directories with the iPXE loaders. Default: the directories of Debian and the RHEL family.
#ipxe-dir: [/usr/lib/ipxe, /usr/share/ipxe, /boot]

# Path of the installer, which the head appends to the initrd of each booting node.
#installer: /usr/lib/luna/luna-install

# Log level: debug, info, warn or error. Log format: text or json.
#log-level: info
#log-format: text
