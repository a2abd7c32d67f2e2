package metrics

import (
	"cmp"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/status/logqueue"
)

func (o output) report(r *status.Report) {
	o.gauge("has_quorum", "Whether this node has a quorum: 1 or 0. Without one, no value can be chosen.", boolValue(r.Quorum))
	o.gauge("has_seat", "Whether this node is a member: 1 or 0. A spare serves requests through the members.", boolValue(r.Member()))
	o.gauge("is_voting", "Whether the vote of this node counts: 1 or 0. A replacement first merges the state of the others, and no member votes while its disk does not respond.", boolValue(r.Voting && !r.DiskStalled))
	o.gauge("merge_remaining_slots", "Hash slots that this node still has to merge.", float64(r.ToMerge-r.Merged))
	o.gauge("slots_behind", "Hash slots that this member or standby has yet to compare with the members, or to copy.", float64(r.Behind))
	o.put(prometheus.CounterValue, "copied_entries_total", "Entries that this node has copied from members or confirmed with them: in a merge, to catch up, or as a standby.", "",
		values{"": float64(r.CopiedEntries)})
	o.put(prometheus.CounterValue, "copied_bytes_total", "Bytes of the entries that this node has copied from members or confirmed with them.", "",
		values{"": float64(r.CopiedBytes)})
	o.gauges("role", "Always 1; the label is the role that this node was started with: ordinary, standby or seatless.", "role",
		values{cmp.Or(r.Role, "ordinary"): 1})
	o.gauge("cluster_size", "Configured number of members.", float64(r.Size))
	o.gauge("seats_taken", "Members in the current configuration, connected or not.", float64(len(r.Seats)))
	o.gauge("members_connected", "Members connected to this node, including itself.", float64(len(r.Members())))
	o.gauge("peers_connected", "Connected peers that run the store.", float64(r.Others()))
	o.gauge("cluster_epoch", "Epoch of the cluster's configuration. It increases with each membership change.", float64(r.Epoch))
	o.gauge("founding_withheld", "Whether bootstrap is blocked although enough nodes are connected: 1 or 0.", boolValue(r.Withheld != ""))
	o.gauge("has_lost_keys", "Whether the cluster was re-bootstrapped after more failures than it tolerates: 1 or 0.", boolValue(r.Loss != ""))
	o.gauge("twin_names", "Node names that this node sees in use by more than one running node.", float64(len(r.Twins)))
	o.gauge("foreign_clusters", "Other clusters that this node has detected. Separate clusters never combine.", float64(len(r.Foreign)))
	o.gauge("buckets_down", "Buckets that were started on this node and are not running.", float64(len(r.Down)))
	o.gauge("disk_stalled", "Whether the disk of this node has not responded for 2 s: 1 or 0. The node cannot vote until it does.", boolValue(r.DiskStalled))
	o.gauge("keys", "Live keys that this node stores.", float64(r.Count("records")-r.Count("tombstones")))
	o.gauge("lock_waiters", "Clients that wait for a lock on this node.", float64(r.Count("waiters")))
	o.gauge("tombstones", "Tombstones that this node stores.", float64(r.Count("tombstones")))
	o.gauge("records", "Records that this node stores: live keys, tombstones, and promises without an entry.", float64(r.Count("records")+r.Count("promises")))
	o.gauge("ties", "Processes, nodes, keys and deadlines that keys on this node are tied to.", float64(r.Count("ties")))
	o.gauges("usage_ratio", "Usage of a limit, from 0 to 1: the fullest mailbox, the fullest outbox, in-flight requests or the disk queue.", "limit", maxUsage(r.Fills))
	expiries, warnings := certificateTimes(r.Certificates)
	o.gauges("certificate_expiry_timestamp_seconds", "Expiry time of a certificate that this node presents or trusts, in Unix seconds.", "certificate", expiries)
	o.gauges("certificate_warning_timestamp_seconds", "Time after which the renewal of a certificate is overdue, in Unix seconds.", "certificate", warnings)
	o.gauges("file_rejected", "Whether this node has rejected a file that it reloads, or a line of it: 1 or 0. The file is access, allow, https or tls.", "file", rejectedFiles(r.Files))
	o.gauges("http_sessions", "Live HTTP sessions that this node stores as a member, on whichever node they were opened.", "token", valuesOf(r.Sessions))
	o.gauges("entities_unhosted", "Alarms and remembered entities of a kind without any host. Each member counts all of them.", "kind", valuesOf(r.Unhosted))
	o.gauges("build_info", "Always 1; the label is the software version.", "version", values{r.Version: 1})
	o.gauge("value_cache_bytes", "Bytes of the long values that this persistent node has in memory.", float64(r.Count("cached bytes")))
	o.gauge("value_reads_late", "Reads of values from the disk that have been running for more than 250 ms.", float64(r.Count("late reads")))
	o.room(&r.Room)
	o.scrubs(&r.Scrubs)
	o.damage(&r.Damage)
	o.backlogs(r.Backlogs)

	causes, offsets, roundTrips := values{status.Absent: 0, status.Silent: 0, status.Refused: 0, "unknown": 0}, make(values), make(values)
	for _, s := range r.Seats {
		p, _ := r.Peer(s.Node)
		switch {
		case s.Node == r.Node:
			continue
		case !p.Connected || s.Vacated:
			causes[cmp.Or(p.Cause, "unknown")]++
			continue
		}
		if p.RoundTrip > 0 {
			roundTrips[s.Node] = seconds(p.RoundTrip)
		}
		if p.Doubt > 0 {
			offsets[s.Node] = seconds(p.Ahead)
		}
	}
	o.gauges("members_away", "Members that this node is not connected to, by cause: absent (not running), silent (no response), refused (handshake rejected) or unknown.", "cause", causes)
	o.gauges("member_clock_offset_seconds", "How far the clock of a member is ahead of this node's.", "member", offsets)
	o.gauges("member_round_trip_seconds", "Round-trip time to a member.", "member", roundTrips)
}

