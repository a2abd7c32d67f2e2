# Alert rules for Prometheus. docs/monitoring.md says how to load them, and
# docs/operations.md what to do about each.
#
# Restart only what has ended. A node without a disk that still runs may be the last to hold
# some keys, and a restart would lose them.
groups:
  - name: paxoskv
    rules:
      - alert: PaxosKVNoNode
        expr: absent(paxoskv_has_quorum)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "no node of PaxosKV reports"
          description: "The page Targets of Prometheus says why. Where it says connection refused, the node has ended: start it again, with the same name and host. Where there is no answer, repair the network, and restart nothing. For 401 give Prometheus the token."

      - alert: PaxosKVNoQuorum
        expr: paxoskv_has_quorum == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} sees no quorum: puts on it wait or fail"
          description: "GET /readyz?verbose there says who is missing, and why. Start what has ended, repair the network to what does not answer, and restart nothing that runs. Where all nodes say so, the whole cluster decides nothing: operations.md, No quorum."

      - alert: PaxosKVKeysLost
        expr: paxoskv_has_lost_keys == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "keys were lost, as {{ $labels.instance }} knows"
          description: "More members lost their memory than the cluster tolerates, and it began anew with what the others held. ./node doctor says what was lost: put again what is missing."

      - alert: PaxosKVTwoClusters
        expr: paxoskv_foreign_clusters > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has met another cluster"
          description: "Two clusters formed apart, and each decides for itself. They never merge: operations.md, Two clusters that formed apart."

      - alert: PaxosKVNoCluster
        expr: paxoskv_founding_withheld == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} founds no cluster beside a node that refuses it, or that it refuses"
          description: "GET /readyz?verbose there names that node. Give both the same cookie, certificates and --allow."

      - alert: PaxosKVTwins
        expr: paxoskv_twin_names > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "two running nodes have one name, as {{ $labels.instance }} sees it"
          description: "The others let in only one of them. ./node doctor says where they are, and which of them to keep."

      - alert: PaxosKVDiskStalled
        expr: paxoskv_disk_stalled == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "the disk of {{ $labels.instance }} does not respond, so the node cannot vote"
          description: "The other members still count it as connected. Restart none of them. Check the device and the kernel log: storage.md, When the disk hangs."

      - alert: PaxosKVCertificateEnded
        expr: paxoskv_certificate_expiry_timestamp_seconds <= time()
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the certificate {{ $labels.certificate }} of {{ $labels.instance }} has ended"
          description: "Connections that are lost do not come back. Renew it: operations.md, Renew certificates. Restart no node before: nobody would let it in again."

      - alert: PaxosKVCertificateEnds
        expr: 0 < paxoskv_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the certificate {{ $labels.certificate }} of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          description: "Renew it before, without a restart: operations.md, Renew certificates."

      - alert: PaxosKVMemberAway
        expr: sum without (cause) (paxoskv_members_away) > 0 and paxoskv_has_quorum == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not connected to {{ $value }} of the other members"
          description: "./node doctor says which are away, and why. Start again what has ended, or a new node, which takes the seat. If the network is cut, repair it, and restart nothing."

      - alert: PaxosKVNoFailureToSpare
        expr: paxoskv_members_connected <= floor(paxoskv_cluster_size / 2) + 1 and paxoskv_has_quorum == 1 and paxoskv_cluster_size > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} loses the quorum with the next member that fails"
          description: "Only {{ $value }} members are connected. Restart none of them. Start again those that have ended, or a new node, which takes the seat of one that is gone."

      - alert: PaxosKVSeatFree
        expr: paxoskv_seats_taken < paxoskv_cluster_size and paxoskv_has_quorum == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "a seat of the cluster is free, as {{ $labels.instance }} sees it"
          description: "Start one more node: a free seat is taken by whoever comes."

      - alert: PaxosKVNotVoting
        expr: paxoskv_has_seat == 1 and paxoskv_is_voting == 0 unless paxoskv_disk_stalled == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a seat and does not vote yet"
          description: "It has to merge the records of a quorum first. Restart no other member before it votes. If paxoskv_merge_remaining_slots does not fall, look at its connections."

      - alert: PaxosKVBucketDown
        expr: paxoskv_buckets_down > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "a bucket on {{ $labels.instance }} does not run"
          description: "Requests for it get no answer there. Its log says why. ./node doctor says whether the node may be restarted."

      - alert: PaxosKVClockWrong
        expr: abs(paxoskv_member_clock_offset_seconds) >= 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the clocks of {{ $labels.member }} and {{ $labels.instance }} differ by {{ $value | humanizeDuration }}"
          description: "Set them, best by NTP. Where those of most members are wrong, keys with a deadline go too early or too late."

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
          description: "What comes on top waits, is dropped and asked for again, or gets busy: limits.md."

      # 0.03 a second are ten in five minutes: a few failures on an idle cluster wake nobody.
      - alert: PaxosKVRequestsFail
        expr: >-
          sum without (reason) (rate(paxoskv_request_failures_total[5m]))
          > 0.03 + 0.01 * sum without (operation) (rate(paxoskv_requests_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "more than 1 % of the requests on {{ $labels.instance }} fail"
          description: "paxoskv_request_failures_total has them by reason."

      - alert: PaxosKVSlowPuts
        expr: histogram_quantile(0.99, rate(paxoskv_put_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1 of 100 puts on {{ $labels.instance }} takes {{ $value | humanizeDuration }} or longer"
          description: "See whether many write the same keys (paxoskv_ballot_conflicts_total), the disk is slow (paxoskv_disk_sync_duration_seconds), a member is far away (paxoskv_member_round_trip_seconds), or the machine has too little time for the node."

      - alert: PaxosKVReleasesDiffer
        expr: rate(paxoskv_frames_refused_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read what another node sends"
          description: "They are of releases that do not understand each other. Bring the fewer of them to the release of the others, one after the other, each when ./node doctor says that the last votes."
