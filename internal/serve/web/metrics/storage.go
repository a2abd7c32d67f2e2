package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

func (o output) room(r *status.Room) {
	used, limits := make(values), make(values)
	for _, f := range r.Resources {
		used[f.Name], limits[f.Name] = float64(f.Used), float64(f.Most)
	}
	o.gauge("stored_bytes", "Size of the data that this node stores, as the limit stored counts it.", float64(r.Stored))
	o.gauges("capacity_used_bytes", "Use of a resource that limits the data: stored, disk or memory.", "resource", used)
	o.gauges("capacity_limit_bytes", "Use of that resource at which this node is full.", "resource", limits)
	o.gauge("is_full", "Whether this member has no room for more data, or this spare none for the data of a member: 1 or 0.", boolValue(r.Full))
	o.gauge("refuses_writes", "Whether writes that grow the data fail with full on this node: 1 or 0.", boolValue(r.Refusing))
	o.put(prometheus.CounterValue, "refused_writes_total", "Writes that have failed with full on this node.", "", values{"": float64(r.Refusals)})
}

func (o output) usage(u status.Census) {
	o.groups("bucket", "the largest buckets", u.Buckets, "bucket")
	o.groups("prefix", "the largest first path segments", u.Prefixes, "prefix", "bucket")
	o.groups("entity", "the largest kinds of entities", u.Kinds, "kind")
}

// groups emits the bytes and the keys of groups. The first label has a group's name, and a second
// one its bucket.
func (o output) groups(name, subject string, groups []status.Group, labels ...string) {
	help := " that this member stores for " + subject + ". An empty label stands for the others."
	bytes := o.describe(name+"_stored_bytes", "Bytes"+help, labels...)
	keys := o.describe(name+"_stored_keys", "Live keys"+help, labels...)
	for _, g := range groups {
		texts := []string{g.Name, g.Bucket}[:len(labels)]
		o.metrics <- prometheus.MustNewConstMetric(bytes, prometheus.GaugeValue, float64(g.Bytes), texts...)
		o.metrics <- prometheus.MustNewConstMetric(keys, prometheus.GaugeValue, float64(g.Keys), texts...)
	}
}
