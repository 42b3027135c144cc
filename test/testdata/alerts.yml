# Tests of the alert rules: promtool test rules alerts.yml. Head h3 of three heads fails after three minutes.
rule_files: [../../packaging/prometheus/rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="luna", instance="a"}'
        values: '1x60'
      - series: 'luna_info{job="luna", instance="a", head="h1", version="2"}'
        values: '1x60'
      - series: 'luna_info{job="luna", instance="b", head="h2", version="2"}'
        values: '1x60'
      - series: 'luna_peer_up{job="luna", instance="a", head="h2"}'
        values: '1x60'
      - series: 'luna_peer_up{job="luna", instance="a", head="h3"}'
        values: '1x2 0x60'
      - series: 'luna_peer_up{job="luna", instance="b", head="h3"}'
        values: '1x2 0x60'
      # h3 has lost the network, and reaches no head.
      - series: 'luna_peer_up{job="luna", instance="c", head="h2"}'
        values: '1x2 0x60'
      - series: 'luna_raft_voters{job="luna", instance="a"}'
        values: '3x60'
      - series: 'luna_raft_quorum_margin{job="luna", instance="a"}'
        values: '1x2 0x60'
      - series: 'luna_cluster_nodes{job="luna", instance="a", state="failed"}'
        values: '0x2 7x60'
      - series: 'luna_cluster_nodes{job="luna", instance="b", state="failed"}'
        values: '0x2 7x60'
      - series: 'luna_cluster_nodes{job="luna", instance="a", state="booting"}'
        values: '7x60'
      - series: 'luna_disk_used_ratio{job="luna", instance="a", path="/var/lib/luna"}'
        values: '0.5x60'
      - series: 'luna_disk_used_ratio{job="luna", instance="b", path="/var/lib/luna"}'
        values: '0.89x2 0.95x60'
      - series: 'luna_cluster_osimage_copies{job="luna", instance="a", osimage="compute"}'
        values: '3x2 1x60'
      - series: 'luna_cluster_osimage_required_copies{job="luna", instance="a", osimage="compute"}'
        values: '2x60'
      - series: 'luna_cluster_nodes{job="luna", instance="a", state="off"}'
        values: '7x60'
      - series: 'luna_cluster_node_problem{job="luna", instance="a", node="n1", state="down", stage="power.on"}'
        values: '1x60'
      - series: 'luna_cluster_node_problem{job="luna", instance="b", node="n1", state="down", stage="power.on"}'
        values: '1x60'
      - series: 'luna_cluster_node_problem{job="luna", instance="a", node="n2", state="down"}'
        values: '1x60'
      - series: 'luna_cluster_node_problem{job="luna", instance="a", node="n3", state="no-ssh"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 6m
        alertname: LunaNodesWithoutSSH
        exp_alerts:
          - exp_labels: {job: luna, severity: warning, state: no-ssh}
            exp_annotations: {summary: "Nodes that have lost their SSH server in a boot: 1.", command: luna why}
      - eval_time: 6m
        alertname: LunaNodesNotStarted
        exp_alerts:
          - exp_labels: {job: luna, severity: warning, state: down, stage: power.on}
            exp_annotations: {summary: "Nodes without a boot after the command to start: 1.", command: luna why}
      - {eval_time: 2m, alertname: LunaHeadDown}
      - {eval_time: 2m, alertname: LunaQuorumAtRisk}
      - {eval_time: 7m, alertname: LunaNodesFailed}
      - {eval_time: 12m, alertname: LunaDiskAlmostFull}
      - {eval_time: 30m, alertname: LunaImageNotReplicated}
      - eval_time: 5m
        alertname: LunaHeadDown
        exp_alerts:
          - exp_labels: {job: luna, severity: critical, head: h3}
            exp_annotations: {summary: "The other heads cannot reach head h3.", command: luna head list}
      - eval_time: 5m
        alertname: LunaQuorumAtRisk
        exp_alerts:
          - exp_labels: {job: luna, severity: critical}
            exp_annotations: {summary: The failure of one more head stops all changes., command: luna status}
      - eval_time: 10m
        alertname: LunaNodesFailed
        exp_alerts:
          - exp_labels: {job: luna, severity: warning, state: failed}
            exp_annotations: {summary: "Nodes in the state failed: 7.", command: luna why}
      - eval_time: 15m
        alertname: LunaDiskAlmostFull
        exp_alerts:
          - exp_labels: {job: luna, severity: warning, instance: b, head: h2, path: /var/lib/luna}
            exp_annotations: {summary: The disk of /var/lib/luna on head h2 is 95% full., command: luna head show h2}
      - eval_time: 40m
        alertname: LunaImageNotReplicated
        exp_alerts:
          - exp_labels: {job: luna, severity: warning, osimage: compute}
            exp_annotations: {summary: "Live heads with the newest version of osimage compute: 1. More copies are required.", command: luna osimage versions compute}

  # Clusters of one and two heads have no margin.
  - interval: 1m
    input_series:
      - series: 'luna_raft_voters{job="luna-a", instance="a"}'
        values: '2x9'
      - series: 'luna_raft_quorum_margin{job="luna-a", instance="a"}'
        values: '0x9'
      - series: 'luna_raft_voters{job="luna-b", instance="b"}'
        values: '2x9'
      - series: 'luna_raft_quorum_margin{job="luna-b", instance="b"}'
        values: '-1x9'
    alert_rule_test:
      - eval_time: 5m
        alertname: LunaQuorumAtRisk
        exp_alerts:
          - exp_labels: {job: luna-b, severity: critical}
            exp_annotations: {summary: "The cluster has no quorum, and refuses changes.", command: luna status}

  # h3 is cut off from the other heads, but Prometheus reaches it. One osimage was never packed, and one has lost all copies.
  - interval: 1m
    input_series:
      - {series: 'luna_raft_voters{job="luna", instance="a"}', values: '3x60'}
      - {series: 'luna_raft_voters{job="luna", instance="c"}', values: '3x60'}
      - {series: 'luna_raft_quorum_margin{job="luna", instance="a"}', values: '0x60'}
      - {series: 'luna_raft_quorum_margin{job="luna", instance="c"}', values: '-1x60'}
      - {series: 'luna_cluster_osimage_versions{job="luna", instance="a", osimage="new"}', values: '0x60'}
      - {series: 'luna_cluster_osimage_copies{job="luna", instance="a", osimage="new"}', values: '0x60'}
      - {series: 'luna_cluster_osimage_required_copies{job="luna", instance="a", osimage="new"}', values: '2x60'}
      - {series: 'luna_cluster_osimage_versions{job="luna", instance="a", osimage="lost"}', values: '1x60'}
      - {series: 'luna_cluster_osimage_copies{job="luna", instance="a", osimage="lost"}', values: '0x60'}
      - {series: 'luna_cluster_osimage_required_copies{job="luna", instance="a", osimage="lost"}', values: '2x60'}
    alert_rule_test:
      - eval_time: 5m
        alertname: LunaQuorumAtRisk
        exp_alerts:
          - exp_labels: {job: luna, severity: critical}
            exp_annotations: {summary: The failure of one more head stops all changes., command: luna status}
      - eval_time: 40m
        alertname: LunaImageNotReplicated
        exp_alerts:
          - exp_labels: {job: luna, severity: warning, osimage: lost}
            exp_annotations: {summary: "Live heads with the newest version of osimage lost: 0. More copies are required.", command: luna osimage versions lost}

  # All heads are off.
  - interval: 1m
    input_series:
      - series: 'up{job="luna", instance="a"}'
        values: '0x9'
      - series: 'up{job="luna", instance="b"}'
        values: '0x9'
    alert_rule_test:
      - eval_time: 5m
        alertname: LunaHeadDown
        exp_alerts:
          - exp_labels: {job: luna, severity: critical}
            exp_annotations: {summary: No head answers Prometheus., command: luna head list}

  # The state of h2 diverges after three minutes.
  - interval: 1m
    input_series:
      - series: 'luna_info{job="luna", instance="b", head="h2", version="2"}'
        values: '1x9'
      - series: 'luna_state_diverged{job="luna", instance="b"}'
        values: '0x2 1x9'
    alert_rule_test:
      - {eval_time: 2m, alertname: LunaStateDiverged}
      - eval_time: 3m
        alertname: LunaStateDiverged
        exp_alerts:
          - exp_labels: {job: luna, severity: critical, instance: b, head: h2}
            exp_annotations:
              summary: The inventory of head h2 differs from that of the other heads. The wrong head must leave the cluster and join again.
              command: luna status
