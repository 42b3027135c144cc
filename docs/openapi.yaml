components:
  schemas:
    AcceptCertificates:
      additionalProperties: false
      properties:
        certificates:
          additionalProperties:
            type: string
          type: object
        host_keys:
          additionalProperties:
            type: string
          type: object
      required:
        - certificates
      type: object
    Account:
      additionalProperties: false
      properties:
        aging:
          description: aging of the password, as the fields LAST:MIN:MAX:WARN:INACTIVE of /etc/shadow; none by default
          type:
            - string
            - "null"
        comment:
          description: comment
          type:
            - string
            - "null"
        expires:
          description: first day without a login, such as 2030-01-31; never by default
          type:
            - string
            - "null"
        fullname:
          description: full name of the user
          maxLength: 255
          type:
            - string
            - "null"
        gid:
          description: ID of the group with this name; by default the uid of a new user without another primary group
          format: int64
          maximum: 2147483647
          minimum: 0
          type:
            - integer
            - "null"
        group:
          description: name of the primary group of the user; the name of the account by default
          type:
            - string
            - "null"
        home:
          description: home directory; /home/NAME by default
          maxLength: 1024
          type:
            - string
            - "null"
        members:
          description: users in the group
          items:
            type: string
          type:
            - array
            - "null"
        name:
          type: string
        password:
          description: hash of the password, as in /etc/shadow; no login with a password by default
          maxLength: 512
          type: string
        shell:
          description: login shell; /bin/bash by default
          maxLength: 1024
          type:
            - string
            - "null"
        ssh_keys:
          description: public keys that may log in, as lines of authorized_keys
          maxLength: 65536
          type:
            - string
            - "null"
        uid:
          description: ID of the user; unset for a group, or for a user of the osimage
          format: int64
          maximum: 2147483647
          minimum: 0
          type:
            - integer
            - "null"
      required:
        - name
        - uid
        - gid
        - group
        - members
        - fullname
        - home
        - shell
        - password
        - ssh_keys
        - comment
        - expires
        - aging
      type: object
    AccountSettings:
      additionalProperties: false
      properties:
        aging:
          description: aging of the password, as the fields LAST:MIN:MAX:WARN:INACTIVE of /etc/shadow; none by default
          type:
            - string
            - "null"
        comment:
          description: comment
          type:
            - string
            - "null"
        expires:
          description: first day without a login, such as 2030-01-31; never by default
          type:
            - string
            - "null"
        fullname:
          description: full name of the user
          maxLength: 255
          type:
            - string
            - "null"
        gid:
          description: ID of the group with this name; by default the uid of a new user without another primary group
          format: int64
          maximum: 2147483647
          minimum: 0
          type:
            - integer
            - "null"
        group:
          description: name of the primary group of the user; the name of the account by default
          type:
            - string
            - "null"
        home:
          description: home directory; /home/NAME by default
          maxLength: 1024
          type:
            - string
            - "null"
        members:
          description: users in the group
          items:
            type: string
          type:
            - array
            - "null"
        password:
          description: hash of the password, as in /etc/shadow; no login with a password by default
          maxLength: 512
          type: string
        shell:
          description: login shell; /bin/bash by default
          maxLength: 1024
          type:
            - string
            - "null"
        ssh_keys:
          description: public keys that may log in, as lines of authorized_keys
          maxLength: 65536
          type:
            - string
            - "null"
        uid:
          description: ID of the user; unset for a group, or for a user of the osimage
          format: int64
          maximum: 2147483647
          minimum: 0
          type:
            - integer
            - "null"
      required:
        - uid
        - gid
        - group
        - members
        - fullname
        - home
        - shell
        - password
        - ssh_keys
        - comment
        - expires
        - aging
      type: object
    Addresses:
      additionalProperties: false
      properties:
        "4":
          format: ip
          type: string
        "6":
          format: ip
          type: string
      type: object
    Adoption:
      additionalProperties: false
      type: object
    Advice:
      additionalProperties: false
      properties:
        command:
          type: string
        effect:
          description: the effect of the command in a few words
          type: string
      required:
        - command
        - effect
      type: object
    ArmedNodes:
      additionalProperties: false
      properties:
        erases:
          description: what the next boot erases
          type: string
        nodes:
          description: names of the nodes
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - nodes
        - erases
      type: object
    BMC:
      additionalProperties: false
      properties:
        address:
          type: string
        known:
          description: "the BMC has accepted the login, or the node has reported the login; false: the BMC gets the login at the next boot of the node"
          type: boolean
        name:
          description: name of the node
          type: string
        password:
          description: password; masked without secrets=true
          type: string
        pending:
          description: "the bmcsetup has a different login: the BMC gets the new login at the next boot of the node"
          type: boolean
        user:
          type: string
      required:
        - name
        - address
        - user
        - password
        - known
        - pending
      type: object
    BMCEvent:
      additionalProperties: false
      properties:
        id:
          description: ID in the log
          type: string
        message:
          type: string
        severity:
          description: OK, Warning or Critical
          type: string
        time:
          description: time by the clock of the BMC
          format: date-time
          type: string
      required:
        - id
        - message
      type: object
    BMCFacts:
      additionalProperties: false
      properties:
        bios_version:
          description: version of the BIOS or the UEFI firmware
          type: string
        bmc_version:
          description: version of the firmware of the BMC
          type: string
        health:
          description: "worst health of the machine and its parts: OK, Warning or Critical"
          type: string
        manufacturer:
          type: string
        model:
          type: string
        serial:
          description: serial number of the machine
          type: string
        sku:
          description: service tag on machines of Dell; product number on most other machines
          type: string
        time:
          description: time of the answer of the BMC
          format: date-time
          type: string
      required:
        - time
      type: object
    BMCPort:
      additionalProperties: false
      properties:
        id:
          description: ID in Redfish
          type: string
        mac:
          type: string
        up:
          description: the BMC reports a link
          type: boolean
      required:
        - id
        - mac
      type: object
    BMCReading:
      additionalProperties: false
      properties:
        bios:
          additionalProperties:
            type: string
          description: settings of the firmware, without passwords
          type: object
        events:
          description: newest events, the oldest first; for a critical health, the newest critical event
          items:
            $ref: "#/components/schemas/BMCEvent"
          type:
            - array
            - "null"
        health:
          description: worst health of the system and its chassis
          enum:
            - OK
            - Warning
            - Critical
          type: string
      type: object
    BMCReport:
      additionalProperties: false
      properties:
        certificate:
          description: SHA-256 fingerprint of the present certificate of the BMC
          type: string
        facts:
          $ref: "#/components/schemas/BMCFacts"
          description: result of the operations inspect and ports
        host_key:
          description: fingerprint of the SSH host key at the last connection to the console
          type: string
        ipmi:
          description: the BMC also works with IPMI
          type: boolean
        pinned:
          description: fingerprint of the only certificate that gets a password
          type: string
        pinned_host_key:
          description: fingerprint of the only SSH host key that gets a password
          type: string
        ports:
          description: result of the operation ports
          items:
            $ref: "#/components/schemas/BMCPort"
          type:
            - array
            - "null"
      required:
        - certificate
        - pinned
      type: object
    BMCSettings:
      additionalProperties: false
      properties:
        comment:
          description: comment
          type:
            - string
            - "null"
        console_command:
          description: command in the SSH shell of a BMC without IPMI that opens the serial console; {system} is the ID of the Redfish system; by default as the BMC announces
          maxLength: 200
          type: string
        console_port:
          description: "SSH port of the serial console; 0: 22 with a console_command, and else as the BMC announces"
          format: int64
          maximum: 65535
          minimum: 0
          type: integer
        initial_password:
          description: password of the initial_user
          maxLength: 20
          type: string
        initial_user:
          description: user of a BMC that Luna has not configured yet, such as the user of the vendor
          maxLength: 16
          type: string
        keep_ipmi:
          description: nodes do not enable IPMI over LAN and serial over LAN in their BMCs
          type: boolean
        mgmtchannel:
          description: channel on which the user can log in
          format: int64
          maximum: 15
          minimum: 1
          type: integer
        netchannel:
          description: channel of the BMC's address
          format: int64
          maximum: 15
          minimum: 1
          type: integer
        password:
          description: "one password for the BMCs of all nodes; empty: a different password for each node"
          maxLength: 20
          type: string
        user:
          description: user that Luna creates in the BMC
          maxLength: 16
          type: string
        userid:
          description: number of the user in the BMC
          format: int64
          maximum: 63
          minimum: 1
          type: integer
      required:
        - user
        - password
        - userid
        - netchannel
        - mgmtchannel
        - comment
        - initial_user
        - initial_password
        - keep_ipmi
        - console_command
        - console_port
      type: object
    BMCSetup:
      additionalProperties: false
      properties:
        comment:
          description: comment
          type:
            - string
            - "null"
        console_command:
          description: command in the SSH shell of a BMC without IPMI that opens the serial console; {system} is the ID of the Redfish system; by default as the BMC announces
          maxLength: 200
          type: string
        console_port:
          description: "SSH port of the serial console; 0: 22 with a console_command, and else as the BMC announces"
          format: int64
          maximum: 65535
          minimum: 0
          type: integer
        initial_password:
          description: password of the initial_user
          maxLength: 20
          type: string
        initial_user:
          description: user of a BMC that Luna has not configured yet, such as the user of the vendor
          maxLength: 16
          type: string
        keep_ipmi:
          description: nodes do not enable IPMI over LAN and serial over LAN in their BMCs
          type: boolean
        mgmtchannel:
          description: channel on which the user can log in
          format: int64
          maximum: 15
          minimum: 1
          type: integer
        name:
          type: string
        netchannel:
          description: channel of the BMC's address
          format: int64
          maximum: 15
          minimum: 1
          type: integer
        password:
          description: "one password for the BMCs of all nodes; empty: a different password for each node"
          maxLength: 20
          type: string
        user:
          description: user that Luna creates in the BMC
          maxLength: 16
          type: string
        userid:
          description: number of the user in the BMC
          format: int64
          maximum: 63
          minimum: 1
          type: integer
      required:
        - name
        - user
        - password
        - userid
        - netchannel
        - mgmtchannel
        - comment
        - initial_user
        - initial_password
        - keep_ipmi
        - console_command
        - console_port
      type: object
    BMCSetupOptions:
      additionalProperties: false
      properties:
        disable_factory:
          description: disable the factory user after the proof of the new login
          type: boolean
        rotate:
          description: give each BMC a new password
          type: boolean
      type: object
    BMCSetupReport:
      additionalProperties: false
      properties:
        changed:
          description: the setup has written a password
          type: boolean
        disabled:
          description: factory user that is disabled now
          type: string
        forced:
          description: the BMC has demanded a new password
          type: boolean
        former:
          description: earlier user of Luna, which stays enabled
          type: string
        kept:
          description: factory user that was not disabled, because it is the user of the bmcsetup
          type: string
        protocols:
          description: "protocols over which the BMC has accepted the login: IPMI, Redfish"
          items:
            type: string
          type:
            - array
            - "null"
        unchecked:
          description: the BMC shows the factory user as disabled, but this setup has not confirmed it with a login
          type: boolean
        user:
          description: user of the bmcsetup
          type: string
      required:
        - user
        - protocols
        - changed
      type: object
    Boot:
      additionalProperties: false
      properties:
        failed:
          type: boolean
        message:
          type: string
        ordered:
          type: boolean
        stages:
          items:
            $ref: "#/components/schemas/BootStage"
          type:
            - array
            - "null"
        start:
          format: date-time
          type: string
        version:
          type: string
      required:
        - start
        - stages
      type: object
    BootStage:
      additionalProperties: false
      properties:
        after:
          format: double
          type: number
        head:
          type: string
        stage:
          type: string
      required:
        - stage
        - after
      type: object
    Change:
      additionalProperties: false
      properties:
        after:
          description: new state; null if the object was deleted
        before:
          description: previous state; null if the object is new
        name:
          type: string
        object:
          description: type of the object
          type: string
        was:
          description: previous name of a renamed object
          type: string
      required:
        - object
        - name
        - before
        - after
      type: object
    Checkup:
      additionalProperties: false
      properties:
        passed:
          description: checks that found no problem
          items:
            type: string
          type:
            - array
            - "null"
        problems:
          description: problems with their causes and the commands against them
          items:
            $ref: "#/components/schemas/Finding"
          type:
            - array
            - "null"
        unknown:
          description: checks without a result, with the reason
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - problems
        - unknown
        - passed
      type: object
    Cluster:
      additionalProperties: false
      properties:
        cluster_ips:
          description: addresses of two heads, comma separated, for makedhcp --export --native-dhcp-ha
          type:
            - string
            - "null"
        comment:
          description: comment
          type:
            - string
            - "null"
        dhcp:
          description: networks on which the heads answer DHCP
          items:
            $ref: "#/components/schemas/DHCP"
          type:
            - array
            - "null"
        dns:
          description: the heads answer DNS queries
          type: boolean
        dns_forwarders:
          description: addresses of the name servers for names outside of the cluster
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        dns_secondaries:
          description: addresses of secondary name servers, which may transfer the zones and get NOTIFY after a change
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        frontend_address:
          description: address by which administrators reach the site
          format: ip
          type: string
        frontend_https:
          description: nodes use HTTPS to fetch scripts and images
          type: boolean
        frontend_port:
          description: "no effect, kept for compatibility with Luna 1.2: see http-port in agent.yaml"
          format: int64
          maximum: 65535
          minimum: 1
          type: integer
        lweb_num_proc:
          description: no effect, kept for compatibility with Luna 1.2
          format: int64
          maximum: 1024
          minimum: 0
          type: integer
        lweb_pidfile:
          description: no effect, kept for compatibility with Luna 1.2
          type:
            - string
            - "null"
        named_include_file:
          description: file that makedns writes for the include statement of named.conf
          type:
            - string
            - "null"
        named_zone_dir:
          description: directory in which makedns writes the zone files
          type:
            - string
            - "null"
        nodedigits:
          description: number of digits in automatic node names
          format: int64
          maximum: 9
          minimum: 1
          type: integer
        nodeprefix:
          description: beginning of automatic node names
          type: string
        path:
          description: directory of the cluster on every head
          type: string
        replace_mac:
          description: a new machine on the switch port of a node replaces the MAC address of the node; otherwise the heads only report the machine
          type: boolean
        replicas:
          description: number of heads that must have an image version before nodes boot it
          format: int64
          maximum: 99
          minimum: 1
          type: integer
        server_port:
          description: "no effect, kept for compatibility with Luna 1.2: see api-port in agent.yaml"
          format: int64
          maximum: 65535
          minimum: 1
          type: integer
        torrent_listen_port_max:
          description: "no effect, kept for compatibility with Luna 1.2: see swarm-port-max in agent.yaml"
          format: int64
          maximum: 65535
          minimum: 1
          type: integer
        torrent_listen_port_min:
          description: "no effect, kept for compatibility with Luna 1.2: see swarm-port-min in agent.yaml"
          format: int64
          maximum: 65535
          minimum: 1
          type: integer
        torrent_pidfile:
          description: no effect, kept for compatibility with Luna 1.2
          type:
            - string
            - "null"
        tracker_interval:
          description: seconds between two requests of a node to the tracker
          format: int64
          maximum: 86400
          minimum: 1
          type: integer
        tracker_maxpeers:
          description: largest number of peers in an answer of the tracker
          format: int64
          maximum: 10000
          minimum: 1
          type: integer
        tracker_min_interval:
          description: no effect, kept for compatibility with Luna 1.2
          format: int64
          maximum: 86400
          minimum: 1
          type: integer
        user:
          description: owner of the cluster's directory
          type: string
        uuid:
          type: string
        vars:
          additionalProperties:
            type: string
          description: variables for the templates of files
          type: object
      required:
        - uuid
        - dhcp
        - nodeprefix
        - nodedigits
        - user
        - path
        - frontend_address
        - frontend_port
        - frontend_https
        - replicas
        - server_port
        - tracker_interval
        - tracker_min_interval
        - tracker_maxpeers
        - torrent_listen_port_min
        - torrent_listen_port_max
        - torrent_pidfile
        - lweb_pidfile
        - lweb_num_proc
        - cluster_ips
        - named_include_file
        - named_zone_dir
        - replace_mac
        - dns
        - dns_forwarders
        - dns_secondaries
        - comment
        - vars
      type: object
    ClusterSettings:
      additionalProperties: false
      properties:
        cluster_ips:
          description: addresses of two heads, comma separated, for makedhcp --export --native-dhcp-ha
          type:
            - string
            - "null"
        comment:
          description: comment
          type:
            - string
            - "null"
        dns:
          description: the heads answer DNS queries
          type: boolean
        dns_forwarders:
          description: addresses of the name servers for names outside of the cluster
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        dns_secondaries:
          description: addresses of secondary name servers, which may transfer the zones and get NOTIFY after a change
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        frontend_address:
          description: address by which administrators reach the site
          format: ip
          type: string
        frontend_https:
          description: nodes use HTTPS to fetch scripts and images
          type: boolean
        frontend_port:
          description: "no effect, kept for compatibility with Luna 1.2: see http-port in agent.yaml"
          format: int64
          maximum: 65535
          minimum: 1
          type: integer
        lweb_num_proc:
          description: no effect, kept for compatibility with Luna 1.2
          format: int64
          maximum: 1024
          minimum: 0
          type: integer
        lweb_pidfile:
          description: no effect, kept for compatibility with Luna 1.2
          type:
            - string
            - "null"
        named_include_file:
          description: file that makedns writes for the include statement of named.conf
          type:
            - string
            - "null"
        named_zone_dir:
          description: directory in which makedns writes the zone files
          type:
            - string
            - "null"
        nodedigits:
          description: number of digits in automatic node names
          format: int64
          maximum: 9
          minimum: 1
          type: integer
        nodeprefix:
          description: beginning of automatic node names
          type: string
        path:
          description: directory of the cluster on every head
          type: string
        replace_mac:
          description: a new machine on the switch port of a node replaces the MAC address of the node; otherwise the heads only report the machine
          type: boolean
        replicas:
          description: number of heads that must have an image version before nodes boot it
          format: int64
          maximum: 99
          minimum: 1
          type: integer
        server_port:
          description: "no effect, kept for compatibility with Luna 1.2: see api-port in agent.yaml"
          format: int64
          maximum: 65535
          minimum: 1
          type: integer
        torrent_listen_port_max:
          description: "no effect, kept for compatibility with Luna 1.2: see swarm-port-max in agent.yaml"
          format: int64
          maximum: 65535
          minimum: 1
          type: integer
        torrent_listen_port_min:
          description: "no effect, kept for compatibility with Luna 1.2: see swarm-port-min in agent.yaml"
          format: int64
          maximum: 65535
          minimum: 1
          type: integer
        torrent_pidfile:
          description: no effect, kept for compatibility with Luna 1.2
          type:
            - string
            - "null"
        tracker_interval:
          description: seconds between two requests of a node to the tracker
          format: int64
          maximum: 86400
          minimum: 1
          type: integer
        tracker_maxpeers:
          description: largest number of peers in an answer of the tracker
          format: int64
          maximum: 10000
          minimum: 1
          type: integer
        tracker_min_interval:
          description: no effect, kept for compatibility with Luna 1.2
          format: int64
          maximum: 86400
          minimum: 1
          type: integer
        user:
          description: owner of the cluster's directory
          type: string
        vars:
          additionalProperties:
            type: string
          description: variables for the templates of files
          type: object
      required:
        - nodeprefix
        - nodedigits
        - user
        - path
        - frontend_address
        - frontend_port
        - frontend_https
        - replicas
        - server_port
        - tracker_interval
        - tracker_min_interval
        - tracker_maxpeers
        - torrent_listen_port_min
        - torrent_listen_port_max
        - torrent_pidfile
        - lweb_pidfile
        - lweb_num_proc
        - cluster_ips
        - named_include_file
        - named_zone_dir
        - replace_mac
        - dns
        - dns_forwarders
        - dns_secondaries
        - comment
        - vars
      type: object
    ClusterStatus:
      additionalProperties: false
      properties:
        advice:
          description: recommended settings; without an effect on the exit status of luna status --check
          items:
            type: string
          type:
            - array
            - "null"
        alive:
          description: number of voters alive
          format: int64
          type: integer
        armed:
          description: nodes whose next boot erases a finished installation, a preserved file system or foreign data
          items:
            $ref: "#/components/schemas/ArmedNodes"
          type:
            - array
            - "null"
        asked:
          description: name of the answering head
          type: string
        cluster:
          description: UUID of the cluster
          type: string
        duties:
          items:
            $ref: "#/components/schemas/DutyStatus"
          type:
            - array
            - "null"
        file_drafts:
          description: files with a change that booting nodes do not get yet
          items:
            type: string
          type:
            - array
            - "null"
        findings:
          description: the warnings with their codes, once for all heads that report the same problem
          items:
            $ref: "#/components/schemas/Warning"
          type:
            - array
            - "null"
        format:
          description: version of the Raft log format in use
          format: int64
          type: integer
        heads:
          items:
            $ref: "#/components/schemas/Head"
          type:
            - array
            - "null"
        images:
          items:
            $ref: "#/components/schemas/ImageStatus"
          type:
            - array
            - "null"
        leader:
          description: name of the leader; empty if there is no leader
          type: string
        maintenance:
          additionalProperties:
            items:
              type: string
            type:
              - array
              - "null"
          description: nodes in maintenance, by the reason. They appear in no other list except armed
          type: object
        node_problems:
          description: nodes with problems; nodes with the same problem share an entry
          items:
            $ref: "#/components/schemas/NodeProblem"
          type:
            - array
            - "null"
        nodes:
          $ref: "#/components/schemas/NodeCounts"
        quorum:
          description: number of live voters required for changes
          format: int64
          type: integer
        rollouts:
          description: running rollouts
          items:
            $ref: "#/components/schemas/RolloutStatus"
          type:
            - array
            - "null"
        service:
          description: "nodes in service mode: they start a shell instead of an installation"
          items:
            type: string
          type:
            - array
            - "null"
        settings:
          description: nodes that are not known to have their present settings
          items:
            $ref: "#/components/schemas/SettingsStatus"
          type:
            - array
            - "null"
        voters:
          description: number of heads with a vote
          format: int64
          type: integer
        waiting:
          description: number of released addresses not yet available for reuse, because at least one head does not know of the release yet
          format: int64
          type: integer
        warnings:
          description: problems of heads, services, images and networks, one text for each; the problem of a head begins with the name of the head
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - cluster
        - asked
        - leader
        - format
        - voters
        - alive
        - quorum
        - heads
        - duties
        - images
        - nodes
        - waiting
        - warnings
        - advice
        - node_problems
        - service
      type: object
    ComparedVersion:
      additionalProperties: false
      properties:
        comment:
          type: string
        created:
          format: date-time
          type: string
        id:
          type: string
        kernver:
          description: version of the kernel
          type: string
        newer_kernel:
          description: newer kernel that the version has installed, but does not boot
          type: string
      required:
        - id
        - created
        - kernver
      type: object
    ConnectReply:
      additionalProperties: false
      properties:
        warnings:
          description: addresses without an answer, and heads that are still missing
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - warnings
      type: object
    ConnectRequest:
      additionalProperties: false
      properties:
        address:
          description: new address at which the other heads reach the answering head
          format: ip
          type: string
        heads:
          description: present addresses of other heads, as host or host:port of gossip
          items:
            type: string
          maxItems: 64
          type:
            - array
            - "null"
      type: object
    Credential:
      additionalProperties: false
      properties:
        by:
          description: name of the issuer
          type: string
        created:
          format: date-time
          type: string
        expires:
          format: date-time
          type: string
        name:
          type: string
        outdated:
          description: "no head accepts the credential, because the keys of the cluster were replaced: issue a new credential"
          type: boolean
        role:
          enum:
            - reader
            - operator
            - admin
          type: string
      required:
        - name
        - role
        - created
        - expires
        - by
        - outdated
      type: object
    DHCP:
      additionalProperties: false
      properties:
        dhcp_net:
          type: string
        dhcp_range_end:
          format: ip
          type: string
        dhcp_range_start:
          format: ip
          type: string
      required:
        - dhcp_net
        - dhcp_range_start
        - dhcp_range_end
      type: object
    Deployment:
      additionalProperties: false
      properties:
        address:
          description: address for SSH after the next boot
          format: ip
          type: string
        admin:
          description: the caller may try a draft
          type: boolean
        bmc:
          description: Luna has an address and a login for the BMC of the node
          type: boolean
        check:
          description: of the group
          type: string
        erases:
          description: what the next boot erases, as in the field armed of the status
          type: string
        host_keys:
          description: public SSH host keys that Luna derives for the node
          items:
            type: string
          type:
            - array
            - "null"
        hostname:
          type: string
        image_keys:
          description: the node may have the host keys of its osimage
          type: boolean
        installed:
          description: the node has root=disk and a finished installation
          type: boolean
        interfaces:
          $ref: "#/components/schemas/Interfaces"
          description: to compare with those of the node; missing if there is nothing to compare
        localboot:
          description: the node boots from its own disk
          type: boolean
        mac:
          type: string
        macs:
          description: the machine of the node has one of these MAC addresses; missing if the node has never had one
          items:
            type: string
          type:
            - array
            - "null"
        netboot:
          description: netboot entry that the node runs, or starts at its next boot
          type: string
        old_address:
          description: address for SSH until the next boot, if it is another one
          format: ip
          type: string
        refusal:
          description: reason why the node cannot boot its osimage
          type: string
        reinstall:
          description: an administrator has requested a reinstallation
          type: boolean
        rollback:
          description: command that replaces the target version with an earlier version
          type: string
        service:
          description: the node starts a shell or a netboot entry instead of an installation
          type: boolean
        standing:
          $ref: "#/components/schemas/Standing"
          description: results of earlier rollouts
        state:
          $ref: "#/components/schemas/NodeState"
        wanted:
          description: image version for a redeployment of the node
          type: string
      required:
        - state
        - hostname
      type: object
    Disk:
      additionalProperties: false
      properties:
        free:
          description: free space in bytes
          format: int64
          minimum: 0
          type: integer
        path:
          description: directory on the file system
          type: string
        used:
          description: used space in percent
          format: double
          type: number
        used_inodes:
          description: used inodes in percent; 0 if the file system has no fixed number of inodes
          format: double
          type: number
      required:
        - path
        - used
        - used_inodes
        - free
      type: object
    Document:
      additionalProperties: false
      properties:
        accounts:
          additionalProperties:
            $ref: "#/components/schemas/AccountSettings"
          type: object
        bmcsetups:
          additionalProperties:
            $ref: "#/components/schemas/BMCSettings"
          type: object
        cluster:
          $ref: "#/components/schemas/ClusterSettings"
        files:
          additionalProperties:
            $ref: "#/components/schemas/FileSettings"
          type: object
        groups:
          additionalProperties:
            $ref: "#/components/schemas/GroupSpec"
          type: object
        luna:
          format: int64
          type: integer
        netboots:
          additionalProperties:
            $ref: "#/components/schemas/PatchNetbootSettings"
          type: object
        networks:
          additionalProperties:
            $ref: "#/components/schemas/NetworkSettings"
          type: object
        nodes:
          additionalProperties:
            $ref: "#/components/schemas/NodeSpec"
          type: object
        osimages:
          additionalProperties:
            $ref: "#/components/schemas/OSImageSettings"
          type: object
        otherdevs:
          additionalProperties:
            $ref: "#/components/schemas/OtherDevSpec"
          type: object
        switches:
          additionalProperties:
            $ref: "#/components/schemas/SwitchSpec"
          type: object
      required:
        - luna
      type: object
    Draft:
      additionalProperties: false
      properties:
        id:
          type: string
        newest:
          description: the osimage has no later build
          type: boolean
        text:
          description: the ID with the author and the comment
          type: string
      required:
        - id
        - text
      type: object
    DutyStatus:
      additionalProperties: false
      properties:
        duty:
          enum:
            - dhcp
          type: string
        epoch:
          description: number of times that the service has moved to another head
          format: int64
          minimum: 0
          type: integer
        holder:
          description: name of the head that runs the service; empty if no head can run it
          type: string
        "on":
          description: name of the network
          type: string
      required:
        - duty
        - "on"
        - holder
        - epoch
      type: object
    Entry:
      additionalProperties: false
      properties:
        at:
          format: date-time
          type: string
        automatic:
          description: Luna has made the change itself, without the command of a person
          type: boolean
        by:
          description: "author of the change: name of a credential, user or head"
          type: string
        changes:
          description: changed objects; only in the answer for a single entry
          items:
            $ref: "#/components/schemas/Change"
          type:
            - array
            - "null"
        forgotten:
          description: the log has deleted the changes of the entry, to make room for new entries
          type: boolean
        from:
          description: "origin of the request: IP address, or name of the head if the request came through the local socket"
          type: string
        id:
          format: int64
          minimum: 0
          type: integer
        objects:
          description: changed objects, such as node/node[001-100]
          items:
            type: string
          type:
            - array
            - "null"
        undoable:
          description: "only with check_undo: a dry run of the undo has succeeded"
          type: boolean
        undone_by:
          description: number of the entry with the undo; 0 if the change was not undone
          format: int64
          minimum: 0
          type: integer
        verb:
          description: name of the change
          type: string
      required:
        - id
        - at
        - by
        - from
        - verb
        - objects
        - undone_by
        - forgotten
      type: object
    Error:
      additionalProperties: false
      properties:
        kind:
          type: string
        message:
          type: string
        name:
          type: string
        object:
          type: string
        users:
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - kind
        - message
      type: object
    Exported:
      additionalProperties: false
      properties:
        files:
          items:
            $ref: "#/components/schemas/ExportedFile"
          type:
            - array
            - "null"
        notices:
          description: notices for the administrator, one text for each
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - files
        - notices
      type: object
    ExportedFile:
      additionalProperties: false
      properties:
        changed:
          description: before the request, the file on the head was missing or out of date; the serial number of a zone does not count
          type: boolean
        content:
          type: string
        path:
          description: absolute path on a head, or the name of the file
          type: string
      required:
        - path
        - content
      type: object
    Fact:
      additionalProperties: false
      properties:
        name:
          enum:
            - model
            - bios
            - cpu
            - memory
            - dimms
            - disks
            - cards
          type: string
        value:
          type: string
      required:
        - name
        - value
      type: object
    File:
      additionalProperties: false
      properties:
        comment:
          description: comment
          type:
            - string
            - "null"
        content:
          description: text of the file, or any bytes as base64:DATA
          type: string
        draft:
          description: booting nodes do not get the file in this state yet
          type: boolean
        link:
          description: target of a symbolic link, instead of a content
          maxLength: 1024
          type:
            - string
            - "null"
        mode:
          description: permissions as an octal number; 0644 by default, and 0600 for a secret file
          type:
            - string
            - "null"
        name:
          description: PATH, %GROUP:PATH, @TAG:PATH or NODE:PATH
          type: string
        owner:
          description: USER or USER:GROUP on the node, as names or numbers; root by default
          type:
            - string
            - "null"
        path:
          description: path on the nodes
          type: string
        reload:
          description: shell command that luna node sync runs on a node after a change of the file
          maxLength: 4096
          type:
            - string
            - "null"
        scope:
          description: "%GROUP, @TAG or NODE; empty for all nodes"
          type: string
        secret:
          description: the content is masked like a password
          type: boolean
        size:
          description: bytes of the decoded content
          format: int64
          type: integer
        template:
          description: the content is a Go template, which the heads render for each node
          type: boolean
      required:
        - name
        - path
        - scope
        - size
        - content
        - link
        - owner
        - mode
        - template
        - secret
        - reload
        - comment
      type: object
    FileDraft:
      additionalProperties: false
      properties:
        after:
          description: new state; null if the object was deleted
        before:
          description: previous state; null if the object is new
        failure:
          description: why it has failed there; missing while there is no result
          type: string
        name:
          type: string
        node:
          description: node that has got the draft, and has not passed
          type: string
        object:
          description: type of the object
          type: string
        was:
          description: previous name of a renamed object
          type: string
      required:
        - object
        - name
        - before
        - after
      type: object
    FileInfo:
      additionalProperties: false
      properties:
        link:
          description: the file is a symbolic link
          type: boolean
        mode:
          description: permissions in octal
          type: string
        owner:
          type: string
        path:
          type: string
        scope:
          description: nodes that get the file; empty for all nodes
          type: string
        secret:
          type: boolean
        template:
          type: boolean
      required:
        - path
        - scope
        - owner
        - mode
        - secret
        - template
        - link
      type: object
    FilePromotion:
      additionalProperties: false
      properties:
        names:
          description: files, or directories with a final slash; by default all drafts
          items:
            type: string
          type:
            - array
            - "null"
        overrule:
          description: also promote the drafts that have failed on a node, or have no result there
          type: boolean
      type: object
    FileSettings:
      additionalProperties: false
      properties:
        comment:
          description: comment
          type:
            - string
            - "null"
        content:
          description: text of the file, or any bytes as base64:DATA
          type: string
        link:
          description: target of a symbolic link, instead of a content
          maxLength: 1024
          type:
            - string
            - "null"
        mode:
          description: permissions as an octal number; 0644 by default, and 0600 for a secret file
          type:
            - string
            - "null"
        owner:
          description: USER or USER:GROUP on the node, as names or numbers; root by default
          type:
            - string
            - "null"
        reload:
          description: shell command that luna node sync runs on a node after a change of the file
          maxLength: 4096
          type:
            - string
            - "null"
        secret:
          description: the content is masked like a password
          type: boolean
        template:
          description: the content is a Go template, which the heads render for each node
          type: boolean
      required:
        - content
        - link
        - owner
        - mode
        - template
        - secret
        - reload
        - comment
      type: object
    Finding:
      additionalProperties: false
      properties:
        cause:
          description: the probable cause in one sentence
          type: string
        change:
          $ref: "#/components/schemas/RelatedChange"
          description: the first element of changes
        changes:
          description: all changes that have reached the first node and can be the cause, the newest first
          items:
            $ref: "#/components/schemas/RelatedChange"
          type:
            - array
            - "null"
        code:
          description: kind of the problem, which is the same in the status, luna doctor and luna why. A code never changes
          type: string
        evidence:
          description: observations, one text for each, beginning with the symptom
          items:
            type: string
          type:
            - array
            - "null"
        machines:
          description: unknown machines with the problem
          items:
            type: string
          type:
            - array
            - "null"
        nodes:
          description: nodes with the problem; with a selection, only selected nodes
          items:
            type: string
          type:
            - array
            - "null"
        note:
          description: the finding is a hint and no problem; only with notes=true
          type: boolean
        others:
          description: nodes with the same problem outside of the selection
          items:
            type: string
          type:
            - array
            - "null"
        output:
          description: last lines of the failed script or of the console. The lines may contain passwords, so readers do not receive the field
          items:
            type: string
          type:
            - array
            - "null"
        problem:
          description: heading that names the cause in a few words
          type: string
        remedies:
          description: commands to type, the best first
          items:
            $ref: "#/components/schemas/Remedy"
          type:
            - array
            - "null"
        rule:
          description: name of the rule that found the cause
          type: string
        since:
          description: start of the problem
          format: date-time
          type: string
        state:
          description: state of the nodes; no leader, cluster or unknown for a problem of heads or unknown machines
          type: string
      required:
        - rule
        - nodes
        - others
        - state
        - problem
        - cause
        - evidence
        - remedies
      type: object
    Group:
      additionalProperties: false
      properties:
        bmcsetup:
          type: string
        check:
          description: shell command that must succeed on a node after each sync and each redeployment
          maxLength: 4096
          type:
            - string
            - "null"
        comment:
          description: comment
          type:
            - string
            - "null"
        console:
          description: the heads keep a connection to the serial console of each node over the BMC, and the last 500 lines
          type: boolean
        disks:
          description: "disk layout in YAML: the selection of disks, partitions, file systems, swap and RAID, such as [{match: {transport: nvme}, partitions: [{mount: /scratch, filesystem: xfs}]}]"
          type:
            - string
            - "null"
        domain:
          type: string
        interfaces:
          additionalProperties:
            $ref: "#/components/schemas/GroupInterface"
          type: object
        kernopts:
          description: kernel options, after those of the osimage
          type: string
        name:
          type: string
        netboot:
          description: netboot entry that the nodes start at each boot
          type: string
        nodes:
          description: number of nodes in the group
          format: int64
          type: integer
        osimage:
          type: string
        partscript:
          description: bash script that partitions the disk and mounts the root at /sysroot
          type:
            - string
            - "null"
        postscript:
          description: bash script that runs after the installation
          type:
            - string
            - "null"
        prescript:
          description: bash script that runs before the partitioning
          type:
            - string
            - "null"
        root:
          description: "place of the root file system: tmpfs (in memory), compressed (in memory, and not unpacked), disk (installed once on the disks of the layout) or script (the partscript mounts it); by default script if the group has its own partscript, else tmpfs"
          type:
            - string
            - "null"
        secureboot:
          description: "signed boot loaders for nodes with Secure Boot: grub (the shim and the GRUB of the osimage) or ipxe (a signed iPXE in ipxe-dir); by default an unsigned iPXE"
          type:
            - string
            - "null"
        torrent_if:
          description: interface for the exchange of the image between nodes; the boot interface by default
          type:
            - string
            - "null"
        vars:
          additionalProperties:
            type: string
          type: object
        version:
          description: ID of the version of the osimage that the nodes boot; by default the version that is promoted for the group
          maxLength: 16
          type:
            - string
            - "null"
      required:
        - name
        - osimage
        - bmcsetup
        - domain
        - interfaces
        - vars
        - nodes
        - netboot
        - torrent_if
        - prescript
        - partscript
        - postscript
        - comment
        - console
        - root
        - version
        - kernopts
        - secureboot
        - disks
        - check
      type: object
    GroupHardware:
      additionalProperties: false
      properties:
        differences:
          items:
            $ref: "#/components/schemas/HardwareDifference"
          type:
            - array
            - "null"
        group:
          type: string
        reported:
          description: number of nodes of the whole group that have reported their hardware
          format: int64
          type: integer
        unreported:
          description: hostlist of the nodes without a report
          type: string
        usual:
          description: most frequent value of each fact in the whole group; a fact is missing if several values are equally frequent
          items:
            $ref: "#/components/schemas/Fact"
          type:
            - array
            - "null"
      required:
        - group
        - reported
        - usual
        - differences
      type: object
    GroupInterface:
      additionalProperties: false
      properties:
        "4":
          description: name of the IPv4 network
          type: string
        "6":
          description: name of the IPv6 network
          type: string
        members:
          description: interfaces of the bond or bridge, such as BOOTIF,eno2
          items:
            type: string
          type:
            - array
            - "null"
        mtu:
          description: "largest packet in bytes; 0: the MTU of the network"
          format: int64
          maximum: 65535
          minimum: 0
          type: integer
        options:
          description: options of the bond or bridge, such as mode=802.3ad miimon=100
          type: string
        params:
          description: extra settings for the interface's configuration file
          type: string
        parent:
          description: interface that carries the VLAN
          type: string
        prefix4:
          type: string
        prefix6:
          type: string
        routes:
          description: static routes with their routers, such as 10.50.0.0/16=10.30.0.1
          items:
            type: string
          type:
            - array
            - "null"
        type:
          description: ethernet, infiniband, bond, bridge or vlan; by default, the name determines the type, as in bond0, br0, eno1.100 (VLAN 100 of eno1) and ib0.80a1 (partition of ib0)
          type: string
        vlan:
          description: ID of the VLAN; for BMC, the tag that the BMC uses
          format: int64
          maximum: 4094
          minimum: 0
          type: integer
      type: object
    GroupPeer:
      additionalProperties: false
      properties:
        address:
          format: ip
          type: string
        name:
          type: string
        version:
          type: string
      required:
        - name
      type: object
    GroupProgress:
      additionalProperties: false
      properties:
        booting:
          description: nodes that boot, or start their system
          format: int64
          type: integer
        current:
          description: nodes that have booted their target version, and are not known to lack a setting
          format: int64
          type: integer
        group:
          type: string
        nodes:
          description: all nodes of the group
          format: int64
          type: integer
        outdated:
          description: nodes that have booted another version, or lack a setting
          format: int64
          type: integer
        problems:
          description: failed, looping, stalled and down nodes
          format: int64
          type: integer
        wanted:
          description: target image versions; several if nodes are pinned
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - group
        - wanted
        - nodes
        - current
        - booting
        - outdated
        - problems
      type: object
    GroupSpec:
      additionalProperties: false
      properties:
        bmcsetup:
          description: bmcsetup for the BMCs of the nodes
          type:
            - string
            - "null"
        check:
          description: shell command that must succeed on a node after each sync and each redeployment
          maxLength: 4096
          type:
            - string
            - "null"
        comment:
          description: comment
          type:
            - string
            - "null"
        console:
          description: the heads keep a connection to the serial console of each node over the BMC, and the last 500 lines
          type: boolean
        disks:
          description: "disk layout in YAML: the selection of disks, partitions, file systems, swap and RAID, such as [{match: {transport: nvme}, partitions: [{mount: /scratch, filesystem: xfs}]}]"
          type:
            - string
            - "null"
        domain:
          description: network whose name is the domain of the nodes; the network of BOOTIF by default
          type:
            - string
            - "null"
        interfaces:
          additionalProperties:
            $ref: "#/components/schemas/InterfaceSpec"
          description: network interfaces, by name
          type: object
        kernopts:
          description: kernel options, after those of the osimage
          type: string
        netboot:
          description: netboot entry that the nodes start at each boot, instead of the osimage
          type:
            - string
            - "null"
        osimage:
          description: osimage that the nodes boot
          type: string
        partscript:
          description: bash script that partitions the disk and mounts the root at /sysroot
          type:
            - string
            - "null"
        postscript:
          description: bash script that runs after the installation
          type:
            - string
            - "null"
        prescript:
          description: bash script that runs before the partitioning
          type:
            - string
            - "null"
        root:
          description: "place of the root file system: tmpfs (in memory), compressed (in memory, and not unpacked), disk (installed once on the disks of the layout) or script (the partscript mounts it); by default script if the group has its own partscript, else tmpfs"
          type:
            - string
            - "null"
        secureboot:
          description: "signed boot loaders for nodes with Secure Boot: grub (the shim and the GRUB of the osimage) or ipxe (a signed iPXE in ipxe-dir); by default an unsigned iPXE"
          type:
            - string
            - "null"
        torrent_if:
          description: interface for the exchange of the image between nodes; the boot interface by default
          type:
            - string
            - "null"
        vars:
          additionalProperties:
            type: string
          description: variables for the templates of files, with priority over those of the cluster
          type: object
        version:
          description: ID of the version of the osimage that the nodes boot; by default the version that is promoted for the group
          maxLength: 16
          type:
            - string
            - "null"
      required:
        - osimage
        - bmcsetup
        - domain
        - interfaces
        - vars
        - netboot
        - torrent_if
        - prescript
        - partscript
        - postscript
        - comment
        - console
        - root
        - version
        - kernopts
        - secureboot
        - disks
        - check
      type: object
    HardwareDifference:
      additionalProperties: false
      properties:
        fact:
          type: string
        nodes:
          description: hostlist
          type: string
        places:
          description: slots and PCI addresses at which the nodes lack the usual part
          items:
            type: string
          type:
            - array
            - "null"
        usual:
          description: empty if several values are equally frequent
          type: string
        value:
          type: string
      required:
        - nodes
        - fact
        - value
      type: object
    HardwarePart:
      additionalProperties: false
      properties:
        count:
          format: int64
          type: integer
        name:
          type: string
        places:
          description: slots of DIMMs, or PCI addresses of cards
          items:
            type: string
          type:
            - array
            - "null"
        size:
          description: bytes of one part
          format: int64
          type: integer
      required:
        - count
        - name
      type: object
    Head:
      additionalProperties: false
      properties:
        address:
          format: ip
          type: string
        addresses:
          description: all addresses of the head, with the prefix lengths of their networks
          items:
            type: string
          type:
            - array
            - "null"
        applied_index:
          description: index of the last Raft log entry in the inventory of the head; 0 if the head does not answer
          format: int64
          minimum: 0
          type: integer
        clock_ahead:
          description: seconds by which the clock of the head is ahead of the clock of the answering head; 0 if the head does not answer
          format: double
          type: number
        cut_off:
          description: seconds since the last contact with a leader; 0 while the head has contact
          format: double
          type: number
        disks:
          description: file systems with the data and the images of the head
          items:
            $ref: "#/components/schemas/Disk"
          type:
            - array
            - "null"
        drained:
          description: "the head is drained: other heads take over its services"
          type: boolean
        findings:
          description: the warnings with their codes
          items:
            $ref: "#/components/schemas/Warning"
          type:
            - array
            - "null"
        joined:
          format: date-time
          type: string
        leader:
          type: boolean
        name:
          type: string
        networks:
          description: networks on which the head answers DHCP
          items:
            type: string
          type:
            - array
            - "null"
        role:
          description: voter, nonvoter, or joining
          type: string
        since:
          description: time of the last change of the state, as seen from the answering head
          format: date-time
          type: string
        state:
          description: alive, failed, or left (the agent was stopped)
          type: string
        version:
          type: string
        warnings:
          description: problems of the head, one text for each
          items:
            type: string
          type:
            - array
            - "null"
        weight:
          description: share of the DHCP networks and polled switches, relative to the weights of the remaining heads
          format: int64
          type: integer
        witness:
          description: the head only votes, holds no images and serves no nodes
          type: boolean
      required:
        - name
        - address
        - addresses
        - state
        - since
        - role
        - leader
        - applied_index
        - networks
        - version
        - joined
        - warnings
        - drained
        - witness
        - weight
        - cut_off
        - clock_ahead
        - disks
      type: object
    HeadChange:
      additionalProperties: false
      properties:
        weight:
          description: "share of the DHCP networks and polled switches, relative to the weights of the remaining heads: 1 to 100; 1 by default"
          format: int64
          type: integer
      type: object
    HeadStatus:
      additionalProperties: false
      properties:
        applied_index:
          description: index of the last Raft log entry in the inventory of the head
          format: int64
          minimum: 0
          type: integer
        booting:
          description: nodes booting from the head at this moment
          items:
            type: string
          type:
            - array
            - "null"
        checksum:
          description: checksum of the state at applied_index
          type: string
        commit_index:
          description: index of the last Raft log entry known to be committed
          format: int64
          minimum: 0
          type: integer
        cut_off:
          description: seconds since the last contact with a leader; 0 while the head has contact
          format: double
          type: number
        disks:
          description: file systems with the data and the images of the head
          items:
            $ref: "#/components/schemas/Disk"
          type:
            - array
            - "null"
        diverged:
          description: the state of the head differs from the state of the other heads; a warning has the remedy
          type: boolean
        findings:
          description: the warnings with their codes
          items:
            $ref: "#/components/schemas/Warning"
          type:
            - array
            - "null"
        format:
          description: newest Raft log format supported by the head
          format: int64
          type: integer
        key_step:
          description: number of the last completed step of a key rotation
          format: int64
          minimum: 0
          type: integer
        leader:
          description: name of the leader; empty if the head knows no leader
          type: string
        machines:
          description: unknown machines that have sent DHCP requests to the head
          items:
            $ref: "#/components/schemas/Machine"
          type:
            - array
            - "null"
        member:
          description: the head belongs to a cluster; false before luna cluster init or luna join
          type: boolean
        name:
          type: string
        progress:
          additionalProperties:
            $ref: "#/components/schemas/Progress"
          description: running downloads by the name of the node; only nodes reporting to the head
          type: object
        rollouts:
          additionalProperties:
            $ref: "#/components/schemas/RolloutStatus"
          description: last messages of the rollouts that talk to the head
          type: object
        synced_index:
          description: up to this index, the applied Raft log entries survive a power failure
          format: int64
          minimum: 0
          type: integer
        time:
          description: clock of the head when the answer was sent
          format: date-time
          type: string
        transfers:
          description: number of running downloads from the head
          format: int64
          type: integer
        version:
          description: release of Luna
          type: string
        voters:
          description: names of the heads with a vote, as known to the head
          items:
            type: string
          type:
            - array
            - "null"
        warnings:
          description: problems of the head, one text for each
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - name
        - member
        - version
        - leader
        - applied_index
        - commit_index
        - synced_index
        - warnings
        - progress
        - format
        - cut_off
        - transfers
        - booting
        - voters
        - time
        - disks
        - key_step
      type: object
    Health:
      additionalProperties: false
      properties:
        failed_units:
          description: systemd units that may have failed; missing if all may
          items:
            type: string
          type:
            - array
            - "null"
        interfaces:
          description: interfaces that the node must still have, as long as they are configured
          items:
            type: string
          type:
            - array
            - "null"
        login:
          description: root must be able to log in
          type: boolean
        problems:
          description: "old problems, which the node may still have: lines of incomplete, and keys for their topics"
          items:
            type: string
          type:
            - array
            - "null"
        ssh:
          description: the SSH server must answer; otherwise an answer to pings is enough
          type: boolean
      type: object
    ImagePackages:
      additionalProperties: false
      properties:
        packages:
          items:
            $ref: "#/components/schemas/PackageUse"
          type:
            - array
            - "null"
        unknown:
          description: versions and nodes that may have the packages, too
          items:
            $ref: "#/components/schemas/UnknownPackages"
          type:
            - array
            - "null"
        unused_kernels:
          description: versions that have a newer kernel installed than they boot
          items:
            $ref: "#/components/schemas/UnusedKernel"
          type:
            - array
            - "null"
      required:
        - packages
        - unknown
        - unused_kernels
      type: object
    ImageStatus:
      additionalProperties: false
      properties:
        draft:
          description: newest version, if no group has it yet
          type: string
        draft_group:
          description: a group with a node that can try the draft
          type: string
        draft_text:
          description: the ID of the draft with its author and its comment
          type: string
        heads:
          description: heads with a copy of the version
          items:
            type: string
          type:
            - array
            - "null"
        missing:
          description: heads without a copy of the version
          items:
            type: string
          type:
            - array
            - "null"
        name:
          type: string
        outdated:
          description: nodes that run a version of the osimage, and whose target version is a different one
          items:
            type: string
          type:
            - array
            - "null"
        replicas:
          description: required number of copies
          format: int64
          type: integer
        version:
          description: version for the next boot of nodes; empty if no version is ready
          type: string
      required:
        - name
        - version
        - heads
        - missing
        - replicas
      type: object
    InitReply:
      additionalProperties: false
      properties:
        credential:
          description: "credential of the first administrator in PEM: CA, certificate and key"
          type: string
        head:
          description: name of the head
          type: string
        uuid:
          description: UUID of the cluster
          type: string
      required:
        - uuid
        - head
        - credential
      type: object
    Initrd:
      additionalProperties: false
      properties:
        kind:
          description: "copied: the initrd of the image directory; none: the node boots from its disk; refused: the node cannot boot; small+complete: the small initrd downloads and starts the complete initrd"
          enum:
            - none
            - refused
            - small
            - small+complete
            - complete
            - copied
          type: string
        reason:
          type: string
      required:
        - kind
        - reason
      type: object
    InterfaceSpec:
      additionalProperties: false
      properties:
        "4":
          description: name of the IPv4 network
          type: string
        "6":
          description: name of the IPv6 network
          type: string
        implicit:
          description: Luna made the interface for another option
          type: boolean
        members:
          description: interfaces of the bond or bridge, such as BOOTIF,eno2
          items:
            type: string
          type:
            - array
            - "null"
        mtu:
          description: "largest packet in bytes; 0: the MTU of the network"
          format: int64
          maximum: 65535
          minimum: 0
          type: integer
        name:
          description: new name; the nodes keep their addresses
          type: string
        network:
          description: name of a network of either family, instead of 4 or 6
          type: string
        options:
          description: options of the bond or bridge, such as mode=802.3ad miimon=100
          type: string
        params:
          description: extra settings for the interface's configuration file
          type: string
        parent:
          description: interface that carries the VLAN
          type: string
        routes:
          description: static routes with their routers, such as 10.50.0.0/16=10.30.0.1
          items:
            type: string
          type:
            - array
            - "null"
        type:
          description: ethernet, infiniband, bond, bridge or vlan; by default, the name determines the type, as in bond0, br0, eno1.100 (VLAN 100 of eno1) and ib0.80a1 (partition of ib0)
          type: string
        vlan:
          description: ID of the VLAN; for BMC, the tag that the BMC uses
          format: int64
          maximum: 4094
          minimum: 0
          type: integer
      required:
        - "4"
        - "6"
        - implicit
        - network
        - name
      type: object
    Interfaces:
      additionalProperties: false
      properties:
        cards:
          items:
            type: string
          type:
            - array
            - "null"
        created:
          description: bonds, bridges, VLANs and partitions, which a node has only after a boot with them
          items:
            type: string
          type:
            - array
            - "null"
      type: object
    InviteReply:
      additionalProperties: false
      properties:
        expires:
          format: date-time
          type: string
        token:
          type: string
      required:
        - token
        - expires
      type: object
    InviteRequest:
      additionalProperties: false
      properties:
        ttl:
          description: lifetime of the join token in nanoseconds; one hour if 0
          format: int64
          type: integer
      type: object
    JoinRequest:
      additionalProperties: false
      properties:
        address:
          description: API of any member of the cluster, as host or host:port
          type: string
        token:
          description: join token of luna head invite
          type: string
      required:
        - address
        - token
      type: object
    Kexec:
      additionalProperties: false
      properties:
        args:
          description: kernel command line
          type: string
        small_initrd:
          description: the node can start with the small initrd for its network card
          type: boolean
        token:
          contentEncoding: base64
          description: cpio archive with the boot token, which comes before the initrd
          type: string
        version:
          description: image version with the kernel and the initrd
          type: string
      required:
        - version
        - args
        - token
      type: object
    KnownHosts:
      additionalProperties: false
      properties:
        text:
          description: lines of a known_hosts file
          type: string
        without:
          description: "nodes with the SSH host keys of their osimage: Luna does not have these keys"
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - text
        - without
      type: object
    Machine:
      additionalProperties: false
      properties:
        address:
          description: leased address
          format: ip
          type: string
        firmware:
          description: firmware of the machine, from its DHCP requests
          type: string
        first:
          description: time of the first request
          format: date-time
          type: string
        last:
          description: time of the last request
          format: date-time
          type: string
        mac:
          type: string
        network:
          description: network of the last request
          type: string
        port:
          description: port of the switch
          type: string
        similar:
          description: nodes with a similar MAC address, for example on a different port of the same machine
          items:
            type: string
          type:
            - array
            - "null"
        switch:
          description: switch with the machine
          type: string
        vendor:
          description: manufacturer of the network card; empty without the package ieee-data or hwdata on the head
          type: string
      required:
        - mac
        - network
        - first
        - last
      type: object
    Netboot:
      additionalProperties: false
      properties:
        after:
          description: "what a node boots afterwards: osimage if the program leaves the disks alone, disk if it installs a system; by default the osimage, but a partscript waits for luna node reinstall"
          type:
            - string
            - "null"
        comment:
          description: comment
          type:
            - string
            - "null"
        efi:
          description: EFI program for machines with UEFI
          type: string
        files:
          description: further files, which the script or the program downloads, comma separated
          type: string
        groups:
          description: groups with this entry in their field netboot
          items:
            type: string
          type:
            - array
            - "null"
        heads:
          description: heads that have all files
          items:
            type: string
          type:
            - array
            - "null"
        initrd:
          description: initrds of the kernel in their order, comma separated
          type: string
        kernel:
          description: kernel, or another program in the format of Linux; together with efi, only for machines with a BIOS
          type: string
        kernopts:
          description: options of the kernel or the EFI program; ${luna-files} is the URL of the files, ${luna-node} the name of the node, and BOOTIF=01-${netX/mac:hexhyp} names the boot card
          type: string
        missing:
          description: files that no head has
          items:
            type: string
          type:
            - array
            - "null"
        name:
          type: string
        nodes:
          description: nodes with this entry in their field netboot
          items:
            type: string
          type:
            - array
            - "null"
        once:
          description: nodes that start this entry only at their next boot
          items:
            type: string
          type:
            - array
            - "null"
        ready:
          description: as many heads have the files as the setting replicas demands
          type: boolean
        script:
          description: iPXE script, instead of efi and kernel; it loads the files by their names
          maxLength: 65536
          type: string
        size:
          description: bytes of all files
          format: int64
          type: integer
      required:
        - name
        - size
        - heads
        - ready
        - missing
        - groups
        - nodes
        - once
        - efi
        - kernel
        - initrd
        - kernopts
        - script
        - files
        - after
        - comment
      type: object
    NetbootOnce:
      additionalProperties: false
      properties:
        entry:
          description: name of the entry; an empty name cancels the selection
          type: string
      required:
        - entry
      type: object
    NetbootSettings:
      additionalProperties: false
      properties:
        after:
          description: "what a node boots afterwards: osimage if the program leaves the disks alone, disk if it installs a system; by default the osimage, but a partscript waits for luna node reinstall"
          type:
            - string
            - "null"
        comment:
          description: comment
          type:
            - string
            - "null"
        efi:
          description: EFI program for machines with UEFI
          type: string
        files:
          description: further files, which the script or the program downloads, comma separated
          type: string
        initrd:
          description: initrds of the kernel in their order, comma separated
          type: string
        kernel:
          description: kernel, or another program in the format of Linux; together with efi, only for machines with a BIOS
          type: string
        kernopts:
          description: options of the kernel or the EFI program; ${luna-files} is the URL of the files, ${luna-node} the name of the node, and BOOTIF=01-${netX/mac:hexhyp} names the boot card
          type: string
        script:
          description: iPXE script, instead of efi and kernel; it loads the files by their names
          maxLength: 65536
          type: string
      required:
        - efi
        - kernel
        - initrd
        - kernopts
        - script
        - files
        - after
        - comment
      type: object
    Network:
      additionalProperties: false
      properties:
        NETWORK:
          description: base address
          type: string
        PREFIX:
          description: prefix length
          format: int64
          type: integer
        comment:
          description: comment
          type:
            - string
            - "null"
        dhcp:
          description: answer DHCP requests; by default in networks with a dhcp_range. Without a range, only nodes get an answer
          type:
            - boolean
            - "null"
        dhcp_holder:
          description: name of the head answering DHCP on the network; empty if no head does
          type: string
        dhcp_range:
          description: addresses for unknown machines, such as 10.30.128.1-10.30.140.255; commas separate several ranges
          type:
            - string
            - "null"
        dhcp_range_end:
          description: last address of the first DHCP range; empty without a range
          type: string
        dhcp_range_start:
          description: first address of the first DHCP range; empty without a range
          type: string
        gateway:
          description: router for the default route of the nodes
          format: ip
          type:
            - string
            - "null"
        include:
          description: custom DNS records for the forward zone
          type:
            - string
            - "null"
        leases:
          description: number of leased addresses
          format: int64
          type: integer
        mtu:
          description: largest packet in bytes
          format: int64
          maximum: 65535
          minimum: 576
          type:
            - integer
            - "null"
        name:
          type: string
        nameservers:
          description: name servers of the nodes, at most 3; by default the heads, or ns_ip if the heads do not serve DNS
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        network:
          description: address and prefix length, such as 10.30.0.0/16
          type: string
        ns_hostname:
          description: name of the name server
          type: string
        ns_ip:
          description: address of the name server; the last address of the network by default
          format: ip
          type: string
        ntp_servers:
          description: addresses of the time servers of the nodes
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        relays:
          description: trusted DHCP relays that serve the network from an address outside it, such as a loopback address
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        reservedips:
          description: addresses that no object gets automatically
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        rev_include:
          description: custom DNS records for the reverse zone
          type:
            - string
            - "null"
        search:
          description: DNS search domains of the nodes; the name of the network by default
          type: string
        version:
          description: 4 or 6
          format: int64
          type: integer
        zone:
          description: the network has DNS zones, as by default. With no, the heads forward all names of the domain that are not in the inventory
          type:
            - boolean
            - "null"
      required:
        - name
        - PREFIX
        - version
        - NETWORK
        - dhcp_holder
        - leases
        - dhcp_range_start
        - dhcp_range_end
        - network
        - ns_hostname
        - ns_ip
        - gateway
        - nameservers
        - search
        - ntp_servers
        - mtu
        - dhcp
        - dhcp_range
        - relays
        - reservedips
        - zone
        - include
        - rev_include
        - comment
      type: object
    NetworkSettings:
      additionalProperties: false
      properties:
        comment:
          description: comment
          type:
            - string
            - "null"
        dhcp:
          description: answer DHCP requests; by default in networks with a dhcp_range. Without a range, only nodes get an answer
          type:
            - boolean
            - "null"
        dhcp_range:
          description: addresses for unknown machines, such as 10.30.128.1-10.30.140.255; commas separate several ranges
          type:
            - string
            - "null"
        gateway:
          description: router for the default route of the nodes
          format: ip
          type:
            - string
            - "null"
        include:
          description: custom DNS records for the forward zone
          type:
            - string
            - "null"
        mtu:
          description: largest packet in bytes
          format: int64
          maximum: 65535
          minimum: 576
          type:
            - integer
            - "null"
        nameservers:
          description: name servers of the nodes, at most 3; by default the heads, or ns_ip if the heads do not serve DNS
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        network:
          description: address and prefix length, such as 10.30.0.0/16
          type: string
        ns_hostname:
          description: name of the name server
          type: string
        ns_ip:
          description: address of the name server; the last address of the network by default
          format: ip
          type: string
        ntp_servers:
          description: addresses of the time servers of the nodes
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        relays:
          description: trusted DHCP relays that serve the network from an address outside it, such as a loopback address
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        reservedips:
          description: addresses that no object gets automatically
          items:
            format: ip
            type: string
          type:
            - array
            - "null"
        rev_include:
          description: custom DNS records for the reverse zone
          type:
            - string
            - "null"
        search:
          description: DNS search domains of the nodes; the name of the network by default
          type: string
        zone:
          description: the network has DNS zones, as by default. With no, the heads forward all names of the domain that are not in the inventory
          type:
            - boolean
            - "null"
      required:
        - network
        - ns_hostname
        - ns_ip
        - gateway
        - nameservers
        - search
        - ntp_servers
        - mtu
        - dhcp
        - dhcp_range
        - relays
        - reservedips
        - zone
        - include
        - rev_include
        - comment
      type: object
    NextBoot:
      additionalProperties: false
      properties:
        device:
          description: none returns to the boot order of the firmware
          enum:
            - pxe
            - disk
            - cd
            - setup
            - none
          type: string
        firmware:
          description: boot mode; by default the mode that the BMC reports
          enum:
            - uefi
            - bios
          type: string
        persistent:
          description: also for all further boots
          type: boolean
      required:
        - device
      type: object
    Node:
      additionalProperties: false
      properties:
        bmc:
          $ref: "#/components/schemas/BMCFacts"
          description: last description of the machine by its BMC; only with Redfish
        bmc_mac:
          description: hardware address of the BMC; a BMC that uses DHCP gets the address of the interface BMC
          type:
            - string
            - "null"
        bmc_of:
          description: node whose BMC also controls this node; the interface BMC has the address of that BMC
          type: string
        bmc_password:
          description: factory password of the BMC; the initial_password of the bmcsetup by default
          maxLength: 20
          type: string
        bmc_system:
          description: ID of the Redfish system of the node, if the BMC has several systems
          maxLength: 128
          type: string
        bmc_user:
          description: factory user of the BMC; the initial_user of the bmcsetup by default
          maxLength: 16
          type: string
        bmc_vlan:
          description: "ID of the tagged VLAN of the BMC, also written BMC.vlan; 0: untagged; the BMC.vlan of the group by default"
          format: int64
          maximum: 4094
          minimum: 0
          type:
            - integer
            - "null"
        boots:
          description: last ten boots, the newest last; only in the answer for a single node
          items:
            $ref: "#/components/schemas/Boot"
          type:
            - array
            - "null"
        comment:
          description: comment
          type:
            - string
            - "null"
        disks:
          $ref: "#/components/schemas/NodeDisks"
          description: only if the group has root=disk or a disk layout
        group:
          type: string
        hardware:
          $ref: "#/components/schemas/NodeHardware"
          description: what the installer has found in the machine; only for nodes that are requested by name
        hostname:
          type: string
        initrd:
          $ref: "#/components/schemas/Initrd"
          description: what the node loads at its next boot; only for nodes that are requested by name, and have a built osimage
        interfaces:
          additionalProperties:
            $ref: "#/components/schemas/Addresses"
          type: object
        kernopts:
          description: kernel options, after those of the osimage and the group
          type: string
        localboot:
          description: boot from the local disk
          type: boolean
        mac:
          type: string
        maintenance:
          description: reason why the node is out of service, such as a ticket; such a node is never reported as a problem, and commands for several nodes neither start nor sync it
          maxLength: 200
          type: string
        name:
          type: string
        netboot:
          description: netboot entry that the node starts at each boot; empty if the field of the group applies
          type: string
        netboot_once:
          description: netboot entry that is selected only for the next boot
          type: string
        next_netboot:
          description: netboot entry that the next boot starts, by any selection
          type: string
        osimage:
          type: string
        osimage_version:
          description: version of the osimage at the last boot of the node; before the first boot, the version for the next boot; after a boot with localboot, the installed version; empty if it is unknown
          type: string
        other_macs:
          description: hardware addresses of further cards from which the machine can boot
          items:
            type: string
          type:
            - array
            - "null"
        port:
          description: name or number of the switch port
          maxLength: 255
          type:
            - string
            - "null"
        restored:
          description: the node has not been installed since the restore of a backup. osimage_version is from the backup, and the node may run another version
          type: boolean
        service:
          description: open a shell instead of installing
          type: boolean
        settings:
          description: "what brings the settings of the running system up to date. current: nothing; sync: luna node sync; restart: luna node redeploy --settings; reinstall: luna node reinstall; unknown: the heads have no record of the boot; unchecked: no restart, and the templates were too slow for a comparison of the files. Missing if the node runs no system of Luna"
          enum:
            - current
            - sync
            - restart
            - reinstall
            - unknown
            - unchecked
          type: string
        setupbmc:
          description: configure the BMC during the installation
          type: boolean
        status:
          $ref: "#/components/schemas/Status"
        switch:
          type: string
        tags:
          description: "tags, by which commands select nodes: @TAG"
          items:
            type: string
          type:
            - array
            - "null"
        vars:
          additionalProperties:
            type: string
          description: variables for the templates of files, with priority over those of the group
          type: object
        version:
          description: ID of the version of the osimage that the node boots; the version of the group by default
          maxLength: 16
          type:
            - string
            - "null"
        wanted_version:
          description: "version for the next installation: the pin of the node or its group, or else the version of its turn in a rollout, or else the promoted version of its group"
          type: string
      required:
        - name
        - group
        - mac
        - other_macs
        - interfaces
        - hostname
        - switch
        - bmc_of
        - osimage
        - osimage_version
        - wanted_version
        - status
        - netboot
        - port
        - localboot
        - setupbmc
        - service
        - tags
        - bmc_mac
        - comment
        - version
        - kernopts
        - vars
        - bmc_system
        - bmc_user
        - bmc_password
        - bmc_vlan
        - maintenance
      type: object
    NodeCounts:
      additionalProperties: false
      properties:
        booted:
          description: "nodes that were installed or sent to their own disk, and have not answered a ping yet: Luna does not know whether they run"
          format: int64
          type: integer
        booting:
          description: nodes booting at this moment
          format: int64
          type: integer
        down:
          description: nodes that were up, and no longer answer pings
          format: int64
          type: integer
        failed:
          description: nodes with a failed boot
          format: int64
          type: integer
        looping:
          description: nodes that boot again and again
          format: int64
          type: integer
        maintenance:
          description: nodes in maintenance, which count for no state
          format: int64
          type: integer
        netboot:
          description: nodes that have started a netboot entry
          format: int64
          type: integer
        "off":
          description: nodes that an administrator has switched off with Luna
          format: int64
          type: integer
        queued:
          description: "booting nodes in the queue for the kernel: a head sends the kernel and the initrd to 256 nodes at a time"
          format: int64
          type: integer
        service:
          description: nodes in service mode
          format: int64
          type: integer
        silent:
          description: nodes without any report
          format: int64
          type: integer
        stalled:
          description: nodes without a report for longer than the timeout of the stage
          format: int64
          type: integer
        total:
          description: number of all nodes
          format: int64
          type: integer
        up:
          description: nodes whose operating system answers pings
          format: int64
          type: integer
        wait:
          description: longest time in the queue in seconds
          format: int64
          type: integer
      required:
        - total
        - up
        - booted
        - booting
        - queued
        - wait
        - failed
        - looping
        - stalled
        - down
        - "off"
        - service
        - silent
        - netboot
      type: object
    NodeDisks:
      additionalProperties: false
      properties:
        adopt:
          description: the next boot adopts the partitions that Luna has created for another node or cluster
          type: boolean
        erase:
          description: mount points of single preserved file systems that the next installation erases, with commas between them
          type: string
        erase_kept:
          description: the next installation erases the preserved file systems
          type: boolean
        erase_others:
          description: the next installation erases the preserved file systems of other nodes and clusters
          type: boolean
        state:
          description: "installed: the node boots from its disk; install: the heads know no finished installation on this machine; reinstall: an administrator has requested an installation; scratch: the root is in memory"
          enum:
            - installed
            - install
            - reinstall
            - scratch
          type: string
        wipe:
          description: the next installation may erase data that Luna did not write for the node
          type: boolean
      required:
        - state
      type: object
    NodeHardware:
      additionalProperties: false
      properties:
        arch:
          description: amd64 or arm64
          type: string
        bios:
          description: version of the firmware
          type: string
        cards:
          description: PCI functions for network, storage, graphics and computation
          items:
            $ref: "#/components/schemas/HardwarePart"
          type:
            - array
            - "null"
        cores:
          description: of all sockets
          format: int64
          type: integer
        cpu:
          description: model of the processors
          type: string
        dimms:
          items:
            $ref: "#/components/schemas/HardwarePart"
          type:
            - array
            - "null"
        disks:
          description: local disks, without USB and SAN
          items:
            $ref: "#/components/schemas/HardwarePart"
          type:
            - array
            - "null"
        disks_incomplete:
          description: the initrd had no driver for a disk controller
          type: boolean
        memory_mib:
          description: memory that the kernel can use
          format: int64
          type: integer
        microcode:
          description: "CPUs whose microcode the machine needs: amd, or intel-FAMILY-MODEL-STEPPING-PLATFORM, with commas"
          type: string
        model:
          description: vendor and product
          type: string
        secure_boot:
          description: the firmware enforces Secure Boot
          type: boolean
        since:
          description: time of the first report with this hardware
          format: date-time
          type: string
        sockets:
          format: int64
          type: integer
        threads:
          description: of all sockets
          format: int64
          type: integer
        uefi_cas:
          description: names of the certificates that the firmware trusts, from the UEFI variable db
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - since
        - arch
        - sockets
        - cores
        - threads
        - memory_mib
      type: object
    NodeNames:
      additionalProperties: false
      properties:
        names:
          items:
            type: string
          type:
            - array
            - "null"
        tags:
          description: each tag that a node has
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - names
        - tags
      type: object
    NodeOverview:
      additionalProperties: false
      properties:
        comparison:
          description: one element, with the differences of the node from its group
          items:
            $ref: "#/components/schemas/GroupHardware"
          type:
            - array
            - "null"
        files:
          items:
            $ref: "#/components/schemas/FileInfo"
          type:
            - array
            - "null"
        hardware:
          description: missing before the first report of the node
          items:
            $ref: "#/components/schemas/Fact"
          type:
            - array
            - "null"
      required:
        - files
      type: object
    NodePort:
      additionalProperties: false
      properties:
        name:
          description: name of the port in the switch; missing if the switch has no such port
          type: string
        node:
          description: name of the node
          type: string
        port:
          description: setting of the node
          type: string
        problem:
          description: reason why no machine on this port becomes the node
          type: string
        switch:
          description: name of the switch
          type: string
      required:
        - node
        - switch
        - port
      type: object
    NodeProblem:
      additionalProperties: false
      properties:
        code:
          description: "for incomplete: the part of the node that has the problem, such as file or bmc"
          type: string
        kind:
          description: "state of the nodes; no-ssh: they are up, but have lost their SSH server in a boot; incomplete: the boot continued after an error"
          enum:
            - failed
            - looping
            - stalled
            - down
            - no-ssh
            - incomplete
          type: string
        nodes:
          description: names of the nodes
          items:
            type: string
          type:
            - array
            - "null"
        reason:
          description: description in one line; if the descriptions of the nodes differ only in numbers, the description of the first node
          type: string
        stage:
          description: last reported stage; empty for looping and down
          type: string
      required:
        - kind
        - stage
        - reason
        - nodes
      type: object
    NodeRow:
      additionalProperties: false
      properties:
        addresses:
          description: those of BOOTIF first, and those of the BMC last
          items:
            $ref: "#/components/schemas/NodeRowAddress"
          type:
            - array
            - "null"
        comment:
          type: string
        group:
          type: string
        macs:
          description: the fields mac and other_macs of the node
          items:
            type: string
          type:
            - array
            - "null"
        maintenance:
          description: reason why the node is out of service
          type: string
        name:
          type: string
        osimage:
          type: string
        outdated:
          description: the node does not run its target version
          type: boolean
        state:
          description: as in /v1/states, or maintenance
          type: string
        tags:
          items:
            type: string
          type:
            - array
            - "null"
        version:
          description: image version of the last boot; for a local boot, the installed version
          type: string
      required:
        - name
        - state
        - group
        - osimage
      type: object
    NodeRowAddress:
      additionalProperties: false
      properties:
        address:
          format: ip
          type: string
        interface:
          type: string
      required:
        - interface
        - address
      type: object
    NodeSetup:
      additionalProperties: false
      properties:
        accounts:
          description: index in accounts
          format: int64
          type: integer
        address:
          description: of BOOTIF, or else of the first interface with an address
          format: ip
          type: string
        check:
          description: of the group
          type: string
        drafts:
          description: that the node may try
          items:
            format: int64
            minimum: 0
            type: integer
          type:
            - array
            - "null"
        files:
          description: indexes in files
          items:
            format: int64
            type: integer
          type:
            - array
            - "null"
        group_size:
          description: number of nodes in the group
          format: int64
          type: integer
        held:
          additionalProperties:
            type: string
          description: reload commands of these templates, each with a path; the commands must not run
          type: object
        host_keys:
          description: public SSH host keys that Luna derives for the node
          items:
            type: string
          type:
            - array
            - "null"
        hostname:
          type: string
        image_keys:
          description: the node may have the host keys of its osimage, which only known_hosts can confirm
          type: boolean
        interfaces:
          $ref: "#/components/schemas/Interfaces"
          description: to compare with those of the node; missing if there is nothing to compare
        macs:
          description: the machine of the node has one of these MAC addresses; missing if the node has never had one
          items:
            type: string
          type:
            - array
            - "null"
        name:
          type: string
        problems:
          description: errors of these templates
          items:
            type: string
          type:
            - array
            - "null"
        receipt:
          $ref: "#/components/schemas/Receipt"
          description: what to send to /v1/syncs after a complete sync; missing if the heads need no record
        unrendered:
          description: paths of the files whose templates have failed
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - name
        - hostname
        - accounts
      type: object
    NodeSpec:
      additionalProperties: false
      properties:
        bmc_mac:
          description: hardware address of the BMC; a BMC that uses DHCP gets the address of the interface BMC
          type:
            - string
            - "null"
        bmc_of:
          description: node whose BMC also controls this node; both nodes need a bmc_system
          type:
            - string
            - "null"
        bmc_password:
          description: factory password of the BMC; the initial_password of the bmcsetup by default
          maxLength: 20
          type: string
        bmc_system:
          description: ID of the Redfish system of the node, if the BMC has several systems
          maxLength: 128
          type: string
        bmc_user:
          description: factory user of the BMC; the initial_user of the bmcsetup by default
          maxLength: 16
          type: string
        bmc_vlan:
          description: "ID of the tagged VLAN of the BMC, also written BMC.vlan; 0: untagged; the BMC.vlan of the group by default"
          format: int64
          maximum: 4094
          minimum: 0
          type:
            - integer
            - "null"
        comment:
          description: comment
          type:
            - string
            - "null"
        group:
          description: group of the node
          type: string
        interfaces:
          additionalProperties:
            $ref: "#/components/schemas/Addresses"
          description: addresses, by interface and family
          type: object
        kernopts:
          description: kernel options, after those of the osimage and the group
          type: string
        localboot:
          description: boot from the local disk
          type: boolean
        mac:
          description: hardware address; if a different node has the address, the address is removed there
          type:
            - string
            - "null"
        maintenance:
          description: reason why the node is out of service, such as a ticket; such a node is never reported as a problem, and commands for several nodes neither start nor sync it
          maxLength: 200
          type: string
        netboot:
          description: netboot entry that the node starts at each boot, instead of the osimage; the entry of the group by default
          type:
            - string
            - "null"
        other_macs:
          description: hardware addresses of further cards from which the same machine can boot, as in a bond; a new mac removes them
          items:
            type: string
          type:
            - array
            - "null"
        port:
          description: name or number of the switch port
          maxLength: 255
          type:
            - string
            - "null"
        service:
          description: open a shell instead of installing
          type: boolean
        setupbmc:
          description: configure the BMC during the installation
          type: boolean
        switch:
          description: switch that the node is connected to
          type:
            - string
            - "null"
        tags:
          description: "tags, by which commands select nodes: @TAG"
          items:
            type: string
          type:
            - array
            - "null"
        vars:
          additionalProperties:
            type: string
          description: variables for the templates of files, with priority over those of the group
          type: object
        version:
          description: ID of the version of the osimage that the node boots; the version of the group by default
          maxLength: 16
          type:
            - string
            - "null"
      required:
        - group
        - mac
        - other_macs
        - interfaces
        - switch
        - bmc_of
        - netboot
        - port
        - localboot
        - setupbmc
        - service
        - tags
        - bmc_mac
        - comment
        - version
        - kernopts
        - vars
        - bmc_system
        - bmc_user
        - bmc_password
        - bmc_vlan
        - maintenance
      type: object
    NodeState:
      additionalProperties: false
      properties:
        boot:
          description: start of the last boot
          format: date-time
          type: string
        boots:
          description: "looping: number of boots since the start of the state"
          format: int64
          type: integer
        incomplete:
          description: problems that make the last boot unhealthy, one on each line
          type: string
        maintenance:
          description: reason why the node is out of service; its state is no problem then
          type: string
        name:
          type: string
        netboot:
          description: "in the state netboot: the name of the entry"
          type: string
        next_netboot:
          description: netboot entry that the next boot starts
          type: string
        no_ssh:
          description: "up: the node had an SSH server, and has none in its present boot"
          type: boolean
        outdated:
          description: the node runs an image version that is not its target version
          type: boolean
        percent:
          description: progress of the download in percent, 0 to 100
          format: double
          type: number
        queued:
          description: seconds in the queue for the kernel or the initrd
          format: double
          type: number
        reason:
          description: reason for the state in one line
          type: string
        reported:
          description: time of the last reported stage
          format: date-time
          type: string
        settings:
          description: what brings the settings of the node up to date, as in the field settings of a node
          enum:
            - current
            - sync
            - restart
            - reinstall
            - unknown
            - unchecked
          type: string
        since:
          description: start of the state
          format: date-time
          type: string
        slower:
          description: "slow download: the median speed of the nodes divided by the speed of the node"
          format: double
          type: number
        stage:
          description: last reported stage of the boot
          type: string
        state:
          enum:
            - failed
            - looping
            - stalled
            - down
            - booting
            - service
            - netboot
            - new
            - "off"
            - booted
            - up
          type: string
        topics:
          description: the kind, a blank and the subject for each line of incomplete
          type: string
        up:
          description: the operating system answers pings; a looping node can be up for some minutes
          type: boolean
        version:
          description: image version of the last boot; for a local boot, the installed version
          type: string
        wanted:
          description: "outdated: image version for the next installation"
          type: string
      required:
        - name
        - state
      type: object
    NodeTable:
      additionalProperties: false
      properties:
        counts:
          additionalProperties:
            format: int64
            type: integer
          description: number of nodes in each state that pass the other filters
          type: object
        groups:
          description: groups that have nodes
          items:
            type: string
          type:
            - array
            - "null"
        matching:
          description: number of nodes that pass the filters
          format: int64
          type: integer
        osimages:
          description: osimages of these groups
          items:
            type: string
          type:
            - array
            - "null"
        page:
          description: number of this page; the last page if the requested one does not exist
          format: int64
          type: integer
        pages:
          description: number of pages, at least 1
          format: int64
          type: integer
        rows:
          description: at most 100 nodes
          items:
            $ref: "#/components/schemas/NodeRow"
          type:
            - array
            - "null"
        tags:
          description: tags that nodes have
          items:
            type: string
          type:
            - array
            - "null"
        total:
          description: number of all nodes
          format: int64
          type: integer
      required:
        - total
        - matching
        - page
        - pages
        - counts
        - groups
        - osimages
        - tags
        - rows
      type: object
    OSImage:
      additionalProperties: false
      properties:
        comment:
          description: comment
          type:
            - string
            - "null"
        digest:
          description: digest of the source, recorded by luna osimage import
          maxLength: 200
          type:
            - string
            - "null"
        dracutmodules:
          description: dracut modules of the initrd, comma separated; -NAME excludes a module
          type: string
        grab_exclude_list:
          description: files that grab does not copy, as patterns of rsync
          type: string
        grab_filesystems:
          description: file systems that grab copies, comma separated
          type: string
        initrdfile:
          description: file name under /boot/; empty before the first build
          type: string
        keep_identity:
          description: nodes keep the machine-id, the SSH host keys and the storage names of the image
          type: boolean
        kernfile:
          description: file name under /boot/; empty before the first build
          type: string
        kernmodules:
          description: kernel modules of the initrd, comma separated; -NAME excludes a module
          type: string
        kernopts:
          description: kernel options
          type: string
        kernver:
          description: version of the kernel that builds take; if it is empty, each build takes the newest kernel of the image directory
          type: string
        kernver_confirmed:
          description: set by Luna together with kernver; without it, kernver is from an earlier release, and the next build empties kernver or asks for a choice
          type: boolean
        name:
          type: string
        path:
          description: image directory (chroot), on the heads that have one
          type: string
        source:
          description: origin of the image, recorded by luna osimage import
          maxLength: 4096
          type:
            - string
            - "null"
        tarball:
          description: SHA-256 of the root file system for the next boot of nodes
          type:
            - string
            - "null"
        tests:
          description: last results of luna osimage test, the newest first
          items:
            $ref: "#/components/schemas/TestResult"
          type:
            - array
            - "null"
        torrent:
          description: ID of the version for the next boot of nodes
          type:
            - string
            - "null"
        versions:
          items:
            $ref: "#/components/schemas/Version"
          type:
            - array
            - "null"
      required:
        - name
        - kernfile
        - initrdfile
        - tarball
        - torrent
        - versions
        - path
        - kernver
        - kernopts
        - kernmodules
        - dracutmodules
        - grab_exclude_list
        - grab_filesystems
        - keep_identity
        - comment
        - source
        - digest
        - kernver_confirmed
      type: object
    OSImageSettings:
      additionalProperties: false
      properties:
        comment:
          description: comment
          type:
            - string
            - "null"
        digest:
          description: digest of the source, recorded by luna osimage import
          maxLength: 200
          type:
            - string
            - "null"
        dracutmodules:
          description: dracut modules of the initrd, comma separated; -NAME excludes a module
          type: string
        grab_exclude_list:
          description: files that grab does not copy, as patterns of rsync
          type: string
        grab_filesystems:
          description: file systems that grab copies, comma separated
          type: string
        keep_identity:
          description: nodes keep the machine-id, the SSH host keys and the storage names of the image
          type: boolean
        kernmodules:
          description: kernel modules of the initrd, comma separated; -NAME excludes a module
          type: string
        kernopts:
          description: kernel options
          type: string
        kernver:
          description: version of the kernel that builds take; if it is empty, each build takes the newest kernel of the image directory
          type: string
        kernver_confirmed:
          description: set by Luna together with kernver; without it, kernver is from an earlier release, and the next build empties kernver or asks for a choice
          type: boolean
        path:
          description: image directory (chroot), on the heads that have one
          type: string
        source:
          description: origin of the image, recorded by luna osimage import
          maxLength: 4096
          type:
            - string
            - "null"
      required:
        - path
        - kernver
        - kernopts
        - kernmodules
        - dracutmodules
        - grab_exclude_list
        - grab_filesystems
        - keep_identity
        - comment
        - source
        - digest
        - kernver_confirmed
      type: object
    OtherDev:
      additionalProperties: false
      properties:
        comment:
          type:
            - string
            - "null"
        connected:
          additionalProperties:
            format: ip
            type: string
          description: address of the device in each network, by the name of the network
          type: object
        mac:
          description: hardware address of the device
          type:
            - string
            - "null"
        name:
          type: string
      required:
        - name
        - connected
        - mac
        - comment
      type: object
    OtherDevSpec:
      additionalProperties: false
      properties:
        comment:
          description: comment
          type:
            - string
            - "null"
        connected:
          additionalProperties:
            format: ip
            type: string
          description: addresses, by the name of their network
          type: object
        mac:
          description: hardware address; a device that uses DHCP gets its address in the network
          type:
            - string
            - "null"
      required:
        - connected
        - mac
        - comment
      type: object
    Overview:
      additionalProperties: false
      properties:
        booting:
          description: nodes that boot, have a problem, or have finished their boot in the last 15 minutes
          format: int64
          type: integer
        counts:
          additionalProperties:
            format: int64
            type: integer
          description: number of nodes in each state
          type: object
        groups:
          description: progress towards the target versions
          items:
            $ref: "#/components/schemas/GroupProgress"
          type:
            - array
            - "null"
        head:
          description: name of the answering head
          type: string
        rows:
          items:
            $ref: "#/components/schemas/OverviewRow"
          type:
            - array
            - "null"
        slowest:
          description: booting nodes that have been booting for the longest time, at most 20
          items:
            $ref: "#/components/schemas/NodeState"
          type:
            - array
            - "null"
        stages:
          additionalProperties:
            format: int64
            type: integer
          description: number of these nodes by their last stage; node.up for a finished boot
          type: object
        time:
          description: clock of the answering head
          format: date-time
          type: string
        total:
          description: number of nodes
          format: int64
          type: integer
      required:
        - head
        - time
        - total
        - counts
        - rows
        - booting
        - stages
        - slowest
      type: object
    OverviewRow:
      additionalProperties: false
      properties:
        name:
          description: name of the group, the tag or the switch; empty for nodes without a tag or a switch
          type: string
        nodes:
          items:
            type: string
          type:
            - array
            - "null"
        states:
          description: "a letter for each node: f failed, l looping, s stalled, d down, b booting, v service, e netboot, n new, o off, i booted, u up, m in maintenance"
          type: string
      required:
        - name
        - nodes
        - states
      type: object
    PackageChange:
      additionalProperties: false
      properties:
        arch:
          type: string
        from:
          description: empty for an added package
          items:
            type: string
          type:
            - array
            - "null"
        name:
          type: string
        to:
          description: empty for a removed package
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - name
        - arch
        - from
        - to
      type: object
    PackageUse:
      additionalProperties: false
      properties:
        arch:
          type: string
        image_versions:
          description: IDs of the versions of the osimage that have the package, the newest first
          items:
            type: string
          type:
            - array
            - "null"
        name:
          type: string
        nodes:
          description: hostlist of the nodes that install or run these versions, or have them on their disks
          type: string
        restored:
          description: hostlist of the nodes that ran these versions at the time of a restored backup
          type: string
        version:
          type: string
      required:
        - name
        - version
        - arch
        - image_versions
        - nodes
      type: object
    PatchNetbootSettings:
      additionalProperties: false
      properties:
        Value:
          $ref: "#/components/schemas/NetbootSettings"
      required:
        - Value
      type: object
    PathChange:
      additionalProperties: false
      properties:
        change:
          enum:
            - added
            - removed
            - changed
          type: string
        path:
          type: string
        properties:
          description: "what has changed: type, content, link, mode, owner, attributes"
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - path
        - change
      type: object
    PortMAC:
      additionalProperties: false
      properties:
        confport:
          description: the node with the MAC address is configured for the port
          type: boolean
        edge:
          description: whether the port is an edge port of the spanning tree (portfast); missing if the switch does not report it
          type: boolean
        mac:
          type: string
        node:
          description: name of the node with the MAC address; empty for other machines
          type: string
        port:
          description: number of the port in the bridge table
          format: int64
          type: integer
        portname:
          description: name of the port; the number if the switch has no name for the port
          type: string
        switch:
          description: name of the switch
          type: string
        uplink:
          description: "reason why the port leads to another switch: the port of the machine is unknown then"
          type: string
      required:
        - switch
        - port
        - portname
        - mac
        - confport
        - node
      type: object
    PowerResult:
      additionalProperties: false
      properties:
        address:
          description: address of the BMC
          format: ip
          type: string
        bmc:
          $ref: "#/components/schemas/BMCReport"
          description: only after a contact with a Redfish service
        error:
          description: reason of the failure
          type: string
        head:
          description: head with the connection to the BMC
          type: string
        node:
          description: name of the node
          type: string
        power:
          description: last reported power state
          enum:
            - "on"
            - "off"
          type: string
        reading:
          $ref: "#/components/schemas/BMCReading"
          description: result of the operations bios, log and health
        setup:
          $ref: "#/components/schemas/BMCSetupReport"
          description: result of a successful setup
        silent:
          description: the operation failed because the BMC did not answer
          type: boolean
        slow:
          description: "with silent: the BMC has answered at first, and the time has run out"
          type: boolean
        verified:
          description: the BMC shows the effect of the operation; false if the BMC has only accepted the operation
          type: boolean
      required:
        - node
      type: object
    Progress:
      additionalProperties: false
      properties:
        age:
          description: seconds since the last report of the node
          format: double
          type: number
        percent:
          description: downloaded part in percent, 0 to 100
          format: double
          type: number
        queued:
          description: "seconds in the queue for the kernel or the initrd: a head sends them to 256 nodes at a time"
          format: double
          type: number
      required:
        - percent
        - age
      type: object
    Receipt:
      additionalProperties: false
      properties:
        boot:
          description: number of the installation that the node runs
          format: int64
          minimum: 0
          type: integer
        files:
          description: digest of the files and accounts; 'partial' while the sync is not complete
          maxLength: 64
          type: string
        node:
          type: string
      required:
        - node
        - boot
        - files
      type: object
    Refusal:
      additionalProperties: false
      properties:
        kind:
          type: string
        message:
          type: string
        name:
          type: string
        object:
          type: string
        users:
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - kind
        - message
      type: object
    Reinstall:
      additionalProperties: false
      properties:
        adopt:
          description: the next installation treats the partitions that Luna has created for another node or cluster as its own; needs the role admin
          type: boolean
        cancel:
          description: cancel an earlier request
          type: boolean
        erase:
          description: mount points of single preserved file systems that the next installation erases, with commas between them; needs the role admin
          type: string
        erase_kept:
          description: the next installation erases the preserved file systems; needs the role admin
          type: boolean
        erase_others:
          description: "with wipe: the next installation also erases the preserved file systems of other nodes and clusters, but not those of the node; needs the role admin"
          type: boolean
        wipe:
          description: the next installation may erase data that Luna did not write for the node, and may choose among disks that match; needs the role admin
          type: boolean
      type: object
    RelatedChange:
      additionalProperties: false
      properties:
        by:
          description: name of the administrator
          type: string
        fields:
          description: changed fields of the objects
          items:
            type: string
          type:
            - array
            - "null"
        id:
          description: number of the change in luna log
          format: int64
          minimum: 0
          type: integer
        objects:
          description: changed objects on which the nodes depend
          items:
            type: string
          type:
            - array
            - "null"
        time:
          format: date-time
          type: string
      required:
        - id
        - time
        - by
        - objects
        - fields
      type: object
    Release:
      additionalProperties: false
      properties:
        addresses:
          description: IP addresses, or hostlists for all reserved addresses of nodes and heads
          items:
            type: string
          type:
            - array
            - "null"
        unplugged:
          description: "confirms that the earlier machines of these addresses or nodes are unplugged: ends the wait for heads that are down, and no reservation"
          type: boolean
      required:
        - addresses
      type: object
    Remedy:
      additionalProperties: false
      properties:
        command:
          type: string
        effect:
          description: the effect of the command in a few words
          type: string
      required:
        - command
        - effect
      type: object
    Rename:
      additionalProperties: false
      properties:
        name:
          type: string
        newname:
          description: a name that no object of the type has
          type: string
        object:
          enum:
            - network
            - osimage
            - bmcsetup
            - group
            - node
            - switch
            - otherdev
            - account
            - file
            - netboot
          type: string
      required:
        - object
        - name
        - newname
      type: object
    ReplaceRequest:
      additionalProperties: false
      properties:
        force:
          description: remove the head even if the cluster loses the only copy of an image
          type: boolean
        ttl:
          description: lifetime of the join token in nanoseconds; one hour if 0
          format: int64
          type: integer
      type: object
    Report:
      additionalProperties: false
      properties:
        files:
          additionalProperties:
            type: string
          description: contents by the name of the file; names and formats can change with each release
          type: object
        missing:
          additionalProperties:
            type: string
          description: reasons for missing and incomplete parts, by the name of the part
          type: object
      required:
        - files
        - missing
      type: object
    ReservedAddress:
      additionalProperties: false
      properties:
        address:
          format: ip
          type: string
        interface:
          description: interface of the node; missing for a head
          type: string
        name:
          description: name of the node or the head, which may be deleted
          type: string
        remedy:
          description: what ends the reservation
          type: string
        user:
          description: description of the machine
          type: string
      required:
        - address
        - name
        - user
        - remedy
      type: object
    Restart:
      additionalProperties: false
      properties:
        kexec:
          description: image version whose kernel starts by kexec; empty for a restart through the firmware
          type: string
        reported:
          description: field of the state of the node before the restart. If the node has reported since then, nothing is recorded
          format: date-time
          type: string
      type: object
    RestoreReply:
      additionalProperties: false
      properties:
        credential:
          description: "new credential of the first administrator in PEM: CA, certificate and key"
          type: string
        head:
          description: name of the head
          type: string
        missing:
          description: "osimages to build again: the backup contains no images, and the head has no complete version"
          items:
            type: string
          type:
            - array
            - "null"
        nodes:
          description: number of restored nodes
          format: int64
          type: integer
        revoked:
          description: "names of the credentials in the backup: no head accepts these credentials any more, because they may have been revoked after the backup"
          items:
            type: string
          type:
            - array
            - "null"
        taken:
          description: time of the backup, by the clock of the head on which the backup was made
          format: date-time
          type: string
        uuid:
          description: UUID of the cluster
          type: string
        warnings:
          description: effects of the restore on the disks of nodes
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - uuid
        - head
        - taken
        - nodes
        - missing
        - revoked
        - credential
      type: object
    RolloutProgress:
      additionalProperties: false
      properties:
        done:
          description: number of nodes with a result. A rollout that ends counts all of them
          format: int64
          minimum: 0
          type: integer
        failed:
          description: number of these nodes that have failed
          format: int64
          minimum: 0
          type: integer
        nodes:
          description: selected nodes
          items:
            type: string
          type:
            - array
            - "null"
        since:
          description: start of the rollout
          format: date-time
          type: string
        versions:
          description: target versions of the nodes, sorted
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - nodes
        - versions
        - since
        - done
        - failed
      type: object
    RolloutStatus:
      additionalProperties: false
      properties:
        commands:
          description: number of rollouts
          format: int64
          type: integer
        done:
          description: number of nodes with a result. A rollout that ends counts all of them
          format: int64
          minimum: 0
          type: integer
        failed:
          description: number of these nodes that have failed
          format: int64
          minimum: 0
          type: integer
        from:
          description: address of the machine with the commands, or the name of the head
          type: string
        nodes:
          description: selected nodes
          items:
            type: string
          type:
            - array
            - "null"
        owner:
          description: who runs the rollouts, as in the field by of the log
          type: string
        since:
          description: start of the rollout
          format: date-time
          type: string
        versions:
          description: target versions of the nodes, sorted
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - owner
        - from
        - commands
        - nodes
        - versions
        - since
        - done
        - failed
      type: object
    Rotation:
      additionalProperties: false
      properties:
        away:
          description: unreachable heads; they receive the new keys after their return
          items:
            type: string
          type:
            - array
            - "null"
        done:
          description: every live head refuses the old keys
          type: boolean
        ended:
          description: time of the end of the last complete rotation
          format: date-time
          type: string
        heads:
          description: live heads still working on the present step
          items:
            type: string
          type:
            - array
            - "null"
        nodes:
          description: booting nodes; step 3 waits for them, for at most 15 minutes
          items:
            type: string
          type:
            - array
            - "null"
        step:
          description: "1: heads learn the new keys; 2: heads use the new keys and accept the old ones; 3: heads refuse the old keys, except the boot key; 4: heads refuse all old keys"
          format: int64
          type: integer
      required:
        - step
        - done
        - heads
        - nodes
        - away
      type: object
    Safety:
      additionalProperties: false
      properties:
        head:
          type: string
        notes:
          description: additional information, no reason to wait
          items:
            type: string
          type:
            - array
            - "null"
        reasons:
          description: reasons why the head must not be stopped now
          items:
            type: string
          type:
            - array
            - "null"
        safe:
          description: the head can be stopped now without harm
          type: boolean
      required:
        - head
        - safe
        - reasons
        - notes
      type: object
    SettingsStatus:
      additionalProperties: false
      properties:
        nodes:
          items:
            type: string
          type:
            - array
            - "null"
        settings:
          enum:
            - restart
            - reinstall
            - sync
            - unknown
            - unchecked
          type: string
      required:
        - settings
        - nodes
      type: object
    SetupAccount:
      additionalProperties: false
      properties:
        dates:
          type: string
        fullname:
          type: string
        gid:
          format: int64
          type: integer
        group:
          type: string
        home:
          type: string
        members:
          items:
            type: string
          type:
            - array
            - "null"
        name:
          type: string
        password:
          type: string
        shell:
          type: string
        ssh_keys:
          items:
            type: string
          type:
            - array
            - "null"
        uid:
          format: int64
          type: integer
      required:
        - name
      type: object
    SetupDraft:
      additionalProperties: false
      properties:
        id:
          format: int64
          minimum: 0
          type: integer
        name:
          type: string
        path:
          type: string
        reload:
          description: command that a sync runs for the draft
          type: string
      required:
        - id
        - name
        - path
      type: object
    SetupFile:
      additionalProperties: false
      properties:
        content:
          contentEncoding: base64
          type: string
        group:
          type: string
        link:
          type: string
        mode:
          format: int32
          minimum: 0
          type: integer
        owner:
          type: string
        path:
          type: string
        reload:
          type: string
        secret:
          type: boolean
      required:
        - path
        - owner
        - mode
      type: object
    Setups:
      additionalProperties: false
      properties:
        accounts:
          description: lists of accounts, with the hashes of their passwords
          items:
            items:
              $ref: "#/components/schemas/SetupAccount"
            type:
              - array
              - "null"
          type:
            - array
            - "null"
        drafts:
          description: drafts among the files
          items:
            $ref: "#/components/schemas/SetupDraft"
          type:
            - array
            - "null"
        files:
          description: rendered files, with their secrets
          items:
            $ref: "#/components/schemas/SetupFile"
          type:
            - array
            - "null"
        nodes:
          description: in the order of the selection
          items:
            $ref: "#/components/schemas/NodeSetup"
          type:
            - array
            - "null"
        warnings:
          description: about settings and drafts of these nodes that have failed on a canary
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - nodes
        - files
        - accounts
      type: object
    Standing:
      additionalProperties: false
      properties:
        blocks:
          description: the target version counts as failed until this canary has restarted and is healthy
          type: boolean
        canary:
          description: the node is a canary without a result
          type: boolean
        change:
          description: "what was new to the failed node: version, settings, values, lists, files or unknown"
          type: string
        check:
          description: "test that the present boot has failed: login, scheduler, or the digest of a check"
          type: string
        damaged:
          description: the node has failed as a canary, so its hardware is probably not the cause
          type: boolean
        draft:
          description: the target version needs a canary that promotes it for the group
          type: boolean
        drafts:
          description: drafts for the group, the newest first
          items:
            $ref: "#/components/schemas/Draft"
          type:
            - array
            - "null"
        exact:
          description: the present boot has the target system, or will get it
          type: boolean
        excused:
          description: the failure concerns only the node, and holds no other node back
          type: boolean
        failure:
          description: why the last turn has failed
          type: string
        format:
          description: format of the cluster
          format: int64
          type: integer
        group:
          description: group of the node; this and the drafts are missing for a pinned node
          type: string
        health:
          $ref: "#/components/schemas/Health"
          description: what the node needs to be healthy
        keys:
          description: digest of the public SSH keys with which a rollout has last logged in
          type: string
        newest_file:
          description: highest ID of the drafts of files that concern the node
          format: int64
          minimum: 0
          type: integer
        peers:
          description: some other running nodes of the group
          items:
            $ref: "#/components/schemas/GroupPeer"
          type:
            - array
            - "null"
        proven:
          description: the target version is proven, perhaps with other settings
          type: boolean
        restored:
          description: version that the node ran at the time of a restored backup, until its next installation
          type: string
        settings:
          description: what brings the settings of the node up to date, as in the field settings of a node
          type: string
        state:
          description: of the last turn
          enum:
            - fresh
            - healthy
            - restarting
            - interrupted
            - unverified
            - failed
            - retryable
          type: string
        system:
          $ref: "#/components/schemas/System"
          description: target system
        warnings:
          description: failed versions and settings that concern the node
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - state
        - health
      type: object
    Status:
      additionalProperties: false
      properties:
        age:
          description: seconds since the last report of the percentage
          format: double
          type: number
        failed:
          type: boolean
        head:
          description: name of the head where the report arrived
          type: string
        message:
          description: last lines of the output of a failed stage
          type: string
        percent:
          description: progress of the download in percent, 0 to 100
          format: double
          type: number
        problems:
          description: errors of the present boot, one sentence each; the boot continued in spite of them
          items:
            type: string
          type:
            - array
            - "null"
        stage:
          type: string
        time:
          description: time of the report
          format: date-time
          type: string
      required:
        - stage
        - percent
        - age
        - time
        - head
        - failed
      type: object
    Survey:
      additionalProperties: false
      properties:
        cards:
          description: network cards that the node has
          items:
            type: string
          type:
            - array
            - "null"
        missing:
          description: configured network cards that the node lacks
          items:
            type: string
          type:
            - array
            - "null"
        node:
          type: string
      required:
        - node
      type: object
    Switch:
      additionalProperties: false
      properties:
        comment:
          description: comment
          type:
            - string
            - "null"
        holder:
          description: name of the head that reads the tables of the switch; empty if no head does
          type: string
        ip:
          description: address; the lowest free address of the network by default
          format: ip
          type: string
        name:
          type: string
        network:
          type: string
        oid:
          description: OID of the bridge table
          type: string
        read:
          description: SNMP community for reading
          maxLength: 255
          type: string
        rw:
          description: "no effect, kept for compatibility with Luna 1.2: Luna never writes to a switch"
          maxLength: 255
          type: string
        snmp_auth:
          description: authentication password of the SNMP user
          maxLength: 255
          type: string
        snmp_auth_type:
          description: algorithm for snmp_auth; sha (SHA-1) by default
          type:
            - string
            - "null"
        snmp_context:
          description: context for SNMP version 3; by default none, and on Cisco switches the contexts of all VLANs
          maxLength: 32
          type: string
        snmp_priv:
          description: encryption password of the SNMP user
          maxLength: 255
          type: string
        snmp_priv_type:
          description: algorithm for snmp_priv; aes (AES-128) by default. The keys of aes192c and aes256c are those of Cisco
          type:
            - string
            - "null"
        snmp_user:
          description: user for SNMP version 3, instead of a community
          maxLength: 32
          type: string
      required:
        - name
        - network
        - holder
        - ip
        - read
        - rw
        - oid
        - snmp_user
        - snmp_auth
        - snmp_priv
        - snmp_auth_type
        - snmp_priv_type
        - snmp_context
        - comment
      type: object
    SwitchSpec:
      additionalProperties: false
      properties:
        comment:
          description: comment
          type:
            - string
            - "null"
        ip:
          description: address; the lowest free address of the network by default
          format: ip
          type: string
        network:
          description: network of the address
          type: string
        oid:
          description: OID of the bridge table
          type: string
        read:
          description: SNMP community for reading
          maxLength: 255
          type: string
        rw:
          description: "no effect, kept for compatibility with Luna 1.2: Luna never writes to a switch"
          maxLength: 255
          type: string
        snmp_auth:
          description: authentication password of the SNMP user
          maxLength: 255
          type: string
        snmp_auth_type:
          description: algorithm for snmp_auth; sha (SHA-1) by default
          type:
            - string
            - "null"
        snmp_context:
          description: context for SNMP version 3; by default none, and on Cisco switches the contexts of all VLANs
          maxLength: 32
          type: string
        snmp_priv:
          description: encryption password of the SNMP user
          maxLength: 255
          type: string
        snmp_priv_type:
          description: algorithm for snmp_priv; aes (AES-128) by default. The keys of aes192c and aes256c are those of Cisco
          type:
            - string
            - "null"
        snmp_user:
          description: user for SNMP version 3, instead of a community
          maxLength: 32
          type: string
      required:
        - network
        - ip
        - read
        - rw
        - oid
        - snmp_user
        - snmp_auth
        - snmp_priv
        - snmp_auth_type
        - snmp_priv_type
        - snmp_context
        - comment
      type: object
    SyncChange:
      additionalProperties: false
      properties:
        action:
          description: "restore: the file of the osimage comes back"
          enum:
            - add
            - change
            - remove
            - restore
            - run
          type: string
        detail:
          description: attributes that differ
          type: string
        diff:
          description: unified diff of a text without secrets; only in a dry run
          type: string
        name:
          description: path, name of an account, or reload command
          type: string
        type:
          enum:
            - file
            - user
            - group
            - home
            - keys
            - reload
          type: string
      required:
        - action
        - type
        - name
      type: object
    SyncResult:
      additionalProperties: false
      properties:
        changes:
          description: what was changed, or what a dry run would change
          items:
            $ref: "#/components/schemas/SyncChange"
          type:
            - array
            - "null"
        error:
          description: reason why the node was not reached, or why the sync has stopped
          type: string
        node:
          description: name of the node
          type: string
        notes:
          description: what Luna has left out on purpose, and missing network cards
          items:
            type: string
          type:
            - array
            - "null"
        problems:
          description: files and accounts that the node did not get, and failed reload commands
          items:
            type: string
          type:
            - array
            - "null"
        promoted:
          description: files whose drafts have passed on this node
          items:
            type: string
          type:
            - array
            - "null"
        state:
          description: "incomplete: the node has problems; missed: see error"
          enum:
            - unchanged
            - changed
            - incomplete
            - missed
          type: string
      required:
        - node
        - state
      type: object
    SyncTrial:
      additionalProperties: false
      properties:
        drafts:
          items:
            format: int64
            minimum: 0
            type: integer
          minItems: 1
          type:
            - array
            - "null"
        innocent:
          description: "failed: the drafts that cannot be the cause"
          items:
            format: int64
            minimum: 0
            type: integer
          type:
            - array
            - "null"
        node:
          type: string
        outcome:
          description: "released: the trial has shown nothing"
          enum:
            - begun
            - passed
            - failed
            - released
          type: string
        overrule:
          description: "begun: forget the earlier trials of the drafts"
          type: boolean
        reason:
          description: "failed: why"
          type: string
      required:
        - node
        - drafts
        - outcome
      type: object
    System:
      additionalProperties: false
      properties:
        settings:
          description: digest of the boot script, the plan and the files, without the own values of the node
          type: string
        version:
          description: image version
          type: string
      type: object
    TestCheck:
      additionalProperties: false
      properties:
        detail:
          description: the observed value, or the cause of a failure
          type: string
        name:
          type: string
        output:
          description: lines of the console or of a command, which may contain secrets
          items:
            type: string
          type:
            - array
            - "null"
        remedies:
          items:
            $ref: "#/components/schemas/Remedy"
          type:
            - array
            - "null"
        result:
          enum:
            - ok
            - warning
            - failed
          type: string
        rule:
          description: rule of luna why that has found the cause
          type: string
      required:
        - name
        - result
        - detail
      type: object
    TestMachine:
      additionalProperties: false
      properties:
        checks:
          items:
            $ref: "#/components/schemas/TestCheck"
          type:
            - array
            - "null"
        description:
          description: root, firmware, memory, and KVM or emulation
          type: string
        groups:
          description: groups with the tested settings; the machine is in the first one
          items:
            type: string
          type:
            - array
            - "null"
        log:
          description: path of the console log on the head
          type: string
        node:
          description: node that the machine imitates
          type: string
        seconds:
          format: double
          type: number
        unproven:
          description: what the virtual machine cannot prove
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - groups
        - node
        - description
        - seconds
        - checks
        - unproven
        - log
      type: object
    TestOptions:
      additionalProperties: false
      properties:
        allow_failed:
          description: patterns of units whose failure is only a warning
          items:
            type: string
          type:
            - array
            - "null"
        checks:
          description: shell commands that must succeed on the machine
          items:
            type: string
          type:
            - array
            - "null"
        firmware:
          description: uefi-insecure leaves Secure Boot off; by default what the group needs
          enum:
            - bios
            - uefi
            - uefi-insecure
          type: string
        group:
          description: group whose settings the machine gets; by default each different group of the osimage
          type: string
        memory:
          description: memory of the machine in MiB; by default what the version needs
          format: int64
          type: integer
        node:
          description: node whose settings the machine gets
          type: string
        port:
          description: port of sshd; 22 if 0
          format: int64
          type: integer
        timeout:
          description: timeout for each step, in nanoseconds
          format: int64
          type: integer
      type: object
    TestReport:
      additionalProperties: false
      properties:
        head:
          type: string
        machines:
          description: the test ends after the first machine that fails
          items:
            $ref: "#/components/schemas/TestMachine"
          type:
            - array
            - "null"
        osimage:
          type: string
        passed:
          type: boolean
        version:
          type: string
      required:
        - osimage
        - version
        - head
        - passed
        - machines
      type: object
    TestResult:
      additionalProperties: false
      properties:
        failed:
          description: name of the first check that has failed
          type: string
        group:
          description: name of the group at the time of the test
          type: string
        head:
          description: head that has run the test
          type: string
        log:
          description: path of the console log on this head
          type: string
        passed:
          type: boolean
        time:
          format: date-time
          type: string
        version:
          description: ID of the version; a version that has failed during its build is not among the versions
          type: string
        warnings:
          format: int64
          type: integer
      required:
        - version
        - time
        - passed
        - head
        - log
      type: object
    Turn:
      additionalProperties: false
      properties:
        canary:
          type: boolean
        files:
          description: files whose drafts the canary gets
          items:
            type: string
          type:
            - array
            - "null"
        health:
          $ref: "#/components/schemas/Health"
          description: what the node needs for its return
        kexec:
          description: the restart may use kexec
          type: boolean
        no_kexec:
          description: why the restart may not use kexec
          type: string
        node:
          type: string
        resumed:
          description: an earlier rollout has begun the turn
          type: boolean
        round:
          description: "plan: number of the round, from 0; the size of a batch does not limit it"
          format: int64
          type: integer
      required:
        - node
        - health
      type: object
    TurnObstacle:
      additionalProperties: false
      properties:
        failure:
          description: why the canary has failed; empty if it has no result
          type: string
        node:
          type: string
        retry:
          description: a restart of the canary would try the system again
          type: boolean
        test:
          description: test that the canary has not passed, if this rollout cannot make it
          type: string
        version:
          type: string
        wait:
          description: another rollout waits for the result of the node
          type: boolean
      required:
        - node
      type: object
    TurnRequest:
      additionalProperties: false
      properties:
        batch:
          description: largest number of turns; 0 means no limit
          format: int64
          minimum: 0
          type: integer
        canaries:
          description: number of nodes that try a system first
          format: int64
          minimum: 0
          type: integer
        check:
          description: digest of the command that tests each node
          maxLength: 64
          type: string
        drafts:
          additionalProperties:
            type: string
          description: IDs of the drafts that the rollout tries, by the name of the group, and the highest ID of the drafts of files, by %GROUP; needs the role admin
          type: object
        kexec:
          description: the rollout prefers kexec
          type: boolean
        keys:
          description: digest of the public SSH keys of the rollout
          maxLength: 64
          type: string
        overrule:
          description: nodes for which the heads forget all failures, also those of their target systems
          items:
            type: string
          type:
            - array
            - "null"
        patient:
          description: the rollout has lacked a head, so other rollouts may be late, too
          type: boolean
        plan:
          description: change nothing, and return all turns of a rollout without failures
          type: boolean
        results:
          description: results of earlier turns
          items:
            $ref: "#/components/schemas/TurnResult"
          type:
            - array
            - "null"
        rollout:
          description: random name of the rollout
          maxLength: 64
          minLength: 1
          type: string
        tests:
          description: further tests that the rollout can make
          items:
            enum:
              - login
              - scheduler
            type: string
          maxItems: 8
          type:
            - array
            - "null"
        wishes:
          description: nodes that need a turn, the best canary first
          items:
            $ref: "#/components/schemas/TurnWish"
          type:
            - array
            - "null"
      required:
        - rollout
      type: object
    TurnResult:
      additionalProperties: false
      properties:
        kexec:
          description: a kexec has begun
          type: boolean
        login:
          description: the rollout can log in to the new system
          type: boolean
        no_kexec:
          description: why the kexec has not begun, or why the node has not come back from it
          type: string
        node:
          type: string
        outcome:
          enum:
            - running
            - healthy
            - failed
            - untouched
            - interrupted
          type: string
        reason:
          description: why the node has failed
          type: string
        restarted:
          description: the rollout has restarted the node in this turn
          type: boolean
        ssh:
          description: the SSH server of the new system answers
          type: boolean
        test:
          description: "test that the node has not passed: login, scheduler, or the digest of the check"
          maxLength: 64
          type: string
      required:
        - node
        - outcome
      type: object
    TurnWish:
      additionalProperties: false
      properties:
        failed_units:
          description: systemd units that have failed; missing if they are unknown
          items:
            type: string
          type:
            - array
            - "null"
        interfaces:
          description: configured interfaces that the node has
          items:
            type: string
          maxItems: 1000
          type:
            - array
            - "null"
        login:
          description: the rollout can log in to the node
          type: boolean
        node:
          type: string
        peer_login:
          description: the rollout can log in to another node in the group, or has the keys that the node has admitted before
          type: boolean
        peer_ssh:
          description: the SSH server of another node in the group answers
          type: boolean
        reported:
          description: field of the state of the node, as the rollout has read it
          format: date-time
          type: string
        restart:
          description: the turn begins with a restart, and not with the wait for a boot
          type: boolean
        ssh:
          description: the SSH server of the node answers
          type: boolean
        system:
          $ref: "#/components/schemas/System"
          description: target system, as the rollout has read it
      required:
        - node
      type: object
    Turns:
      additionalProperties: false
      properties:
        obstacles:
          items:
            $ref: "#/components/schemas/TurnObstacle"
          type:
            - array
            - "null"
        promoted_files:
          description: files whose drafts the results have promoted
          items:
            type: string
          type:
            - array
            - "null"
        turns:
          items:
            $ref: "#/components/schemas/Turn"
          type:
            - array
            - "null"
      type: object
    UnknownPackages:
      additionalProperties: false
      properties:
        nodes:
          description: hostlist
          type: string
        reason:
          type: string
        version:
          description: ID of the version; missing for nodes without a known version
          type: string
      required:
        - reason
        - nodes
      type: object
    UnusedKernel:
      additionalProperties: false
      properties:
        kernver:
          description: kernel that the version boots
          type: string
        newer_kernel:
          type: string
        nodes:
          description: hostlist
          type: string
        version:
          description: ID of the version
          type: string
      required:
        - version
        - kernver
        - newer_kernel
        - nodes
      type: object
    Version:
      additionalProperties: false
      properties:
        arch:
          description: architecture, such as amd64 or arm64; empty if it is unknown
          type: string
        author:
          description: who has built the version; missing for a version of an earlier release
          type: string
        comment:
          description: note that was given to the build
          type: string
        created:
          format: date-time
          type: string
        failed_on:
          description: hostlist of the canaries that have failed with the version
          type: string
        heads:
          description: heads with a verified copy
          items:
            type: string
          type:
            - array
            - "null"
        id:
          type: string
        kernver:
          description: version of the kernel
          type: string
        old_initrd:
          description: the initrd was copied from the image directory, or built by the first release of Luna 2
          type: boolean
        outdated:
          description: hostlist of the running nodes whose target version is a different one
          type: string
        packed_by:
          description: head that has built the version; missing for a version of an earlier release
          type: string
        pinned_groups:
          description: hostlist of the groups whose field version has this ID
          type: string
        pinned_nodes:
          description: hostlist of the nodes whose field version has this ID
          type: string
        promoted_groups:
          description: hostlist of the groups whose promoted version this is now
          type: string
        ready:
          description: enough heads have a copy, so that nodes can boot the version
          type: boolean
        running:
          description: hostlist of the nodes of the osimage that install or run the version
          type: string
        serial:
          description: sequence number of the build; missing for a version of an earlier release
          format: int64
          minimum: 0
          type: integer
        sha256:
          description: SHA-256 of the archive with the root file system
          type: string
        size:
          description: "download size in bytes: root file system, kernel and initrd"
          format: int64
          type: integer
        state:
          description: "draft: never promoted; promoted: the version of a group, now or earlier; pinned: no group has it now, but a pin names it; failed: a canary has failed with it"
          enum:
            - draft
            - promoted
            - pinned
            - failed
            - rolled-back
          type: string
        unpacked_size:
          description: size on the node in bytes
          format: int64
          type: integer
      required:
        - id
        - created
        - size
        - unpacked_size
        - kernver
        - state
        - ready
        - heads
        - sha256
      type: object
    VersionDiff:
      additionalProperties: false
      properties:
        from:
          $ref: "#/components/schemas/ComparedVersion"
        packages:
          description: null if the packages of a version are unknown
          items:
            $ref: "#/components/schemas/PackageChange"
          type:
            - array
            - "null"
        paths:
          description: null without the role admin
          items:
            $ref: "#/components/schemas/PathChange"
          type:
            - array
            - "null"
        to:
          $ref: "#/components/schemas/ComparedVersion"
        unknown:
          description: reasons why packages or paths are null, one sentence each
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - from
        - to
        - packages
        - paths
        - unknown
      type: object
    Warning:
      additionalProperties: false
      properties:
        code:
          description: kind of the problem. A code never changes
          type: string
        heads:
          description: the heads that report the problem
          items:
            type: string
          type:
            - array
            - "null"
        remedies:
          description: commands to type, the best first
          items:
            $ref: "#/components/schemas/Advice"
          type:
            - array
            - "null"
        subjects:
          additionalProperties:
            type: string
          description: what the problem is about, such as a network or an address
          type: object
        text:
          description: description for people, which a later release may reword
          type: string
      required:
        - code
        - text
      type: object
    WebLink:
      additionalProperties: false
      properties:
        expires:
          format: date-time
          type: string
        fingerprint:
          description: SHA-256 of the head's certificate, if browsers cannot verify the certificate
          type: string
        url:
          description: address of the page with the key; every head accepts the key
          type: string
      required:
        - url
        - expires
      type: object
    Written:
      additionalProperties: false
      properties:
        changes:
          description: expected changes; only in the answer to a dry run
          items:
            $ref: "#/components/schemas/Change"
          type:
            - array
            - "null"
        draft:
          description: the change has made drafts of files, which booting nodes do not get yet
          type: boolean
        entry:
          description: number of the log entry, for undo; 0 after a dry run or if nothing changed
          format: int64
          minimum: 0
          type: integer
        names:
          description: names of the added nodes
          items:
            type: string
          type:
            - array
            - "null"
        notice:
          description: notices about the change, one per line
          type: string
        summary:
          description: short description of the changes
          type: string
        sync:
          description: selection with the running nodes whose files or accounts the change affects; missing after a dry run
          type: string
        undoable:
          description: an undo of the entry can revert the change
          type: boolean
        warnings:
          description: side effects beyond the request, for example the loss of a node's MAC address
          items:
            type: string
          type:
            - array
            - "null"
      required:
        - entry
      type: object
  securitySchemes:
    credential:
      description: a credential of the cluster
      type: mutualTLS
