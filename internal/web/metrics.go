package web

import (
	"cmp"
	"errors"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv/internal/latency"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/status/logqueue"
	"github.com/paxoskv/paxoskv/internal/store"
)

// Collector returns a Prometheus collector for a store. Members and files may be label values. Keys, processes and
// other nodes may not, because their cardinality is unbounded.
func Collector(s *store.Store) prometheus.Collector {
	c := &collector{}
	c.store.Store(s)
	return c
}

// Register adds a store's metrics to a registry. They replace those of an earlier store with the same labels, because
// a program may restart its node.
func Register(r prometheus.Registerer, s *store.Store) error {
	err := r.Register(Collector(s))
	var already prometheus.AlreadyRegisteredError
	if errors.As(err, &already) {
		if earlier, ours := already.ExistingCollector.(*collector); ours {
			earlier.store.Store(s)
			return nil
		}
	}
	return err
}

type collector struct{ store atomic.Pointer[store.Store] }

// Describe implements prometheus.Collector.
func (*collector) Describe(ch chan<- *prometheus.Desc) {
	o := output{descriptions: ch}
	o.report(&status.Report{})
	o.stats(&store.Stats{})
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	o, s := output{metrics: ch}, c.store.Load()
	r := s.Report()
	o.report(&r)
	o.stats(&s.Stats)
}

// output emits either the descriptions or the values of metrics, so that Describe and Collect share one list.
type output struct {
	descriptions chan<- *prometheus.Desc
	metrics      chan<- prometheus.Metric
}

// values maps the label values of one metric to samples. A metric without a label has the single key "".
type values map[string]float64

func (o output) gauge(name, help string, value float64) { o.gauges(name, help, "", values{"": value}) }

func (o output) gauges(name, help, label string, vs values) {
	o.put(prometheus.GaugeValue, name, help, label, vs)
}

func (o output) counter(name, help string, c *atomic.Uint64) {
	o.counters(name, help, "", counts{"": c})
}

type counts map[string]*atomic.Uint64

func (o output) counters(name, help, label string, cs counts) {
	vs := make(values)
	for text, c := range cs {
		vs[text] = float64(c.Load())
	}
	o.put(prometheus.CounterValue, name, help, label, vs)
}

func (o output) put(kind prometheus.ValueType, name, help, label string, vs values) {
	labels := []string{label}
	if label == "" {
		labels = nil
	}
	d := prometheus.NewDesc("paxoskv_"+name, help, labels, nil)
	if o.descriptions != nil {
		o.descriptions <- d
		return
	}
	valid := make(values) // an invalid or duplicate label value would fail the whole scrape
	for text, value := range vs {
		text = strings.ToValidUTF8(text, "?")
		if other, twice := valid[text]; !twice || value < other {
			valid[text] = value
		}
	}
	for text, value := range valid {
		o.metrics <- prometheus.MustNewConstMetric(d, kind, value, []string{text}[:len(labels)]...)
	}
}

func (o output) histogram(name, help string, h *latency.Histogram) {
	d, c := prometheus.NewDesc("paxoskv_"+name, help, nil, nil), h.Read()
	if o.descriptions != nil {
		o.descriptions <- d
		return
	}
	buckets := make(map[float64]uint64, len(latency.Bounds))
	for _, bound := range latency.Bounds {
		buckets[bound.Seconds()] = c.UpTo(bound)
	}
	o.metrics <- prometheus.MustNewConstHistogram(d, c.Total(), c.Sum.Seconds(), buckets)
}

