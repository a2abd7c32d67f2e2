package metrics

import (
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// output emits either the descriptions or the values of metrics, so that Describe and Collect share
// one list.
type output struct {
	descriptions chan<- *prometheus.Desc
	metrics      chan<- prometheus.Metric
}

// describe returns the description of a metric, and emits it if o is for descriptions.
func (o output) describe(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc("paxoskv_"+name, help, labels, nil)
	if o.descriptions != nil {
		o.descriptions <- d
	}
	return d
}

// include emits the metrics of another collector.
func (o output) include(c prometheus.Collector) {
	if o.descriptions != nil {
		c.Describe(o.descriptions)
		return
	}
	c.Collect(o.metrics)
}

// values maps the label values of one metric to samples. A metric without a label has the single
// key "".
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
	d := o.describe(name, help, labels...)
	if o.metrics == nil {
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

func (o output) histogram(name, help string, h *status.Histogram) {
	d := o.describe(name, help)
	if o.metrics != nil {
		o.metrics <- histogramOf(d, h.Read())
	}
}

func histogramOf(d *prometheus.Desc, c status.HistogramCounts, labels ...string) prometheus.Metric {
	buckets := make(map[float64]uint64, len(status.LatencyBounds))
	for _, bound := range status.LatencyBounds {
		buckets[bound.Seconds()] = c.UpTo(bound)
	}
	return prometheus.MustNewConstHistogram(d, c.Total(), c.Sum.Seconds(), buckets, labels...)
}