info:
  description: |-
    The API of the heads. Every head has the same API and accepts all requests.

    Two connections are possible. Root on a head can use plain HTTP over the Unix socket
    /run/luna/luna.sock. All users with a credential (luna credential add NAME --role ROLE) can
    use HTTPS on port 7051, with the credential as the TLS client certificate. The
    description of each operation names the lowest sufficient role: reader, operator,
    admin, or root on the head.

        curl --unix-socket /run/luna/luna.sock http://luna/v1/nodes/node001
        curl --cacert admin.pem --cert admin.pem https://HEAD:7051/v1/nodes/node001

    The API validates changes like the command luna. If one part of a change is refused,
    nothing is changed. A change is answered after the answering head has applied the
    change. With dry_run=true, the answer contains only the expected changes.

    An error is a JSON object with kind and message. The HTTP status depends on the kind:
    400 invalid, 403 denied, 404 not-found, 409 exists, in-use or refused, 503
    unavailable, 504 unknown (the change may have been made).
  license:
    identifier: Apache-2.0
    name: Apache-2.0
  title: Luna
  version: "1"
openapi: 3.1.0
paths:
  /metrics:
    get:
      description: "Role: reader"
      operationId: get-metrics
      responses:
        "200":
          content:
            application/json:
              schema:
                contentEncoding: base64
                type: string
          description: OK
          headers:
            Content-Type:
              schema:
                type: string
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the metrics of the answering head for Prometheus
      tags:
        - metrics
  /v1/accounts:
    get:
      description: "Role: reader"
      operationId: get-accounts
      parameters:
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Account"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List accounts
      tags:
        - accounts
  /v1/accounts/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-accounts-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete accounts
      tags:
        - accounts
    get:
      description: "Role: reader"
      operationId: get-accounts-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Account"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show one account
      tags:
        - accounts
    patch:
      description: "Role: admin"
      operationId: patch-accounts-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/AccountSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change accounts
      tags:
        - accounts
    post:
      description: "Role: admin"
      operationId: post-accounts-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/AccountSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add accounts
      tags:
        - accounts
  /v1/addresses/release:
    post:
      description: "Role: admin"
      operationId: post-addresses-release
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Release"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Release old addresses that no machine uses any more
      tags:
        - addresses
  /v1/addresses/reserved:
    get:
      description: "Role: reader"
      operationId: get-addresses-reserved
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/ReservedAddress"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List the old addresses that machines may still have
      tags:
        - addresses
  /v1/backup:
    get:
      description: "Role: root"
      operationId: get-backup
      responses:
        "200":
          content:
            application/json:
              schema:
                contentEncoding: base64
                type: string
          description: OK
          headers:
            Content-Type:
              schema:
                type: string
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Back up the cluster with all secrets, without the images
      tags:
        - backup
  /v1/bmc-certificates:
    post:
      description: "Role: admin"
      operationId: post-bmc-certificates
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/AcceptCertificates"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Accept new certificates of BMCs
      tags:
        - bmc-certificates
  /v1/bmcsetups:
    get:
      description: "Role: reader"
      operationId: get-bmcsetups
      parameters:
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/BMCSetup"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List bmcsetups
      tags:
        - bmcsetups
  /v1/bmcsetups/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-bmcsetups-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete bmcsetups
      tags:
        - bmcsetups
    get:
      description: "Role: reader"
      operationId: get-bmcsetups-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/BMCSetup"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show one bmcsetup
      tags:
        - bmcsetups
    patch:
      description: "Role: admin"
      operationId: patch-bmcsetups-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/BMCSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change bmcsetups
      tags:
        - bmcsetups
    post:
      description: "Role: admin"
      operationId: post-bmcsetups-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/BMCSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add bmcsetups
      tags:
        - bmcsetups
  /v1/ca:
    get:
      description: "Role: reader"
      operationId: get-ca
      responses:
        "200":
          content:
            application/json:
              schema:
                type: string
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the CA certificates of the cluster in PEM
      tags:
        - ca
  /v1/cluster:
    delete:
      description: "Role: admin"
      operationId: delete-cluster
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: also delete all objects
          explode: false
          in: query
          name: force
          schema:
            description: also delete all objects
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete the cluster; the heads stay connected
      tags:
        - cluster
    get:
      description: "Role: reader"
      operationId: get-cluster
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Cluster"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the cluster
      tags:
        - cluster
    patch:
      description: "Role: admin"
      operationId: patch-cluster
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ClusterSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change the cluster
      tags:
        - cluster
    post:
      description: "Role: root"
      operationId: post-cluster
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ClusterSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/InitReply"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Create a cluster with this head as the first member
      tags:
        - cluster
  /v1/commands/console/{name}:
    post:
      description: "Role: head"
      operationId: post-commands-console-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: end the session of another client of the BMC
          in: query
          name: take
          schema:
            type: boolean
      responses:
        "101":
          description: the connection carries the bytes of the serial port
      summary: Connect to a serial console that this head holds
      tags:
        - commands
  /v1/commands/power/{name}:
    post:
      description: "Role: head"
      operationId: post-commands-power-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                background:
                  description: never send a login that Redfish has refused again
                  type: boolean
                boot:
                  $ref: "#/components/schemas/NextBoot"
                  description: argument of nextboot
                do:
                  description: operation; identify and noidentify switch the identification light; inspect and ports read facts and network ports over Redfish; bios, log and health return a reading
                  enum:
                    - status
                    - "on"
                    - "off"
                    - shutdown
                    - reset
                    - cycle
                    - identify
                    - noidentify
                    - nextboot
                    - inspect
                    - ports
                    - bios
                    - log
                    - health
                    - setup
                  type: string
                dry_run:
                  description: only list the selected nodes and the addresses of their BMCs
                  type: boolean
                interface:
                  description: interface of the nodes with the BMC's address; BMC by default
                  type: string
                parallel:
                  description: maximum number of concurrent connections to BMCs; 128 if 0
                  format: int64
                  type: integer
                retry:
                  description: send a login that Redfish has refused again at once
                  type: boolean
                setup:
                  $ref: "#/components/schemas/BMCSetupOptions"
                  description: arguments of the operation setup, which has its own route
                then_on:
                  description: "with shutdown: after the wait, switch on the machines that have stopped, even if the client has gone. The events of on follow those of shutdown"
                  type: boolean
                timeout:
                  description: timeout for each BMC in nanoseconds; 20 seconds if 0. For shutdown, the wait until the machines are off; 5 minutes if 0
                  format: int64
                  type: integer
              required:
                - do
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Connect from this head to the BMCs of nodes
      tags:
        - commands
  /v1/connect:
    post:
      description: "Role: root"
      operationId: post-connect
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ConnectRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ConnectReply"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Connect this head to the other heads after a change of addresses
      tags:
        - connect
  /v1/credentials:
    get:
      description: "Role: admin"
      operationId: get-credentials
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Credential"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List the credentials that are accepted
      tags:
        - credentials
  /v1/credentials/{name}:
    delete:
      description: "Role: root"
      operationId: delete-credentials-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Revoke all credentials of a name
      tags:
        - credentials
    post:
      description: "Role: root"
      operationId: post-credentials-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: role of the owner
          explode: false
          in: query
          name: role
          schema:
            default: admin
            description: role of the owner
            enum:
              - reader
              - operator
              - admin
            type: string
        - description: lifetime in days; a year if 0
          explode: false
          in: query
          name: days
          schema:
            description: lifetime in days; a year if 0
            format: int64
            minimum: 0
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                type: string
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Issue a credential
      tags:
        - credentials
  /v1/dhcpd:
    get:
      description: "Role: admin"
      operationId: get-dhcpd
      parameters:
        - description: return a file for each server of a failover pair
          explode: false
          in: query
          name: failover
          schema:
            description: return a file for each server of a failover pair
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Exported"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Export the inventory as a configuration for ISC dhcpd
      tags:
        - dhcpd
  /v1/doctor:
    get:
      description: "Role: operator"
      operationId: get-doctor
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Checkup"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Check the networks of the heads with test packets
      tags:
        - doctor
  /v1/document:
    get:
      description: "Role: admin"
      operationId: get-document
      parameters:
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
        - description: type of the object
          explode: false
          in: query
          name: object
          schema:
            description: type of the object
            type: string
        - description: name of the object
          explode: false
          in: query
          name: name
          schema:
            description: name of the object
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Document"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Export the inventory or one object
      tags:
        - document
    post:
      description: "Role: admin"
      operationId: post-document
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "empty: add new objects and change existing objects; replace: also delete the interfaces and connections of the groups and otherdevs in the document, if missing in the document; prune: also delete all objects missing in the document; add: no object may exist before; change: every object must exist before; delete: delete the objects, and every object must exist before; absent: delete the objects, and ignore missing objects"
          explode: false
          in: query
          name: mode
          schema:
            description: "empty: add new objects and change existing objects; replace: also delete the interfaces and connections of the groups and otherdevs in the document, if missing in the document; prune: also delete all objects missing in the document; add: no object may exist before; change: every object must exist before; delete: delete the objects, and every object must exist before; absent: delete the objects, and ignore missing objects"
            enum:
              - ""
              - replace
              - prune
              - add
              - change
              - delete
              - absent
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Document"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Apply a document; if one change is refused, nothing is changed
      tags:
        - document
  /v1/drafts:
    get:
      description: "Role: reader"
      operationId: get-drafts
      parameters:
        - description: file, or directory with a final slash
          explode: false
          in: query
          name: name
          schema:
            description: file, or directory with a final slash
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/FileDraft"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List the changes of files that booting nodes do not get yet
      tags:
        - drafts
  /v1/drafts/promote:
    post:
      description: "Role: admin"
      operationId: post-drafts-promote
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/FilePromotion"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Promote the drafts of files without a canary
      tags:
        - drafts
  /v1/drafts/trials:
    post:
      description: "Role: admin"
      operationId: post-drafts-trials
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SyncTrial"
        required: true
      responses:
        "204":
          description: No Content
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Record that a sync tries drafts on a node, or its result
      tags:
        - drafts
  /v1/events:
    get:
      description: "Role: reader"
      operationId: get-events
      parameters:
        - description: "selection of nodes: a hostlist, @tag or %group; all machines by default"
          in: query
          name: node
          schema:
            type: string
        - description: MAC address of a machine
          in: query
          name: mac
          schema:
            type: string
        - description: time of the oldest event, for example 2026-06-01T12:00:00Z; by default, all events of the selected machines, or the last hour of all machines
          in: query
          name: since
          schema:
            type: string
        - description: continue with new events until the client closes the connection; a changed event is sent again
          in: query
          name: follow
          schema:
            type: boolean
        - description: only the DHCP requests to the answering head, and the files that the head has sent
          in: query
          name: local
          schema:
            type: boolean
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  accepted:
                    description: "dhcp: the machine has accepted the address"
                    type: boolean
                  address:
                    description: "dhcp: address in the answer, or empty if the head did not answer; file: address of the machine"
                    format: ip
                    type: string
                  change:
                    description: "change: number of the change in luna log"
                    format: int64
                    minimum: 0
                    type: integer
                  count:
                    description: number of equal events, if more than one
                    format: int64
                    type: integer
                  failed:
                    description: "report: the stage failed; file: the machine has not read the whole file; dhcp: the head refused the request"
                    type: boolean
                  file:
                    description: "dhcp: boot file in the answer; file: path of the file. TICKET replaces the boot ticket"
                    type: string
                  firmware:
                    description: "dhcp: firmware of the machine, for example PXE, x86-64 with UEFI (7); empty for an operating system"
                    type: string
                  head:
                    description: name of the head with the observation
                    type: string
                  last:
                    description: "file: end of the transfer, missing while the transfer runs; other types: time of the last of several equal events"
                    format: date-time
                    type: string
                  mac:
                    description: MAC address of the machine, if known
                    type: string
                  message:
                    description: reason in one line
                    type: string
                  network:
                    description: network of the machine
                    type: string
                  node:
                    description: name of the node; empty for an unknown machine
                    type: string
                  sent:
                    description: "file: sent bytes"
                    format: int64
                    type: integer
                  server:
                    description: "foreign: address of the DHCP server"
                    format: ip
                    type: string
                  size:
                    description: "file: size in bytes"
                    format: int64
                    type: integer
                  stage:
                    description: "report: stage of the boot, for example install.download"
                    type: string
                  time:
                    description: start of the event
                    format: date-time
                    type: string
                  type:
                    description: "dhcp: DHCP request of a machine; foreign: the machine accepted the offer of a foreign DHCP server; file: the machine reads a file from a head; report: a stage of a boot began or failed; up, down: the operating system answers pings, or no longer; change: an administrator changed the inventory"
                    enum:
                      - dhcp
                      - foreign
                      - file
                      - report
                      - up
                      - down
                      - change
                    type: string
                required:
                  - time
                  - type
                  - head
                type: object
          description: one Event on each line, the newest last
      summary: List what the heads have observed of nodes and unknown machines
      tags:
        - events
  /v1/files:
    get:
      description: "Role: reader"
      operationId: get-files
      parameters:
        - description: only the files that this node gets
          explode: false
          in: query
          name: node
          schema:
            description: only the files that this node gets
            type: string
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/File"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List files
      tags:
        - files
  /v1/files/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-files-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete files
      tags:
        - files
    get:
      description: "Role: reader"
      operationId: get-files-name
      parameters:
        - description: name of the file, with %2F for each slash
          in: path
          name: name
          required: true
          schema:
            description: name of the file, with %2F for each slash
            type: string
        - description: "the name is a path: show the file that this node gets there, with the rendered content"
          explode: false
          in: query
          name: node
          schema:
            description: "the name is a path: show the file that this node gets there, with the rendered content"
            type: string
        - description: show the promoted state in place of a draft
          explode: false
          in: query
          name: promoted
          schema:
            description: show the promoted state in place of a draft
            type: boolean
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/File"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show one file
      tags:
        - files
    patch:
      description: "Role: admin"
      operationId: patch-files-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/FileSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change files
      tags:
        - files
    post:
      description: "Role: admin"
      operationId: post-files-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/FileSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add files
      tags:
        - files
  /v1/groups:
    get:
      description: "Role: reader"
      operationId: get-groups
      parameters:
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Group"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List groups
      tags:
        - groups
  /v1/groups/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-groups-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete groups
      tags:
        - groups
    get:
      description: "Role: reader"
      operationId: get-groups-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Group"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show one group
      tags:
        - groups
    patch:
      description: "Role: admin"
      operationId: patch-groups-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/GroupSpec"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change groups
      tags:
        - groups
    post:
      description: "Role: admin"
      operationId: post-groups-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/GroupSpec"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add groups
      tags:
        - groups
  /v1/hardware:
    get:
      description: "Role: reader"
      operationId: get-hardware
      parameters:
        - description: "selection of nodes: a hostlist, @tag or %group; all nodes by default"
          explode: false
          in: query
          name: names
          schema:
            description: "selection of nodes: a hostlist, @tag or %group; all nodes by default"
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/GroupHardware"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Compare the hardware of nodes with their groups
      tags:
        - hardware
  /v1/head:
    get:
      description: "Role: reader"
      operationId: get-head
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/HeadStatus"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the state of the answering head
      tags:
        - head
  /v1/heads:
    get:
      description: "Role: reader"
      operationId: get-heads
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Head"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List heads
      tags:
        - heads
  /v1/heads/invite:
    post:
      description: "Role: admin"
      operationId: post-heads-invite
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/InviteRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/InviteReply"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Create a join token
      tags:
        - heads
  /v1/heads/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-heads-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: remove the head even if the cluster loses the quorum or the only copy of an image
          explode: false
          in: query
          name: force
          schema:
            description: remove the head even if the cluster loses the quorum or the only copy of an image
            type: boolean
      responses:
        "204":
          description: No Content
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Remove a head permanently
      tags:
        - heads
    patch:
      description: "Role: admin"
      operationId: patch-heads-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/HeadChange"
        required: true
      responses:
        "204":
          description: No Content
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change a head
      tags:
        - heads
  /v1/heads/{name}/drain:
    post:
      description: "Role: admin"
      operationId: post-heads-name-drain
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                no_wait:
                  description: do not wait for booting nodes
                  type: boolean
                wait:
                  description: maximum time to wait for nodes booting from the head, in nanoseconds; ten minutes if 0
                  format: int64
                  type: integer
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Move all services of a head to other heads
      tags:
        - heads
  /v1/heads/{name}/leave:
    post:
      description: "Role: admin"
      operationId: post-heads-name-leave
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                force:
                  description: remove the head without waiting, even if the cluster loses the quorum or the only copy of an image
                  type: boolean
                no_wait:
                  description: do not wait for booting nodes
                  type: boolean
                wait:
                  description: maximum time to wait for nodes booting from the head, in nanoseconds; ten minutes if 0
                  format: int64
                  type: integer
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Drain this head and remove it
      tags:
        - heads
  /v1/heads/{name}/replace:
    post:
      description: "Role: admin"
      operationId: post-heads-name-replace
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/ReplaceRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/InviteReply"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Remove a lost head and create a join token for a new head
      tags:
        - heads
  /v1/heads/{name}/safe:
    get:
      description: "Role: reader"
      operationId: get-heads-name-safe
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Safety"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Check whether a head can be stopped
      tags:
        - heads
  /v1/heads/{name}/undrain:
    post:
      description: "Role: admin"
      operationId: post-heads-name-undrain
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "204":
          description: No Content
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Allow a drained head to run services again
      tags:
        - heads
  /v1/join:
    post:
      description: "Role: root"
      operationId: post-join
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/JoinRequest"
        required: true
      responses:
        "204":
          description: No Content
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add this head to a cluster
      tags:
        - join
  /v1/known-hosts:
    get:
      description: "Role: reader"
      operationId: get-known-hosts
      parameters:
        - description: name of a group; all groups by default
          explode: false
          in: query
          name: group
          schema:
            description: name of a group; all groups by default
            type: string
        - description: "selection of nodes: a hostlist, @tag or %group; all nodes by default"
          explode: false
          in: query
          name: names
          schema:
            description: "selection of nodes: a hostlist, @tag or %group; all nodes by default"
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/KnownHosts"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the SSH host keys of nodes
      tags:
        - known-hosts
  /v1/log:
    get:
      description: "Role: reader"
      operationId: get-log
      parameters:
        - description: type of the changed objects; all types by default
          explode: false
          in: query
          name: object
          schema:
            description: type of the changed objects; all types by default
            type: string
        - description: name of the changed object; all objects by default
          explode: false
          in: query
          name: name
          schema:
            description: name of the changed object; all objects by default
            type: string
        - description: maximum number of entries; 0 for all
          explode: false
          in: query
          name: limit
          schema:
            default: 100
            description: maximum number of entries; 0 for all
            format: int64
            type: integer
        - description: set undoable; a request checks entries for one second, and the next request continues
          explode: false
          in: query
          name: check_undo
          schema:
            description: set undoable; a request checks entries for one second, and the next request continues
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Entry"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List the changes of the inventory, the newest first
      tags:
        - log
  /v1/log/{id}:
    get:
      description: "Role: admin"
      operationId: get-log-id
      parameters:
        - in: path
          name: id
          required: true
          schema:
            format: int64
            minimum: 0
            type: integer
        - description: include the passwords
          explode: false
          in: query
          name: secrets
          schema:
            description: include the passwords
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Entry"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show a change with the old and new values
      tags:
        - log
  /v1/log/{id}/undo:
    post:
      description: "Role: admin"
      operationId: post-log-id-undo
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: id
          required: true
          schema:
            format: int64
            minimum: 0
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Revert a change
      tags:
        - log
  /v1/machines:
    get:
      description: "Role: reader"
      operationId: get-machines
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Machine"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List the unknown machines
      tags:
        - machines
  /v1/macs:
    get:
      description: "Role: reader"
      operationId: get-macs
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/PortMAC"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List the MAC addresses on the ports of the switches
      tags:
        - macs
  /v1/netboots:
    get:
      description: "Role: reader"
      operationId: get-netboots
      parameters:
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Netboot"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List netboots
      tags:
        - netboots
  /v1/netboots/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-netboots-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete netboots
      tags:
        - netboots
    get:
      description: "Role: reader"
      operationId: get-netboots-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Netboot"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show one netboot
      tags:
        - netboots
    patch:
      description: "Role: admin"
      operationId: patch-netboots-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/NetbootSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change netboots
      tags:
        - netboots
    post:
      description: "Role: admin"
      operationId: post-netboots-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/NetbootSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add netboots
      tags:
        - netboots
  /v1/networks:
    get:
      description: "Role: reader"
      operationId: get-networks
      parameters:
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Network"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List networks
      tags:
        - networks
  /v1/networks/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-networks-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete networks
      tags:
        - networks
    get:
      description: "Role: reader"
      operationId: get-networks-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Network"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show one network
      tags:
        - networks
    patch:
      description: "Role: admin"
      operationId: patch-networks-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/NetworkSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change networks
      tags:
        - networks
    post:
      description: "Role: admin"
      operationId: post-networks-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/NetworkSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add networks
      tags:
        - networks
  /v1/node-names:
    get:
      description: "Role: reader"
      operationId: get-node-names
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NodeNames"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List only the names and the tags of all nodes
      tags:
        - node-names
  /v1/nodes:
    get:
      description: "Role: reader"
      operationId: get-nodes
      parameters:
        - description: name of a group; all groups by default
          explode: false
          in: query
          name: group
          schema:
            description: name of a group; all groups by default
            type: string
        - description: "selection of nodes: a hostlist, @tag or %group; all nodes by default"
          explode: false
          in: query
          name: names
          schema:
            description: "selection of nodes: a hostlist, @tag or %group; all nodes by default"
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Node"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List nodes
      tags:
        - nodes
    post:
      description: "Role: admin"
      operationId: post-nodes
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/NodeSpec"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add a node with the next automatic name
      tags:
        - nodes
  /v1/nodes/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-nodes-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete nodes
      tags:
        - nodes
    get:
      description: "Role: reader"
      operationId: get-nodes-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Node"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show a node
      tags:
        - nodes
    patch:
      description: "Role: operator"
      operationId: patch-nodes-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/NodeSpec"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change nodes
      tags:
        - nodes
    post:
      description: "Role: admin"
      operationId: post-nodes-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/NodeSpec"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add nodes
      tags:
        - nodes
  /v1/nodes/{name}/adopt:
    post:
      description: "Role: admin"
      operationId: post-nodes-name-adopt
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Adoption"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Give nodes the installation and the preserved file systems on their disks at their next boot
      tags:
        - nodes
  /v1/nodes/{name}/bmc:
    get:
      description: "Role: admin"
      operationId: get-nodes-name-bmc
      parameters:
        - description: name, hostlist such as node[001-003,007], @tag or %group
          in: path
          name: name
          required: true
          schema:
            description: name, hostlist such as node[001-003,007], @tag or %group
            type: string
        - description: include the passwords
          explode: false
          in: query
          name: secrets
          schema:
            description: include the passwords
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/BMC"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show user and password of the BMCs of nodes
      tags:
        - nodes
  /v1/nodes/{name}/bmc/facts:
    get:
      description: "Role: reader"
      operationId: get-nodes-name-bmc-facts
      parameters:
        - description: name, hostlist such as node[001-003,007], @tag or %group
          in: path
          name: name
          required: true
          schema:
            description: name, hostlist such as node[001-003,007], @tag or %group
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                additionalProperties:
                  $ref: "#/components/schemas/BMCFacts"
                type: object
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show serial numbers, firmware versions and health, and ask the BMCs for newer values
      tags:
        - nodes
  /v1/nodes/{name}/bmc/setup:
    post:
      description: "Role: admin"
      operationId: post-nodes-name-bmc-setup
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                background:
                  description: never send a login that Redfish has refused again
                  type: boolean
                boot:
                  $ref: "#/components/schemas/NextBoot"
                  description: argument of nextboot
                do:
                  description: operation; identify and noidentify switch the identification light; inspect and ports read facts and network ports over Redfish; bios, log and health return a reading
                  enum:
                    - status
                    - "on"
                    - "off"
                    - shutdown
                    - reset
                    - cycle
                    - identify
                    - noidentify
                    - nextboot
                    - inspect
                    - ports
                    - bios
                    - log
                    - health
                    - setup
                  type: string
                dry_run:
                  description: only list the selected nodes and the addresses of their BMCs
                  type: boolean
                interface:
                  description: interface of the nodes with the BMC's address; BMC by default
                  type: string
                parallel:
                  description: maximum number of concurrent connections to BMCs; 128 if 0
                  format: int64
                  type: integer
                retry:
                  description: send a login that Redfish has refused again at once
                  type: boolean
                setup:
                  $ref: "#/components/schemas/BMCSetupOptions"
                  description: arguments of the operation setup, which has its own route
                then_on:
                  description: "with shutdown: after the wait, switch on the machines that have stopped, even if the client has gone. The events of on follow those of shutdown"
                  type: boolean
                timeout:
                  description: timeout for each BMC in nanoseconds; 20 seconds if 0. For shutdown, the wait until the machines are off; 5 minutes if 0
                  format: int64
                  type: integer
              required:
                - do
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Give BMCs the login of their bmcsetup, or new passwords
      tags:
        - nodes
  /v1/nodes/{name}/console:
    get:
      description: "Role: admin"
      operationId: get-nodes-name-console
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  type: string
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the last lines of the serial console of a node
      tags:
        - nodes
    post:
      description: "Role: admin"
      operationId: post-nodes-name-console
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: end the session of another client of the BMC
          in: query
          name: take
          schema:
            type: boolean
      responses:
        "101":
          description: the connection carries the bytes of the serial port
      summary: "Connect to the serial console of a node: the connection changes to the protocol luna-console"
      tags:
        - nodes
  /v1/nodes/{name}/deployment:
    get:
      description: "Role: operator"
      operationId: get-nodes-name-deployment
      parameters:
        - description: name, hostlist such as node[001-003,007], @tag or %group
          in: path
          name: name
          required: true
          schema:
            description: name, hostlist such as node[001-003,007], @tag or %group
            type: string
        - description: the caller is going to use kexec, which needs the role admin
          explode: false
          in: query
          name: kexec
          schema:
            description: the caller is going to use kexec, which needs the role admin
            type: boolean
        - description: the field drafts of POST /v1/turns, as JSON
          explode: false
          in: query
          name: drafts
          schema:
            description: the field drafts of POST /v1/turns, as JSON
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Deployment"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show what nodes run, and how to bring them to their target version
      tags:
        - nodes
  /v1/nodes/{name}/kexec:
    get:
      description: "Role: admin"
      operationId: get-nodes-name-kexec
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Kexec"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the kernel command line and the boot token of a node
      tags:
        - nodes
  /v1/nodes/{name}/netboot:
    post:
      description: "Role: admin"
      operationId: post-nodes-name-netboot
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/NetbootOnce"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Select a netboot entry for the next boot of nodes
      tags:
        - nodes
  /v1/nodes/{name}/overview:
    get:
      description: "Role: reader"
      operationId: get-nodes-name-overview
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NodeOverview"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the hardware of a node, and its files without contents
      tags:
        - nodes
  /v1/nodes/{name}/power:
    post:
      description: "Role: operator"
      operationId: post-nodes-name-power
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                background:
                  description: never send a login that Redfish has refused again
                  type: boolean
                boot:
                  $ref: "#/components/schemas/NextBoot"
                  description: argument of nextboot
                do:
                  description: operation; identify and noidentify switch the identification light; inspect and ports read facts and network ports over Redfish; bios, log and health return a reading
                  enum:
                    - status
                    - "on"
                    - "off"
                    - shutdown
                    - reset
                    - cycle
                    - identify
                    - noidentify
                    - nextboot
                    - inspect
                    - ports
                    - bios
                    - log
                    - health
                    - setup
                  type: string
                dry_run:
                  description: only list the selected nodes and the addresses of their BMCs
                  type: boolean
                interface:
                  description: interface of the nodes with the BMC's address; BMC by default
                  type: string
                parallel:
                  description: maximum number of concurrent connections to BMCs; 128 if 0
                  format: int64
                  type: integer
                retry:
                  description: send a login that Redfish has refused again at once
                  type: boolean
                setup:
                  $ref: "#/components/schemas/BMCSetupOptions"
                  description: arguments of the operation setup, which has its own route
                then_on:
                  description: "with shutdown: after the wait, switch on the machines that have stopped, even if the client has gone. The events of on follow those of shutdown"
                  type: boolean
                timeout:
                  description: timeout for each BMC in nanoseconds; 20 seconds if 0. For shutdown, the wait until the machines are off; 5 minutes if 0
                  format: int64
                  type: integer
              required:
                - do
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Switch nodes on or off through their BMCs, or show the power state
      tags:
        - nodes
  /v1/nodes/{name}/reinstall:
    post:
      description: "Role: operator"
      operationId: post-nodes-name-reinstall
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Reinstall"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Reinstall nodes with a disk layout at their next boot
      tags:
        - nodes
  /v1/nodes/{name}/restarts:
    post:
      description: "Role: operator"
      operationId: post-nodes-name-restarts
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Restart"
        required: true
      responses:
        "204":
          description: No Content
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Record that a restart of a node is intended
      tags:
        - nodes
  /v1/nodes/{name}/script/{step}:
    get:
      description: "Role: admin"
      operationId: get-nodes-name-script-step
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - in: path
          name: step
          required: true
          schema:
            enum:
              - boot
              - install
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                type: string
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the boot script or the installation script of a node
      tags:
        - nodes
  /v1/nodes/{name}/setup:
    get:
      description: "Role: admin"
      operationId: get-nodes-name-setup
      parameters:
        - description: name, hostlist such as node[001-003,007], @tag or %group
          in: path
          name: name
          required: true
          schema:
            description: name, hostlist such as node[001-003,007], @tag or %group
            type: string
        - description: "drafts in place of the promoted files: none by default; open: those that each node may try"
          explode: false
          in: query
          name: drafts
          schema:
            description: "drafts in place of the promoted files: none by default; open: those that each node may try"
            enum:
              - none
              - open
              - all
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Setups"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the files and accounts of nodes, with their secrets
      tags:
        - nodes
  /v1/nodes/{name}/sync:
    post:
      description: "Role: operator"
      operationId: post-nodes-name-sync
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                allow_lockout:
                  description: also make the changes after which the SSH key of this sync cannot log in
                  type: boolean
                dry_run:
                  description: change nothing, and report what differs
                  type: boolean
                overrule:
                  description: also try the drafts that have failed, or have no result on another node
                  type: boolean
                parallel:
                  description: maximum number of concurrent connections to nodes; 128 if 0
                  format: int64
                  type: integer
                port:
                  description: port of sshd on the nodes; 22 if 0
                  format: int64
                  type: integer
                promoted:
                  description: try no draft of a file
                  type: boolean
                timeout:
                  description: timeout for each step on a node, in nanoseconds; two minutes if 0
                  format: int64
                  type: integer
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Give running nodes their files and accounts, with the SSH keys of root on this head
      tags:
        - nodes
  /v1/osimages:
    get:
      description: "Role: reader"
      operationId: get-osimages
      parameters:
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/OSImage"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List osimages
      tags:
        - osimages
  /v1/osimages/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-osimages-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete osimages
      tags:
        - osimages
    get:
      description: "Role: reader"
      operationId: get-osimages-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/OSImage"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show one osimage
      tags:
        - osimages
    patch:
      description: "Role: admin"
      operationId: patch-osimages-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/OSImageSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change osimages
      tags:
        - osimages
    post:
      description: "Role: admin"
      operationId: post-osimages-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/OSImageSettings"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add osimages
      tags:
        - osimages
  /v1/osimages/{name}/clone:
    post:
      description: "Role: admin"
      operationId: post-osimages-name-clone
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                path:
                  description: image directory of the new osimage, on the answering head
                  type: string
                to:
                  description: name of the new osimage
                  type: string
              required:
                - to
                - path
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Copy an osimage and its directory on this head
      tags:
        - osimages
  /v1/osimages/{name}/diff:
    get:
      description: "Role: reader"
      operationId: get-osimages-name-diff
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: ID of a version, or its beginning; by default the version that nodes boot, or else an earlier one
          explode: false
          in: query
          name: from
          schema:
            description: ID of a version, or its beginning; by default the version that nodes boot, or else an earlier one
            type: string
        - description: ID of a version, or its beginning; by default the newest version that is not rolled back
          explode: false
          in: query
          name: to
          schema:
            description: ID of a version, or its beginning; by default the newest version that is not rolled back
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/VersionDiff"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Compare the packages of two versions of an osimage, and for admins also the paths
      tags:
        - osimages
  /v1/osimages/{name}/grab:
    post:
      description: "Role: admin"
      operationId: post-osimages-name-grab
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                dry_run:
                  description: only list the changes
                  type: boolean
                host:
                  description: host name or address
                  type: string
                verbose:
                  description: list every changed file
                  type: boolean
              required:
                - host
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Copy the files of a running host to the directory of an osimage on this head
      tags:
        - osimages
  /v1/osimages/{name}/import:
    post:
      description: "Role: admin"
      operationId: post-osimages-name-import
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                ca:
                  description: further trusted certificates, in PEM
                  type: string
                force:
                  description: also replace a directory with files that no version has
                  type: boolean
                http_proxy:
                  description: proxy for plain HTTP
                  type: string
                https_proxy:
                  description: proxy for HTTPS; without any of the three proxy fields, the environment of the agent applies
                  type: string
                identity_token:
                  description: identity token, in place of the password
                  type: string
                if_changed:
                  description: do nothing if the osimage has the digest of the source already, and has a version or needs none
                  type: boolean
                insecure:
                  description: allow plain HTTP, and any certificate
                  type: boolean
                no_pack:
                  description: do not build a version
                  type: boolean
                no_proxy:
                  description: hosts that need no proxy, comma separated
                  type: string
                password:
                  description: password of the user
                  type: string
                path:
                  description: image directory; by default the path of the osimage, or os/NAME in the directory of the cluster
                  type: string
                platform:
                  description: platform of the image, such as linux/amd64/v2; by default the platform of the head
                  type: string
                source:
                  description: docker://REGISTRY/IMAGE:TAG, or the absolute path of an OCI layout, an OCI archive, a Docker archive or a tar file on the answering head
                  type: string
                test:
                  $ref: "#/components/schemas/TestOptions"
                  description: options for the route tested-import
                username:
                  description: user of the registry
                  type: string
              required:
                - source
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Make a container image or a tar file the directory of an osimage on this head, and build it
      tags:
        - osimages
  /v1/osimages/{name}/kernels:
    get:
      description: "Role: reader"
      operationId: get-osimages-name-kernels
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  type: string
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List the kernels in an image directory on this head
      tags:
        - osimages
  /v1/osimages/{name}/pack:
    post:
      description: "Role: admin"
      operationId: post-osimages-name-pack
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                boot:
                  description: build only the kernel and the initrd
                  type: boolean
                comment:
                  description: "note about the version: one line of at most 200 characters"
                  type: string
                copy_boot:
                  description: copy the initrd from the image directory instead of building an initrd
                  type: boolean
                force:
                  description: also build from an image directory that lacks the changes of another head
                  type: boolean
                promote:
                  description: promote the version for all groups, without a canary
                  type: boolean
                rebuild:
                  description: build the initrds even if nothing that goes into them has changed
                  type: boolean
                test:
                  $ref: "#/components/schemas/TestOptions"
                  description: options for the route tested-pack
                tree:
                  description: build only the root file system
                  type: boolean
                verbose:
                  description: send the log of dracut also if the build succeeds
                  type: boolean
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Build a version from the directory of an osimage on this head
      tags:
        - osimages
  /v1/osimages/{name}/packages:
    get:
      description: "Role: reader"
      operationId: get-osimages-name-packages
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: shell pattern for the whole name of a package; all packages by default
          explode: false
          in: query
          name: pattern
          schema:
            description: shell pattern for the whole name of a package; all packages by default
            maxLength: 200
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ImagePackages"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List the packages of the versions of an osimage, with the nodes that run them
      tags:
        - osimages
  /v1/osimages/{name}/promote:
    post:
      description: "Role: admin"
      operationId: post-osimages-name-promote
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: ID of the version, or its beginning; by default the newest version that is not rolled back
          explode: false
          in: query
          name: version
          schema:
            description: ID of the version, or its beginning; by default the newest version that is not rolled back
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Promote a version of an osimage for all groups
      tags:
        - osimages
  /v1/osimages/{name}/rollback:
    post:
      description: "Role: admin"
      operationId: post-osimages-name-rollback
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: ID of the version, or its beginning; by default the one that was promoted before
          explode: false
          in: query
          name: to
          schema:
            description: ID of the version, or its beginning; by default the one that was promoted before
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Let the nodes of an osimage boot an earlier version
      tags:
        - osimages
  /v1/osimages/{name}/test:
    post:
      description: "Role: admin"
      operationId: post-osimages-name-test
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                allow_failed:
                  description: patterns of units whose failure is only a warning
                  items:
                    type: string
                  type:
                    - array
                    - "null"
                checks:
                  description: shell commands that must succeed on the machine
                  items:
                    type: string
                  type:
                    - array
                    - "null"
                firmware:
                  description: uefi-insecure leaves Secure Boot off; by default what the group needs
                  enum:
                    - bios
                    - uefi
                    - uefi-insecure
                  type: string
                group:
                  description: group whose settings the machine gets; by default each different group of the osimage
                  type: string
                memory:
                  description: memory of the machine in MiB; by default what the version needs
                  format: int64
                  type: integer
                node:
                  description: node whose settings the machine gets
                  type: string
                port:
                  description: port of sshd; 22 if 0
                  format: int64
                  type: integer
                timeout:
                  description: timeout for each step, in nanoseconds
                  format: int64
                  type: integer
                version:
                  description: ID of the version; by default the newest version that is not rolled back
                  type: string
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Boot a version of an osimage in a virtual machine on this head
      tags:
        - osimages
  /v1/osimages/{name}/tested-import:
    post:
      description: "Role: admin"
      operationId: post-osimages-name-tested-import
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                ca:
                  description: further trusted certificates, in PEM
                  type: string
                force:
                  description: also replace a directory with files that no version has
                  type: boolean
                http_proxy:
                  description: proxy for plain HTTP
                  type: string
                https_proxy:
                  description: proxy for HTTPS; without any of the three proxy fields, the environment of the agent applies
                  type: string
                identity_token:
                  description: identity token, in place of the password
                  type: string
                if_changed:
                  description: do nothing if the osimage has the digest of the source already, and has a version or needs none
                  type: boolean
                insecure:
                  description: allow plain HTTP, and any certificate
                  type: boolean
                no_pack:
                  description: do not build a version
                  type: boolean
                no_proxy:
                  description: hosts that need no proxy, comma separated
                  type: string
                password:
                  description: password of the user
                  type: string
                path:
                  description: image directory; by default the path of the osimage, or os/NAME in the directory of the cluster
                  type: string
                platform:
                  description: platform of the image, such as linux/amd64/v2; by default the platform of the head
                  type: string
                source:
                  description: docker://REGISTRY/IMAGE:TAG, or the absolute path of an OCI layout, an OCI archive, a Docker archive or a tar file on the answering head
                  type: string
                test:
                  $ref: "#/components/schemas/TestOptions"
                  description: options for the route tested-import
                username:
                  description: user of the registry
                  type: string
              required:
                - source
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Import an osimage if it passes its test
      tags:
        - osimages
  /v1/osimages/{name}/tested-pack:
    post:
      description: "Role: admin"
      operationId: post-osimages-name-tested-pack
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                boot:
                  description: build only the kernel and the initrd
                  type: boolean
                comment:
                  description: "note about the version: one line of at most 200 characters"
                  type: string
                copy_boot:
                  description: copy the initrd from the image directory instead of building an initrd
                  type: boolean
                force:
                  description: also build from an image directory that lacks the changes of another head
                  type: boolean
                promote:
                  description: promote the version for all groups, without a canary
                  type: boolean
                rebuild:
                  description: build the initrds even if nothing that goes into them has changed
                  type: boolean
                test:
                  $ref: "#/components/schemas/TestOptions"
                  description: options for the route tested-pack
                tree:
                  description: build only the root file system
                  type: boolean
                verbose:
                  description: send the log of dracut also if the build succeeds
                  type: boolean
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Build an osimage, and publish the version if it passes its test
      tags:
        - osimages
  /v1/osimages/{name}/unpack:
    post:
      description: "Role: admin"
      operationId: post-osimages-name-unpack
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                force:
                  description: also replace a directory with files that no version has
                  type: boolean
                if_changed:
                  description: do nothing if the image directory has the files of the version already; the last event has no version then
                  type: boolean
                path:
                  description: image directory, which becomes the path of the osimage; by default the present path
                  type: string
                version:
                  description: ID of the version; by default the newest version that has not been rolled back
                  type: string
              type: object
      responses:
        "200":
          content:
            application/x-ndjson:
              schema:
                additionalProperties: false
                properties:
                  done:
                    description: completed bytes
                    format: int64
                    type: integer
                  error:
                    $ref: "#/components/schemas/Error"
                    description: reason of the failure, in the last event
                  message:
                    description: text for the user
                    type: string
                  nodes:
                    description: all nodes of a power command or a sync, in the first event
                    items:
                      type: string
                    type:
                      - array
                      - "null"
                  phase:
                    description: step of the job, for example tree or initrd; done in the last event of a successful job
                    type: string
                  power:
                    $ref: "#/components/schemas/PowerResult"
                    description: result of one node
                  sync:
                    $ref: "#/components/schemas/SyncResult"
                    description: result of one node in a sync
                  test:
                    $ref: "#/components/schemas/TestReport"
                    description: result of the test of a version
                  total:
                    description: total bytes; 0 if not known yet
                    format: int64
                    type: integer
                  version:
                    description: ID of the new version, at the end of a build
                    type: string
                  written:
                    $ref: "#/components/schemas/Written"
                    description: change of the inventory, at the end of the job
                required:
                  - phase
                type: object
          description: one JobEvent on each line; the last JobEvent has the phase done, or an error
      summary: Recreate the directory of an osimage on this head from a version
      tags:
        - osimages
  /v1/otherdevs:
    get:
      description: "Role: reader"
      operationId: get-otherdevs
      parameters:
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/OtherDev"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List otherdevs
      tags:
        - otherdevs
  /v1/otherdevs/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-otherdevs-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete otherdevs
      tags:
        - otherdevs
    get:
      description: "Role: reader"
      operationId: get-otherdevs-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/OtherDev"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show one otherdev
      tags:
        - otherdevs
    patch:
      description: "Role: admin"
      operationId: patch-otherdevs-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/OtherDevSpec"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change otherdevs
      tags:
        - otherdevs
    post:
      description: "Role: admin"
      operationId: post-otherdevs-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/OtherDevSpec"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add otherdevs
      tags:
        - otherdevs
  /v1/overview:
    get:
      description: "Role: reader"
      operationId: get-overview
      parameters:
        - description: a row for each group, tag or switch
          explode: false
          in: query
          name: by
          schema:
            default: group
            description: a row for each group, tag or switch
            enum:
              - group
              - tag
              - switch
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Overview"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the states of all nodes in a compact form
      tags:
        - overview
  /v1/overview/nodes:
    get:
      description: "Role: reader"
      operationId: get-overview-nodes
      parameters:
        - description: a part of a name, an address, a comment or a reason for maintenance; or a list of hostlists, patterns with * and ?, IP addresses, subnets and MAC addresses
          explode: false
          in: query
          name: search
          schema:
            description: a part of a name, an address, a comment or a reason for maintenance; or a list of hostlists, patterns with * and ?, IP addresses, subnets and MAC addresses
            maxLength: 1000
            type: string
        - description: only nodes in this state
          explode: false
          in: query
          name: state
          schema:
            description: only nodes in this state
            type: string
        - description: only nodes of this group
          explode: false
          in: query
          name: group
          schema:
            description: only nodes of this group
            type: string
        - description: only nodes with this osimage
          explode: false
          in: query
          name: osimage
          schema:
            description: only nodes with this osimage
            type: string
        - description: only nodes with this tag
          explode: false
          in: query
          name: tag
          schema:
            description: only nodes with this tag
            type: string
        - description: column to sort by; the most urgent state is the first
          explode: false
          in: query
          name: sort
          schema:
            default: name
            description: column to sort by; the most urgent state is the first
            enum:
              - name
              - state
              - group
              - osimage
              - version
              - address
              - mac
              - tags
              - comment
            type: string
        - description: nodes without a value are the last in both orders
          explode: false
          in: query
          name: order
          schema:
            default: asc
            description: nodes without a value are the last in both orders
            enum:
              - asc
              - desc
            type: string
        - description: number of the page
          explode: false
          in: query
          name: page
          schema:
            default: 1
            description: number of the page
            format: int64
            minimum: 1
            type: integer
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NodeTable"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show one page of the filtered and sorted table of nodes
      tags:
        - overview
  /v1/recover:
    get:
      description: "Role: root"
      operationId: get-recover
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  type: string
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show how a recovery would change what the next boots of nodes erase
      tags:
        - recover
    post:
      description: "Role: root"
      operationId: post-recover
      responses:
        "204":
          description: No Content
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Continue with this head alone after the permanent loss of the other heads
      tags:
        - recover
  /v1/rename:
    post:
      description: "Role: admin"
      operationId: post-rename
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Rename"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Rename an object
      tags:
        - rename
  /v1/report:
    get:
      description: "Role: admin"
      operationId: get-report
      parameters:
        - description: "selection of nodes: a hostlist, @tag or %group; the nodes with a problem by default"
          explode: false
          in: query
          name: names
          schema:
            description: "selection of nodes: a hostlist, @tag or %group; the nodes with a problem by default"
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Report"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Collect the data for a bug report, without secrets
      tags:
        - report
  /v1/restore:
    post:
      description: "Role: root"
      operationId: post-restore
      requestBody:
        content:
          application/octet-stream:
            schema:
              contentMediaType: application/octet-stream
              format: binary
              type: string
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RestoreReply"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Restore a cluster from a backup on this head
      tags:
        - restore
  /v1/rollouts/{name}:
    post:
      description: "Role: operator"
      operationId: post-rollouts-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/RolloutProgress"
        required: true
      responses:
        "204":
          description: No Content
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the progress of a rollout in the status for 30 seconds
      tags:
        - rollouts
  /v1/rotation:
    get:
      description: "Role: root"
      operationId: get-rotation
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Rotation"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the progress of the last replacement of the keys
      tags:
        - rotation
    post:
      description: "Role: root"
      operationId: post-rotation
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Rotation"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Replace the keys of the cluster
      tags:
        - rotation
  /v1/states:
    get:
      description: "Role: reader"
      operationId: get-states
      parameters:
        - description: "selection of nodes: a hostlist, @tag or %group; all nodes by default"
          explode: false
          in: query
          name: names
          schema:
            description: "selection of nodes: a hostlist, @tag or %group; all nodes by default"
            type: string
        - description: leave out the field settings, for which the head renders the templates of the nodes
          explode: false
          in: query
          name: brief
          schema:
            description: leave out the field settings, for which the head renders the templates of the nodes
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/NodeState"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List the present states of nodes
      tags:
        - states
  /v1/status:
    get:
      description: "Role: reader"
      operationId: get-status
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/ClusterStatus"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show the state of the cluster
      tags:
        - status
  /v1/surveys:
    post:
      description: "Role: operator"
      operationId: post-surveys
      requestBody:
        content:
          application/json:
            schema:
              items:
                $ref: "#/components/schemas/Survey"
              type:
                - array
                - "null"
        required: true
      responses:
        "204":
          description: No Content
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Record which configured network cards running nodes lack
      tags:
        - surveys
  /v1/switches:
    get:
      description: "Role: reader"
      operationId: get-switches
      parameters:
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Switch"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List switches
      tags:
        - switches
  /v1/switches/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-switches-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete switches
      tags:
        - switches
    get:
      description: "Role: reader"
      operationId: get-switches-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - description: include passwords, SNMP communities, secret files and scripts; needs the role admin
          explode: false
          in: query
          name: secrets
          schema:
            description: include passwords, SNMP communities, secret files and scripts; needs the role admin
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Switch"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Show one switch
      tags:
        - switches
    patch:
      description: "Role: admin"
      operationId: patch-switches-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SwitchSpec"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Change switches
      tags:
        - switches
    post:
      description: "Role: admin"
      operationId: post-switches-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
          in: path
          name: name
          required: true
          schema:
            description: "name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"
            type: string
        - description: the address is for the first object, and each further object gets the next address
          explode: false
          in: query
          name: increment
          schema:
            description: the address is for the first object, and each further object gets the next address
            type: boolean
        - description: "for reservedips-: take the address from a node; the node gets the lowest free address"
          explode: false
          in: query
          name: force
          schema:
            description: "for reservedips-: take the address from a node; the node gets the lowest free address"
            type: boolean
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/SwitchSpec"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Add switches
      tags:
        - switches
  /v1/switches/{name}/ports:
    get:
      description: "Role: reader"
      operationId: get-switches-name-ports
      parameters:
        - description: name of the switch
          in: path
          name: name
          required: true
          schema:
            description: name of the switch
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/NodePort"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Compare the ports of the nodes at a switch with the table of the switch
      tags:
        - switches
  /v1/syncs:
    post:
      description: "Role: admin"
      operationId: post-syncs
      requestBody:
        content:
          application/json:
            schema:
              items:
                $ref: "#/components/schemas/Receipt"
              type:
                - array
                - "null"
        required: true
      responses:
        "204":
          description: No Content
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Record which files and accounts a sync has given to nodes
      tags:
        - syncs
  /v1/turns:
    post:
      description: "Role: operator"
      operationId: post-turns
      requestBody:
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/TurnRequest"
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Turns"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Record the results of a rollout, and ask which nodes may restart
      tags:
        - turns
  /v1/turns/{name}:
    get:
      description: "Role: operator"
      operationId: get-turns-name
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  type: string
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: List the selected nodes on which a rollout works
      tags:
        - turns
  /v1/uploads/{name}:
    put:
      description: "Role: admin"
      operationId: put-uploads-name
      parameters:
        - description: SHA-256 of the file
          in: path
          name: name
          required: true
          schema:
            type: string
      requestBody:
        content:
          application/octet-stream: {}
      responses:
        "204":
          description: entries can name the file as NAME@sha256:HASH
      summary: Upload a file for netboot entries
      tags:
        - uploads
  /v1/versions/{name}:
    delete:
      description: "Role: admin"
      operationId: delete-versions-name
      parameters:
        - description: change nothing, and return the expected changes
          in: query
          name: dry_run
          schema:
            type: boolean
        - in: path
          name: name
          required: true
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Written"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Delete a version of an osimage, unless nodes boot or run the version
      tags:
        - versions
  /v1/versions/{name}/boot/{file}:
    get:
      description: "Role: admin"
      operationId: get-versions-name-boot-file
      parameters:
        - in: path
          name: name
          required: true
          schema:
            type: string
        - in: path
          name: file
          required: true
          schema:
            enum:
              - kernel
              - initrd
            type: string
        - description: network card for the small initrd, as in the iPXE setting busid; by default the complete initrd
          explode: false
          in: query
          name: card
          schema:
            description: network card for the small initrd, as in the iPXE setting busid; by default the complete initrd
            type: string
      responses:
        "200":
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Download the kernel or the initrd of a version
      tags:
        - versions
  /v1/web-links:
    post:
      description: "Role: reader"
      operationId: post-web-links
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/WebLink"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Create a link to the web page
      tags:
        - web-links
  /v1/why:
    get:
      description: "Role: reader"
      operationId: get-why
      parameters:
        - description: "selection of nodes: a hostlist, @tag or %group; the whole cluster by default"
          explode: false
          in: query
          name: names
          schema:
            description: "selection of nodes: a hostlist, @tag or %group; the whole cluster by default"
            type: string
        - description: also return hints about the selected nodes that are not problems
          explode: false
          in: query
          name: notes
          schema:
            description: also return hints about the selected nodes that are not problems
            type: boolean
      responses:
        "200":
          content:
            application/json:
              schema:
                items:
                  $ref: "#/components/schemas/Finding"
                type:
                  - array
                  - "null"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Explain the problems of nodes, unknown machines and heads
      tags:
        - why
  /v1/zones:
    get:
      description: "Role: admin"
      operationId: get-zones
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Exported"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Export the DNS zones as files for BIND
      tags:
        - zones
    post:
      description: "Role: admin"
      operationId: post-zones
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Exported"
          description: OK
        default:
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Refusal"
          description: Error
      summary: Write the DNS zones as files for BIND on this head
      tags:
        - zones
security:
  - credential: []