func (o output) report(r *status.Report) {
	o.gauge("has_quorum", "Whether this node sees a quorum: 1 or 0. Without one nothing is decided.", boolValue(r.Quorum))
	o.gauge("has_seat", "Whether this node is a member: 1 or 0. A node without a seat serves requests through the members.", boolValue(r.Member()))
	o.gauge("is_voting", "Whether the vote of this node counts: 1 or 0. A member votes once it has merged the state of the others, while its disk responds.", boolValue(r.Voting && !r.DiskStalled))
	o.gauge("merge_remaining_slots", "Slots of the state that this node still has to merge before it votes.", float64(r.ToMerge-r.Merged))
	o.gauge("cluster_size", "How many members the cluster is to have.", float64(r.Size))
	o.gauge("seats_taken", "How many seats of the cluster are taken, by nodes that are connected or not.", float64(len(r.Seats)))
	o.gauge("members_connected", "How many members are connected, as this node sees it, itself included.", float64(len(r.Members())))
	o.gauge("peers_connected", "How many other nodes of the store are connected.", float64(r.Others()))
	o.gauge("cluster_epoch", "Number of the cluster's configuration. It grows with each change of the members.", float64(r.Epoch))
	o.gauge("founding_withheld", "Whether this node founds no cluster because a node that it was told of runs, and one refuses the other: 1 or 0.", boolValue(r.Withheld != ""))
	o.gauge("has_lost_keys", "Whether the cluster began anew after more losses than it tolerates: 1 or 0.", boolValue(r.Loss != ""))
	o.gauge("twin_names", "How many names two running nodes have, as this node sees it.", float64(len(r.Twins)))
	o.gauge("foreign_clusters", "How many other clusters this node has met. They formed apart, and never merge.", float64(len(r.Foreign)))
	o.gauge("buckets_down", "How many buckets were started on this node and do not run.", float64(len(r.Down)))
	o.gauge("disk_stalled", "Whether the disk of this node has not responded for 2 s: 1 or 0. The node cannot vote until it does.", boolValue(r.DiskStalled))
	o.gauge("keys", "Keys that this node holds a value of, as a member.", float64(r.Count("records")-r.Count("tombstones")))
	o.gauge("tombstones", "Marks of erased keys that this node still holds, as a member.", float64(r.Count("tombstones")))
	o.gauge("ties", "Processes, nodes, keys and deadlines that keys on this node live as long as.", float64(r.Count("ties")))
	o.gauges("usage_ratio", "How much of a limit is used, from 0 to 1: the fullest mailbox, the fullest outbox, the requests under way, the queue to the disk.", "limit", maxUsage(r.Fills))
	o.gauges("certificate_expiry_timestamp_seconds", "When a certificate ends that this node shows or trusts.", "certificate", expiryTimes(r.Certificates))
	o.gauges("build_info", "Always 1; the label is the release.", "version", values{r.Version: 1})

	causes, offsets, roundTrips := values{status.Absent: 0, status.Silent: 0, status.Refused: 0, "unknown": 0}, make(values), make(values)
	for _, s := range r.Seats {
		p, _ := r.Peer(s.Node)
		switch {
		case s.Node == r.Node:
			continue
		case !p.Connected:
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
	o.gauges("members_away", "How many members this node is not connected to, by what keeps it from them: absent (nobody listens there), silent (no answer), refused (one side refuses the other) or unknown.", "cause", causes)
	o.gauges("member_clock_offset_seconds", "How far the clock of a member is ahead of this node's.", "member", offsets)
	o.gauges("member_round_trip_seconds", "How long a message to a member and its answer take.", "member", roundTrips)
}

func boolValue(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}

func seconds(micros int64) float64 { return float64(micros) / 1e6 }

// expiryTimes returns the expiry time of each certificate name; the earliest if several certificates share a name.
func expiryTimes(cs []status.Certificate) values {
	expiries := make(values)
	for _, c := range cs {
		if until, known := expiries[c.Name]; !known || float64(c.Until) < until {
			expiries[c.Name] = float64(c.Until)
		}
	}
	return expiries
}

// maxUsage returns the highest usage ratio for each kind of queue. The kind is the first word of the queue's name.
func maxUsage(fills []status.Fill) values {
	most := make(values)
	for _, f := range fills {
		kind, _, _ := strings.Cut(f.Name, " ")
		most[kind] = max(most[kind], float64(f.Used)/float64(max(f.Most, 1)))
	}
	return most
}

func (o output) stats(s *store.Stats) {
	o.counters("requests_total", "Requests that were made on this node.", "operation", counts{"put": &s.Puts, "get": &s.Gets})
	o.counters("request_failures_total", "Requests that ended with an error.", "reason", counts{"no_quorum": &s.NoQuorum, "indeterminate": &s.Indeterminate, "timeout": &s.Timeout, "busy": &s.Busy})
	o.put(prometheus.CounterValue, "memory_answers_total", "Requests that this node answered from memory, without a message.", "",
		values{"": float64(s.PutsKnown.Load() + s.GetsKnown.Load())})
	o.counter("ballot_conflicts_total", "Refusals by members because another proposer had a higher ballot for the key.", &s.Nacks)
	o.counter("erased_total", "Keys that this node has seen erased.", &s.Erased)
	o.counters("messages_total", "Messages between this node and others.", "direction", counts{"in": &s.MessagesIn, "out": &s.MessagesOut})
	o.counters("message_bytes_total", "Size of these messages.", "direction", counts{"in": &s.BytesIn, "out": &s.BytesOut})
	o.counter("messages_dropped_total", "Messages that were dropped because an outbox was full or a node was away. They are asked for again.", &s.Dropped)
	o.counter("frames_refused_total", "Frames of other nodes that could not be read. Nodes of different releases cause them.", &s.BadFrames)
	o.put(prometheus.CounterValue, "log_lines_dropped_total", "Log lines that this process dropped because the log was blocked or failed.", "",
		values{"": float64(logqueue.Dropped())})
	o.counter("disk_commits_total", "Transactions that were written to the disk.", &s.Commits)
	o.counter("disk_writes_total", "Records that were written to the disk.", &s.Writes)
	o.histogram("put_duration_seconds", "How long puts took that asked the members, whatever became of them.", &s.PutTime)
	o.histogram("get_duration_seconds", "How long gets took that asked the members, whatever became of them.", &s.GetTime)
	o.histogram("disk_sync_duration_seconds", "How long the disk took for each transaction.", &s.SyncTime)
}