func valuesOf(numbers []status.Number) values {
	vs := make(values)
	for _, n := range numbers {
		vs[n.Name] = float64(n.Value)
	}
	return vs
}

func boolValue(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}

func seconds(micros int64) float64 { return float64(micros) / 1e6 }

// certificateTimes returns the expiry time and the start of the warnings for each certificate name.
// Of several certificates with one name, it uses the one that expires first.
func certificateTimes(cs []status.Certificate) (expiries, warnings values) {
	expiries, warnings = make(values), make(values)
	for _, c := range cs {
		if until, known := expiries[c.Name]; !known || float64(c.Until) < until {
			expiries[c.Name] = float64(c.Until)
			warnings[c.Name] = float64(status.ExpiryWarningTime(c).Unix())
		}
	}
	return expiries, warnings
}

// rejectedFiles returns 1 for each kind of file that is rejected, and 0 for the others.
func rejectedFiles(files []status.File) values {
	rejected := make(values)
	for _, f := range files {
		rejected[f.Kind] = boolValue(f.Rejected != "")
	}
	return rejected
}

// maxUsage returns the highest usage ratio for each kind of queue. The kind is the first word of
// the queue's name.
func maxUsage(fills []status.Fill) values {
	most := make(values)
	for _, f := range fills {
		kind, _, _ := strings.Cut(f.Name, " ")
		most[kind] = max(most[kind], float64(f.Used)/float64(max(f.Most, 1)))
	}
	return most
}

func (o output) stats(s *status.Stats) {
	o.counters("requests_total", "Requests made on this node.", "operation", counts{"put": &s.Puts, "get": &s.Gets})
	o.counters("request_failures_total", "Requests that failed.", "reason", counts{"no_quorum": &s.NoQuorum, "indeterminate": &s.Indeterminate, "timeout": &s.Timeout, "busy": &s.Busy})
	o.put(prometheus.CounterValue, "memory_answers_total", "Requests that this node served from memory, without contacting the members.", "",
		values{"": float64(s.PutsKnown.Load() + s.GetsKnown.Load())})
	o.counter("ballot_conflicts_total", "Rejections by members because another proposer had a higher ballot for the key.", &s.Nacks)
	o.counter("transaction_commits_total", "Transactions of this node that committed.", &s.Txns.Commits)
	o.counter("transaction_conflicts_total", "Transactions of this node that failed because a condition was false.", &s.Txns.Conflicts)
	o.counter("transaction_aborts_total", "Attempts of transactions that this node abandoned and repeated.", &s.Txns.Aborts)
	o.counter("erased_total", "Keys that this node has seen erased.", &s.Erased)
	o.counters("messages_total", "Messages exchanged with other nodes.", "direction", counts{"in": &s.MessagesIn, "out": &s.MessagesOut})
	o.counters("message_bytes_total", "Bytes of the messages exchanged with other nodes.", "direction", counts{"in": &s.BytesIn, "out": &s.BytesOut})
	o.counter("messages_dropped_total", "Messages dropped because an outbox was full or a peer was disconnected. The protocol retries.", &s.Dropped)
	o.counter("frames_refused_total", "Frames from peers that could not be decoded, usually because of incompatible versions.", &s.BadFrames)
	o.put(prometheus.CounterValue, "log_lines_dropped_total", "Log lines that this process dropped because the log was blocked or failed.", "",
		values{"": float64(logqueue.Dropped())})
	o.counter("disk_commits_total", "Transactions committed to disk.", &s.Commits)
	o.counter("disk_writes_total", "Records written to disk.", &s.Writes)
	o.histogram("put_duration_seconds", "Latency of puts that contacted the members, including failed ones.", &s.PutTime)
	o.histogram("get_duration_seconds", "Latency of gets that contacted the members, including failed ones.", &s.GetTime)
	o.histogram("disk_sync_duration_seconds", "Latency of disk transactions.", &s.SyncTime)
	o.counter("value_reads_total", "Values read from the disk, because they were not in the cache.", &s.ValueReads)
	o.histogram("value_read_duration_seconds", "Latency of reads of values from the disk.", &s.ValueReadTime)
	o.entities(&s.Entities)
}
