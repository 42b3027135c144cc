# Alert rules of Luna for Prometheus. docs/monitoring.md describes the installation, and links to the metrics.
#
# The annotation "command" is the luna command to type on a head. `without (instance)` combines the metrics of all heads, and keeps
# the labels that distinguish clusters.
groups:
  - name: luna
    rules:
      - alert: LunaNodesFailed
        expr: max without (instance) (luna_cluster_nodes{state=~"failed|looping|stalled"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes in the state {{ $labels.state }}: {{ $value }}."
          command: luna why

      - alert: LunaNodesNotStarted
        expr: count without (node) (max without (instance) (luna_cluster_node_problem{stage="power.on"})) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes without a boot after the command to start: {{ $value }}."
          command: luna why

      - alert: LunaNodesWithoutSSH
        expr: count without (node) (max without (instance) (luna_cluster_node_problem{state="no-ssh"})) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nodes that have lost their SSH server in a boot: {{ $value }}."
          command: luna why

      # If no head answers Prometheus, the alert has no label "head".
      - alert: LunaHeadDown
        expr: max without (instance) (luna_peer_up) == 0 or sum without (instance) (up{job=~"luna.*"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ if $labels.head }}The other heads cannot reach head {{ $labels.head }}.{{ else }}No head answers Prometheus.{{ end }}"
          command: luna head list

      # With one or two heads, the margin is always 0. A head that is cut off has a negative margin: the best view counts.
      - alert: LunaQuorumAtRisk
        expr: >-
          max without (instance) (luna_raft_quorum_margin) < 0 or
          (max without (instance) (luna_raft_quorum_margin) == 0 and max without (instance) (luna_raft_voters) > 2)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ if lt $value 0.0 }}The cluster has no quorum, and refuses changes.{{ else }}The failure of one more head stops all changes.{{ end }}"
          command: luna status

      - alert: LunaStateDiverged
        expr: luna_state_diverged * on (job, instance) group_left (head) luna_info == 1
        labels: {severity: critical}
        annotations:
          summary: "The inventory of head {{ $labels.head }} differs from that of the other heads. The wrong head must leave the cluster and join again."
          command: luna status

      - alert: LunaDiskAlmostFull
        expr: luna_disk_used_ratio * on (job, instance) group_left (head) luna_info > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.path }} on head {{ $labels.head }} is {{ $value | humanizePercentage }} full."
          command: luna head show {{ $labels.head }}

      # There is nothing to copy before the first pack.
      - alert: LunaImageNotReplicated
        expr: >-
          max without (instance) (luna_cluster_osimage_copies) < max without (instance) (luna_cluster_osimage_required_copies)
          unless max without (instance) (luna_cluster_osimage_versions) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Live heads with the newest version of osimage {{ $labels.osimage }}: {{ $value }}. More copies are required."
          command: luna osimage versions {{ $labels.osimage }}
