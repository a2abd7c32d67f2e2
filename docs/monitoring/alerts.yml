# Alert rules for Prometheus. docs/operating/monitoring.md explains how to load them, and
# docs/operating/troubleshooting.md has the procedures that they name.
#
# Restart only nodes that have stopped. A running in-memory node may have the last copy of
# some keys, and a restart would lose them.
groups:
  - name: paxoskv
    rules:
      # The labels job, namespace and cluster tell clusters apart. A cluster is expected to report
      # if it has done so within a day, or has targets in a job whose name starts with paxoskv.
      - alert: PaxosKVNoNode
        expr: >-
          (
            group by (job, namespace, cluster) (last_over_time(paxoskv_has_quorum[1d]) or up{job=~"paxoskv.*"})
            or on () absent(paxoskv_has_quorum)
          )
          unless on (job, namespace, cluster) paxoskv_has_quorum
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "no PaxosKV node is reporting metrics{{ range $name, $value := $labels }}, {{ $name }} {{ $value }}{{ end }}"
          description: "Check the Targets page of Prometheus. On connection refused, the node has stopped: start it again with the same name and host. On a timeout, repair the network and restart nothing. On 401, give Prometheus the token."

      - alert: PaxosKVNoQuorum
        expr: paxoskv_has_quorum == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum: its puts wait or fail"
          description: "GET /readyz?verbose on that node lists the missing members and the causes. Start stopped nodes, repair the network to unreachable ones, and restart no running node. If this fires on all nodes, the cluster is unavailable: docs/operating/no-quorum.md."

      - alert: PaxosKVKeysLost
        expr: paxoskv_has_lost_keys == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports that keys were lost"
          description: "More members restarted without their state than the in-memory cluster tolerates, and it was re-bootstrapped from the survivors. Run paxoskv doctor for details, and put the missing keys again."

      - alert: PaxosKVTwoClusters
        expr: paxoskv_foreign_clusters > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has detected another cluster"
          description: "Two independent clusters were bootstrapped. They never combine: docs/operating/split-cluster.md."

      - alert: PaxosKVNoCluster
        expr: paxoskv_founding_withheld == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot bootstrap a cluster"
          description: "GET /readyz?verbose on that node names the peers, the cause and the remedy: docs/operating/split-cluster.md."

      - alert: PaxosKVTwins
        expr: paxoskv_twin_names > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} sees two running nodes with the same name"
          description: "Peers accept only one of them. Run paxoskv doctor for their addresses and for which one to keep."

      - alert: PaxosKVDiskStalled
        expr: paxoskv_disk_stalled == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "the disk of {{ $labels.instance }} does not respond, so the node cannot vote"
          description: "The other members still count it as connected. Restart none of them. Check its free space, the device and the kernel log: docs/operating/disk-failure.md#hung-disk."

      - alert: PaxosKVValuesLost
        expr: paxoskv_lost_values > 0 and paxoskv_has_seat == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "no reachable node has an intact copy of {{ $value }} values that are damaged on {{ $labels.instance }}"
          description: "Requests for these keys fail, and paxoskv doctor names them. Start all nodes that are down. Otherwise restore, set or delete the keys: docs/operating/disk-failure.md#lost-values."

      - alert: PaxosKVDirectoryDamaged
        expr: paxoskv_directory_damaged == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "the data directory of {{ $labels.instance }} is damaged, and the node has not rejoined"
          description: "It waits for enough intact members. Delete no directory, and run paxoskv doctor for the next step: docs/operating/disk-failure.md#too-few-intact-members."

      - alert: PaxosKVFull
        expr: paxoskv_refuses_writes == 1 or increase(paxoskv_refused_writes_total[5m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the cluster is full: {{ $labels.instance }} refuses writes that grow the data"
          description: "Reads and deletes continue. paxoskv doctor names the limit, and paxoskv usage the largest data. Delete keys or add capacity: docs/operating/full-cluster.md."

      - alert: PaxosKVMemberFull
        expr: paxoskv_is_full == 1 and paxoskv_has_seat == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "the member {{ $labels.instance }} has no room for more data"
          description: "Writes that grow the data need a quorum of the other members. paxoskv doctor names the limit. Raise it, or delete keys: docs/operating/full-cluster.md."

      - alert: PaxosKVSpareTooSmall
        expr: paxoskv_is_full == 1 and paxoskv_has_seat == 0 unless ignoring (role) paxoskv_role{role="seatless"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the spare {{ $labels.instance }} has no room for the data, so it cannot replace a member"
          description: "paxoskv doctor names the limit. Raise it, or start the node with --no-seat."

      - alert: PaxosKVNearlyFull
        expr: >-
          paxoskv_capacity_used_bytes / paxoskv_capacity_limit_bytes >= 0.8
          unless ignoring (resource, role) paxoskv_role{role="seatless"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit {{ $labels.resource }}"
          description: "At the limit, writes that grow the data are refused. paxoskv usage shows the largest data. Delete keys or add capacity: docs/operating/full-cluster.md."

      - alert: PaxosKVCertificateEnded
        expr: paxoskv_certificate_expiry_timestamp_seconds <= time()
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the certificate {{ $labels.certificate }} of {{ $labels.instance }} has expired"
          description: "Lost connections cannot be reopened. Renew it: docs/operating/tls.md#certificate-rotation. Restart no node until then, because it could not reconnect. A certificate whose name begins with HTTPS affects only HTTP clients."

      - alert: PaxosKVCertificateEnds
        expr: 0 < paxoskv_certificate_expiry_timestamp_seconds - time() < 14 * 86400 unless paxoskv_certificate_warning_timestamp_seconds > time()
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the certificate {{ $labels.certificate }} of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Renew it before then; no restart is needed: docs/operating/tls.md#certificate-rotation."

      - alert: PaxosKVFileRejected
        expr: paxoskv_file_rejected == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has rejected its {{ $labels.file }} file, or a line of it"
          description: "Tokens and nodes without a valid line have no access, and a rejected certificate is not in use. Run paxoskv doctor for the cause, and correct the file. Do not restart the node until then: docs/operating/security.md#rejected-file."

      - alert: PaxosKVMemberAway
        expr: sum without (cause) (paxoskv_members_away) > 0 and paxoskv_has_quorum == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not connected to {{ $value }} of the other members"
          description: "Run paxoskv doctor for the members and the causes. Start each stopped node again, or start a new node to replace it. If the network is partitioned, repair it and restart nothing."

      - alert: PaxosKVNoFailureToSpare
        expr: paxoskv_members_connected <= floor(paxoskv_cluster_size / 2) + 1 and paxoskv_has_quorum == 1 and paxoskv_cluster_size > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will lose its quorum if one more member fails"
          description: "Only {{ $value }} members are connected. Restart none of them. Start each stopped node again, or start a new node to replace it."

      - alert: PaxosKVSeatFree
        expr: paxoskv_seats_taken < paxoskv_cluster_size and paxoskv_has_quorum == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a vacant seat"
          description: "Start one more node: any new node fills a vacant seat, unless it has --no-seat."

      - alert: PaxosKVNotVoting
        expr: paxoskv_has_seat == 1 and paxoskv_is_voting == 0 unless paxoskv_disk_stalled == 1 unless paxoskv_directory_damaged == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is a member but does not vote yet"
          description: "It must first merge the state of a quorum. Restart no other member until it votes. If paxoskv_merge_remaining_slots does not fall, check its connections."

      - alert: PaxosKVBehind
        expr: paxoskv_slots_behind > 0 and paxoskv_has_quorum == 1 unless paxoskv_has_seat > paxoskv_is_voting
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is behind, so some keys may lack a copy"
          description: "It catches up automatically. Restart no other member until it has. If paxoskv_copied_bytes_total does not rise, check its connections and its disk."

      - alert: PaxosKVDiskFailing
        expr: paxoskv_damage_incidents >= 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damage on its disk on {{ $value }} occasions within 30 days"
          description: "The node repairs the damage, but more is likely. Replace the disk: docs/operating/disk-failure.md#damage."

      - alert: PaxosKVScrubOverdue
        expr: paxoskv_scrub_overdue == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not verified its data within the scrub interval"
          description: "Damage may go unnoticed. Run paxoskv scrub. If that makes no progress, check the device and the kernel log."

      - alert: PaxosKVBucketDown
        expr: paxoskv_buckets_down > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "a bucket on {{ $labels.instance }} is not running"
          description: "Requests for the bucket on that node get no reply. Check the log for the cause, and run paxoskv doctor before restarting the node."

      - alert: PaxosKVClockWrong
        expr: abs(paxoskv_member_clock_offset_seconds) >= 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the clocks of {{ $labels.member }} and {{ $labels.instance }} differ by {{ $value | humanizeDuration }}"
          description: "Synchronize them, preferably with NTP. If most members' clocks are wrong, deadlines expire early or late."

      - alert: PaxosKVLogBlocked
        expr: rate(paxoskv_log_lines_dropped_total[10m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops log lines"
          description: "The node keeps working. Check the program that reads its log, and the disk that stores it."

      - alert: PaxosKVNearLimit
        expr: paxoskv_usage_ratio > 0.75
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of a limit: {{ $labels.limit }}"
          description: "At the limit, further work waits, is dropped and retried, or fails with busy: docs/operating/overload.md."

      # 0.03 per second is about ten in five minutes, so a few failures on an idle cluster do not
      # fire.
      - alert: PaxosKVRequestsFail
        expr: >-
          sum without (reason) (rate(paxoskv_request_failures_total[5m]))
          > 0.03 + 0.01 * sum without (operation) (rate(paxoskv_requests_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "more than 1 % of the requests on {{ $labels.instance }} fail"
          description: "paxoskv_request_failures_total breaks the failures down by reason."

      - alert: PaxosKVHTTPBudgetFull
        expr: >-
          topk without (token) (1, paxoskv_http_budget_usage_ratio)
          and ignoring (token) sum without (token) (paxoskv_http_budget_usage_ratio) > 0.9
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "the HTTP budget for {{ $labels.budget }} on {{ $labels.instance }} is nearly exhausted; the token {{ $labels.token }} has {{ $value | humanizePercentage }}"
          description: "Tokens under their shares are still served. Reduce that token's use, or spread it over more nodes: docs/reference/http-budgets.md#budgets."

      # Claims on memory are often too short for a scrape to find the budget full.
      - alert: PaxosKVHTTPBudgetRefuses
        expr: rate(paxoskv_http_budget_refusals_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the HTTP budget for {{ $labels.budget }} on {{ $labels.instance }} keeps refusing the token {{ $labels.token }}"
          description: "The token needs more than its share of an exhausted budget. paxoskv doctor names the largest user: docs/reference/http-budgets.md#budgets."

      - alert: PaxosKVHTTPRequestsFail
        expr: >-
          sum without (route, code) (rate(paxoskv_http_requests_total{code=~"5..", route!="GET /readyz"}[5m]))
          > 0.03 + 0.01 * sum without (route, code) (rate(paxoskv_http_requests_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "more than 1 % of the HTTP requests of the token {{ $labels.token }} on {{ $labels.instance }} fail"
          description: "paxoskv_http_requests_total breaks them down by route and status code. Run paxoskv doctor for a missing quorum or an exhausted budget."

      # The failures of one lost host leave the window before the alert fires.
      - alert: PaxosKVEntitiesFail
        expr: rate(paxoskv_entity_start_failures_total[5m]) + rate(paxoskv_entity_save_failures_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "entities of the kind {{ $labels.kind }} keep failing to start or to save on {{ $labels.instance }}"
          description: "The node's log has the id and the cause. Look for an Init that fails, or a state above the limit for values."

      # The ratio is by method, so that frequent reads do not hide a failing write. Alarms have
      # their own alert.
      - alert: PaxosKVEntityHandlersFail
        expr: >-
          sum without (result) (rate(paxoskv_entity_requests_total{result="failed", method!="alarm"}[5m]))
          / sum without (result) (rate(paxoskv_entity_requests_total[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests {{ $labels.method }} to the kind {{ $labels.kind }} fail on {{ $labels.instance }}"
          description: "The node's log has the ids and the causes. Return an entity.Error for an expected outcome, which does not count: docs/operating/entity-problems.md#failing-handlers."

      # With ignore, the application has declined an id.
      - alert: PaxosKVEntityDeliveriesFail
        expr: rate(paxoskv_entity_delivery_errors_total{reason!="ignore"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "callers of the kind {{ $labels.kind }} on {{ $labels.instance }} keep getting {{ $labels.reason }}"
          description: "Check that paxoskv entity KIND lists a serving host, and that no callback is stuck: docs/operating/entity-problems.md#delivery-errors."

      - alert: PaxosKVEntityStuck
        expr: paxoskv_entity_oldest_callback_seconds > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "a callback of the kind {{ $labels.kind }} has been running for {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          description: "The entity's requests wait for it. The status page and the node's log have its id and method: docs/operating/entity-problems.md#stuck-callbacks."

      # The sum is by cluster, because another node counts an entity when the hosts change.
      - alert: PaxosKVEntitiesStranded
        expr: sum by (job, namespace, cluster, kind) (paxoskv_entities_stranded) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "no host can run {{ $value }} entities of the kind {{ $labels.kind }} that are due"
          description: "Code with a higher version has saved their states, as before a rollback, or their host lacks the alarm handler. Deploy that code: docs/operating/entity-problems.md#stranded-entities."

      - alert: PaxosKVKindUnhosted
        expr: max by (job, namespace, cluster, kind) (paxoskv_entities_unhosted) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the kind {{ $labels.kind }} has {{ $value }} alarms or remembered entities, and no host"
          description: "Start a host of the kind, or delete its entities if it is retired: docs/operating/entity-problems.md#stranded-entities."

      - alert: PaxosKVAlarmsFail
        expr: rate(paxoskv_entity_alarm_failures_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "alarms of the kind {{ $labels.kind }} keep failing on {{ $labels.instance }}"
          description: "The node's log has the id and the cause. paxoskv entity KIND --list prints the failures of each alarm."

      - alert: PaxosKVAlarmsLate
        expr: rate(paxoskv_entity_late_alarms_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "alarms of the kind {{ $labels.kind }} keep firing more than 1 s late on {{ $labels.instance }}"
          description: "Look for slow handlers, many alarms with the same time, and hosts that keep restarting."

      # Each member counts all messages. One without a quorum does not learn that they have ended.
      - alert: PaxosKVMessagesFail
        expr: |
          max by (job, namespace, cluster, kind) (
            paxoskv_entity_oldest_failing_message_seconds unless on (job, instance) paxoskv_has_quorum == 0
          ) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a message to the kind {{ $labels.kind }} keeps failing, and has been due for {{ $value | humanizeDuration }}"
          description: "paxoskv entity KIND --messages prints its error. Repair the handler, or drop the message: docs/operating/entity-problems.md#failing-messages."

      - alert: PaxosKVMessagesLate
        expr: |
          max by (job, namespace, cluster, kind) (
            paxoskv_entity_oldest_due_message_seconds unless on (job, instance) paxoskv_has_quorum == 0
          ) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a message to the kind {{ $labels.kind }} has been due for {{ $value | humanizeDuration }}"
          description: "The kind has no repeatable host, its hosts do not keep up, or the message follows one that fails: docs/operating/entity-problems.md#late-messages."

      - alert: PaxosKVEntitiesOverloaded
        expr: rate(paxoskv_entity_refusals_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "entities of the kind {{ $labels.kind }} keep refusing requests on {{ $labels.instance }}"
          description: "An entity handles one request at a time. Shorten its handlers, or spread the requests over more ids."

      - alert: PaxosKVSlowPuts
        expr: histogram_quantile(0.99, rate(paxoskv_put_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "p99 put latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Check for contended keys (paxoskv_ballot_conflicts_total), a slow disk (paxoskv_disk_sync_duration_seconds), network latency (paxoskv_member_round_trip_seconds) and CPU starvation."

      - alert: PaxosKVReleasesDiffer
        expr: rate(paxoskv_frames_refused_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot decode frames from a peer"
          description: "The nodes run incompatible versions. Move the minority to the majority's version one node at a time, and wait until paxoskv doctor shows each one voting."
