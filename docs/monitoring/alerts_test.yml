# Run with: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: one of several clusters stops reporting, and its targets disappear
    interval: 1m
    input_series:
      - {series: 'paxoskv_has_quorum{job="kv", namespace="prod", instance="a"}', values: 1x20}
      - {series: 'paxoskv_has_quorum{job="kv", namespace="prod", instance="b"}', values: 1x2 stale}
      - {series: 'paxoskv_has_quorum{job="kv", namespace="test", instance="c"}', values: 1x2 stale _x10 1x5}
      - {series: 'paxoskv_has_quorum{job="kv", namespace="test", instance="d"}', values: 1x2 stale}
      - {series: 'paxoskv_has_quorum{job="kv", namespace="prod", cluster="east", instance="e"}', values: 1x2 stale _x10 1x5}
      - {series: 'paxoskv_has_quorum{job="shop", instance="f"}', values: 1x2 stale _x10 1x5}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 2m, exp_samples: []}
      - expr: count by (alertname, job, namespace, cluster) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="PaxosKVNoNode", job="kv", namespace="test"}', value: 1}
          - {labels: '{alertname="PaxosKVNoNode", job="kv", namespace="prod", cluster="east"}', value: 1}
          - {labels: '{alertname="PaxosKVNoNode", job="shop"}', value: 1}
      - {expr: ALERTS, eval_time: 18m, exp_samples: []}

  - name: a cluster has never reported, beside a healthy one and an unrelated job
    interval: 1m
    input_series:
      - {series: 'up{job="paxoskv-prod", instance="a"}', values: 1x5}
      - {series: 'paxoskv_has_quorum{job="paxoskv-prod", instance="a"}', values: 1x5}
      - {series: 'up{job="paxoskv-test", instance="b"}', values: 0x5}
      - {series: 'up{job="postgres", instance="c"}', values: 0x5}
    alert_rule_test:
      - alertname: PaxosKVNoNode
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: paxoskv-test, severity: critical}
            exp_annotations:
              summary: no PaxosKV node is reporting metrics, job paxoskv-test
              description: "Check the Targets page of Prometheus. On connection refused, the node has stopped: start it again with the same name and host. On a timeout, repair the network and restart nothing. On 401, give Prometheus the token."

  - name: no cluster is known
    interval: 1m
    input_series:
      - {series: 'up{job="postgres", instance="c"}', values: 1x5}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="PaxosKVNoNode"}', value: 1}]

  - name: alerts about a node name its cluster, although another cluster has the same instance label
    interval: 1m
    input_series:
      - {series: 'paxoskv_has_quorum{job="kv", namespace="prod", instance="kv-0"}', values: 1x10}
      - {series: 'paxoskv_cluster_size{job="kv", namespace="prod", instance="kv-0"}', values: 3x10}
      - {series: 'paxoskv_members_connected{job="kv", namespace="prod", instance="kv-0"}', values: 2x10}
      - {series: 'paxoskv_members_away{job="kv", namespace="prod", instance="kv-0", cause="absent"}', values: 1x10}
      - {series: 'paxoskv_has_quorum{job="kv", namespace="test", instance="kv-0"}', values: 0x10}
      - {series: 'paxoskv_cluster_size{job="kv", namespace="test", instance="kv-0"}', values: 3x10}
      - {series: 'paxoskv_members_connected{job="kv", namespace="test", instance="kv-0"}', values: 1x10}
      - {series: 'paxoskv_members_away{job="kv", namespace="test", instance="kv-0", cause="absent"}', values: 2x10}
    promql_expr_test:
      - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="PaxosKVMemberAway", namespace="prod"}', value: 1}
          - {labels: '{alertname="PaxosKVNoFailureToSpare", namespace="prod"}', value: 1}
          - {labels: '{alertname="PaxosKVNoQuorum", namespace="test"}', value: 1}

  - name: the saves of one kind fail once, and the starts of another keep failing
    interval: 1m
    input_series:
      - {series: 'paxoskv_entity_start_failures_total{instance="a", kind="once"}', values: 0x20}
      - {series: 'paxoskv_entity_save_failures_total{instance="a", kind="once"}', values: 0 50x19}
      - {series: 'paxoskv_entity_start_failures_total{instance="a", kind="always"}', values: 0+12x20}
      - {series: 'paxoskv_entity_save_failures_total{instance="a", kind="always"}', values: 0x20}
    promql_expr_test:
      - expr: count by (kind) (ALERTS{alertname="PaxosKVEntitiesFail", alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{kind="always"}', value: 1}

  - name: one failover raises no alert for alarms or refusals
    interval: 1m
    input_series:
      - {series: 'paxoskv_entity_alarm_failures_total{instance="a", kind="once"}', values: 0 50x19}
      - {series: 'paxoskv_entity_alarm_failures_total{instance="a", kind="always"}', values: 0+1x20}
      - {series: 'paxoskv_entity_late_alarms_total{instance="a", kind="once"}', values: 0 50x19}
      - {series: 'paxoskv_entity_late_alarms_total{instance="a", kind="always"}', values: 0+1x20}
      - {series: 'paxoskv_entity_refusals_total{instance="a", kind="once"}', values: 0 50x19}
      - {series: 'paxoskv_entity_refusals_total{instance="a", kind="always"}', values: 0+1x20}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="PaxosKVAlarmsFail", kind="always"}', value: 1}
          - {labels: '{alertname="PaxosKVAlarmsLate", kind="always"}', value: 1}
          - {labels: '{alertname="PaxosKVEntitiesOverloaded", kind="always"}', value: 1}

  - name: one method keeps failing, beside rare failures, rejections, a burst and alarms
    interval: 1m
    input_series:
      - {series: 'paxoskv_entity_requests_total{instance="a", kind="orders", method="pay", result="failed"}', values: 0+2x20}
      - {series: 'paxoskv_entity_requests_total{instance="a", kind="orders", method="pay", result="ok"}', values: 0+20x20}
      - {series: 'paxoskv_entity_requests_total{instance="a", kind="orders", method="get", result="failed"}', values: 0+2x20}
      - {series: 'paxoskv_entity_requests_total{instance="a", kind="orders", method="get", result="ok"}', values: 0+9000x20}
      - {series: 'paxoskv_entity_requests_total{instance="a", kind="orders", method="cancel", result="failed"}', values: 0x20}
      - {series: 'paxoskv_entity_requests_total{instance="a", kind="orders", method="cancel", result="rejected"}', values: 0+60x20}
      - {series: 'paxoskv_entity_requests_total{instance="a", kind="orders", method="ship", result="failed"}', values: 0 50x19}
      - {series: 'paxoskv_entity_requests_total{instance="a", kind="orders", method="alarm", result="failed"}', values: 0+2x20}
    promql_expr_test:
      - expr: count by (alertname, method) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, method) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{alertname="PaxosKVEntityHandlersFail", method="pay"}', value: 1}]

  - name: deliveries keep failing, beside one failover and declined ids
    interval: 1m
    input_series:
      - {series: 'paxoskv_entity_delivery_errors_total{instance="a", kind="orders", reason="unavailable"}', values: 0+2x20}
      - {series: 'paxoskv_entity_delivery_errors_total{instance="a", kind="orders", reason="indeterminate"}', values: 0 50x19}
      - {series: 'paxoskv_entity_delivery_errors_total{instance="a", kind="orders", reason="ignore"}', values: 0+60x20}
    promql_expr_test:
      - expr: count by (alertname, reason) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, reason) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{alertname="PaxosKVEntityDeliveriesFail", reason="unavailable"}', value: 1}]

  - name: one callback is stuck and then returns, and others are only slow
    interval: 1m
    input_series:
      - {series: 'paxoskv_entity_oldest_callback_seconds{instance="a", kind="stuck"}', values: 0+60x4 0x4}
      - {series: 'paxoskv_entity_oldest_callback_seconds{instance="a", kind="slow"}', values: 20 20 40 20x5}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{alertname="PaxosKVEntityStuck", kind="stuck"}', value: 1}]
      - expr: count by (alertname, kind) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 5m
        exp_samples: []

  - name: a kind without a host raises one alert for all members, and none during a restart
    interval: 1m
    input_series:
      - {series: 'paxoskv_entities_unhosted{instance="a", kind="orders"}', values: 27x6}
      - {series: 'paxoskv_entities_unhosted{instance="b", kind="orders"}', values: 27x6}
      - {series: 'paxoskv_entities_unhosted{instance="b", kind="carts"}', values: 3x2 stale}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{alertname="PaxosKVKindUnhosted", kind="orders"}', value: 1}]

  - name: messages fail or wait, but not timers, a brief backlog, or those of an isolated member
    interval: 1m
    input_series:
      - {series: 'paxoskv_has_quorum{instance="a"}', values: 1x12}
      - {series: 'paxoskv_has_quorum{instance="b"}', values: 1x12}
      - {series: 'paxoskv_has_quorum{instance="c"}', values: 0x12}
      - {series: 'paxoskv_entity_oldest_failing_message_seconds{instance="a", kind="failing"}', values: 0+60x8 stale}
      - {series: 'paxoskv_entity_oldest_failing_message_seconds{instance="b", kind="failing"}', values: 0+60x8 stale}
      - {series: 'paxoskv_entity_oldest_due_message_seconds{instance="a", kind="failing"}', values: 0x12}
      - {series: 'paxoskv_entity_oldest_due_message_seconds{instance="a", kind="unhosted"}', values: 0+60x8 0x3}
      - {series: 'paxoskv_entity_oldest_due_message_seconds{instance="a", kind="burst"}', values: 0x3 60+60x4 0x3}
      - {series: 'paxoskv_entity_pending_messages{instance="a", kind="timers"}', values: 1000000x12}
      - {series: 'paxoskv_entity_oldest_due_message_seconds{instance="a", kind="timers"}', values: 0x12}
      - {series: 'paxoskv_entity_oldest_due_message_seconds{instance="c", kind="handled"}', values: 0+60x12}
      - {series: 'paxoskv_entity_oldest_failing_message_seconds{instance="c", kind="handled"}', values: 0+60x12}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="PaxosKVMessagesFail", kind="failing"}', value: 1}
          - {labels: '{alertname="PaxosKVMessagesLate", kind="unhosted"}', value: 1}
      - expr: count by (alertname, kind) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 10m
        exp_samples: []

  - name: entities stay stranded while their hosts are replaced, and others only during a restart
    interval: 1m
    input_series:
      - {series: 'paxoskv_entities_stranded{instance="a", kind="orders"}', values: 27x2 stale}
      - {series: 'paxoskv_entities_stranded{instance="b", kind="orders"}', values: 0x2 27x5 0x3}
      - {series: 'paxoskv_entities_stranded{instance="b", kind="carts"}', values: 0x4 3x2 0x4}
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{alertname="PaxosKVEntitiesStranded", kind="orders"}', value: 1}]
      - expr: count by (alertname, kind) (ALERTS{kind!="", alertstate="firing"})
        eval_time: 10m
        exp_samples: []

  - name: a file is rejected, and then corrected
    interval: 1m
    input_series:
      - {series: 'paxoskv_file_rejected{instance="a", file="access"}', values: 0 1x3 0x3}
      - {series: 'paxoskv_file_rejected{instance="a", file="tls"}', values: 0x8}
    promql_expr_test:
      - expr: count by (file) (ALERTS{alertname="PaxosKVFileRejected", alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{file="access"}', value: 1}]
      - {expr: 'ALERTS{alertname="PaxosKVFileRejected"}', eval_time: 6m, exp_samples: []}

  - name: one token fills the watches and is refused, and another has one burst of failures
    interval: 1m
    input_series:
      - {series: 'paxoskv_http_budget_usage_ratio{instance="a", budget="watches", token="shop"}', values: 0.85x20}
      - {series: 'paxoskv_http_budget_usage_ratio{instance="a", budget="watches", token="billing"}', values: 0.15x20}
      - {series: 'paxoskv_http_budget_usage_ratio{instance="a", budget="waiters", token="billing"}', values: 0.8x20}
      - {series: 'paxoskv_http_budget_usage_ratio{instance="b", budget="watches", token="billing"}', values: 0.5x20}
      - {series: 'paxoskv_http_budget_refusals_total{instance="a", budget="watches", token="shop"}', values: 0+60x20}
      - {series: 'paxoskv_http_budget_refusals_total{instance="a", budget="entries", token="billing"}', values: 0 50x19}
      - {series: 'paxoskv_http_requests_total{instance="a", route="GET /v1/events", code="503", token="shop"}', values: 0+60x20}
      - {series: 'paxoskv_http_requests_total{instance="a", route="GET /v1/kv", code="503", token="billing"}', values: 0 50x19}
      - {series: 'paxoskv_http_requests_total{instance="a", route="GET /v1/kv", code="404", token="billing"}', values: 0+60x20}
    promql_expr_test:
      - expr: count by (alertname, instance, budget, token) (ALERTS{token!="", alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="PaxosKVHTTPBudgetFull", instance="a", budget="watches", token="shop"}', value: 1}
          - {labels: '{alertname="PaxosKVHTTPBudgetRefuses", instance="a", budget="watches", token="shop"}', value: 1}
          - {labels: '{alertname="PaxosKVHTTPRequestsFail", instance="a", token="shop"}', value: 1}

  - name: a certificate of one hour, and one on a node that reports no warning time
    interval: 1m
    input_series:
      - {series: 'paxoskv_certificate_expiry_timestamp_seconds{instance="a", certificate="c"}', values: 3600x60}
      - {series: 'paxoskv_certificate_warning_timestamp_seconds{instance="a", certificate="c"}', values: 2700x60}
      - {series: 'paxoskv_certificate_expiry_timestamp_seconds{instance="b", certificate="c"}', values: 864000x60}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="PaxosKVCertificateEnds"})
        eval_time: 44m
        exp_samples: [{labels: '{instance="b"}', value: 1}]
      - expr: count by (instance) (ALERTS{alertname="PaxosKVCertificateEnds", alertstate="firing"})
        eval_time: 51m
        exp_samples: [{labels: '{instance="a"}', value: 1}, {labels: '{instance="b"}', value: 1}]

  - name: one member stays behind, one catches up, and one does not vote yet
    interval: 1m
    input_series:
      - {series: 'paxoskv_slots_behind{instance="a"}', values: 9x20}
      - {series: 'paxoskv_has_quorum{instance="a"}', values: 1x20}
      - {series: 'paxoskv_has_seat{instance="a"}', values: 1x20}
      - {series: 'paxoskv_is_voting{instance="a"}', values: 1x20}
      - {series: 'paxoskv_slots_behind{instance="b"}', values: 9x10 0x10}
      - {series: 'paxoskv_has_quorum{instance="b"}', values: 1x20}
      - {series: 'paxoskv_has_seat{instance="b"}', values: 1x20}
      - {series: 'paxoskv_is_voting{instance="b"}', values: 1x20}
      - {series: 'paxoskv_slots_behind{instance="c"}', values: 9x20}
      - {series: 'paxoskv_has_quorum{instance="c"}', values: 1x20}
      - {series: 'paxoskv_has_seat{instance="c"}', values: 1x20}
      - {series: 'paxoskv_is_voting{instance="c"}', values: 0x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="PaxosKVBehind", instance="a"}', value: 1}
          - {labels: '{alertname="PaxosKVNotVoting", instance="c"}', value: 1}

  - name: a full member, a small spare, a seatless node, and a node near its quota
    interval: 1m
    input_series:
      - {series: 'paxoskv_has_quorum{instance="a"}', values: 1x10}
      - {series: 'paxoskv_refuses_writes{instance="a"}', values: 1x10}
      - {series: 'paxoskv_is_full{instance="a"}', values: 1x10}
      - {series: 'paxoskv_has_seat{instance="a"}', values: 1x10}
      - {series: 'paxoskv_is_full{instance="b"}', values: 1x10}
      - {series: 'paxoskv_has_seat{instance="b"}', values: 0x10}
      - {series: 'paxoskv_is_full{instance="c"}', values: 1x10}
      - {series: 'paxoskv_has_seat{instance="c"}', values: 0x10}
      - {series: 'paxoskv_role{instance="c", role="seatless"}', values: 1x10}
      - {series: 'paxoskv_capacity_used_bytes{instance="d", resource="stored"}', values: 80x10}
      - {series: 'paxoskv_capacity_limit_bytes{instance="d", resource="stored"}', values: 100x10}
      - {series: 'paxoskv_capacity_used_bytes{instance="d", resource="disk"}', values: 79x10}
      - {series: 'paxoskv_capacity_limit_bytes{instance="d", resource="disk"}', values: 100x10}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PaxosKVFull", instance="a"}', value: 1}
          - {labels: '{alertname="PaxosKVMemberFull", instance="a"}', value: 1}
          - {labels: '{alertname="PaxosKVSpareTooSmall", instance="b"}', value: 1}
          - {labels: '{alertname="PaxosKVNearlyFull", instance="d"}', value: 1}

  - name: a failing disk, a repaired one, lost values, a damaged directory and an overdue scrub
    interval: 1m
    input_series:
      - {series: 'paxoskv_has_quorum{instance="a"}', values: 1x70}
      - {series: 'paxoskv_damage_incidents{instance="a"}', values: 3x70}
      - {series: 'paxoskv_damage_incidents{instance="b"}', values: 2x70}
      - {series: 'paxoskv_lost_values{instance="c"}', values: 1x70}
      - {series: 'paxoskv_has_seat{instance="c"}', values: 1x70}
      - {series: 'paxoskv_lost_values{instance="spare"}', values: 1x70}
      - {series: 'paxoskv_has_seat{instance="spare"}', values: 0x70}
      - {series: 'paxoskv_directory_damaged{instance="d"}', values: 1x70}
      - {series: 'paxoskv_has_seat{instance="d"}', values: 1x70}
      - {series: 'paxoskv_is_voting{instance="d"}', values: 0x70}
      - {series: 'paxoskv_scrub_overdue{instance="e"}', values: 1x70}
      - {series: 'paxoskv_scrub_overdue{instance="restarted"}', values: 0x39 1x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="PaxosKVDiskFailing", instance="a"}', value: 1}
          - {labels: '{alertname="PaxosKVValuesLost", instance="c"}', value: 1}
          - {labels: '{alertname="PaxosKVDirectoryDamaged", instance="d"}', value: 1}
          - {labels: '{alertname="PaxosKVScrubOverdue", instance="e"}', value: 1}
