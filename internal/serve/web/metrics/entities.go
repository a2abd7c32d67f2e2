package metrics

import (
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// entityCounters are the counters of each kind.
var entityCounters = []struct {
	name, help string
	of         func(*status.KindStats) *atomic.Uint64
}{
	{"entity_starts_total", "Instances that this node has started.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.Starts }},
	{"entity_moves_total", "Instances that this node has stopped for a move or a drain.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.Moves }},
	{"entity_start_failures_total", "Starts whose init failed, or whose record the store refused.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.FailedStarts }},
	{"entity_save_failures_total", "Saves that failed. Each kills its instance.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.FailedSaves }},
	{"entity_alarms_total", "Attempts to handle an alarm.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.Alarms }},
	{"entity_late_alarms_total", "Alarms whose first attempt began more than 1 s after their time.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.LateAlarms }},
	{"entity_alarm_failures_total", "Failures after which an alarm is repeated.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.FailedAlarms }},
	{"entity_message_failures_total", "Failures after which a message is repeated.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.FailedMessages }},
	{"entity_rejected_messages_total", "Messages that have ended with an error that the application declares.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.RejectedMessages }},
	{"entity_refusals_total", "Requests that this node has refused with busy.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.Refusals }},
}

func (o output) entities(s *status.EntityStats) {
	kinds := make(map[string]*status.KindStats)
	for kind, k := range s.All() {
		kinds[labelValue(kind)] = k
	}
	o.entityGauges(kinds)
	o.entityRequests(kinds)
	o.deliveryErrors(kinds)
	for _, counter := range entityCounters {
		byKind := make(counts)
		for kind, k := range kinds {
			byKind[kind] = counter.of(k)
		}
		o.counters(counter.name, counter.help, "kind", byKind)
	}
}

func (o output) entityGauges(kinds map[string]*status.KindStats) {
	running, stranded, oldest := make(values), make(values), make(values)
	for kind, k := range kinds {
		running[kind] = float64(k.Running.Load())
		stranded[kind] = float64(k.Stranded.Load())
		oldest[kind] = 0
		if c := k.Oldest.Load(); c != nil {
			oldest[kind] = time.Since(c.Began).Seconds()
		}
	}
	o.gauges("entities", "Instances of entities that run on this node. Singletons have the kind paxos_kv_singleton.", "kind", running)
	o.gauges("entities_stranded", "Entities that are due to start, and that no host can run. Each counts on one node.", "kind", stranded)
	o.gauges("entity_oldest_callback_seconds", "Age of the oldest callback that is running on this node, or 0.", "kind", oldest)
}

// backlogs emits what a member stores, so it covers hosts in any language, and kinds without one.
func (o output) backlogs(backlogs []status.Backlog) {
	pending, due, failing, dueAge, failingAge := make(values), make(values), make(values), make(values), make(values)
	for _, b := range backlogs {
		pending[b.Kind], due[b.Kind], failing[b.Kind] = float64(b.Pending), float64(b.Due), float64(b.Failing)
		dueAge[b.Kind], failingAge[b.Kind] = float64(b.DueAge)/1000, float64(b.FailingAge)/1000
	}
	o.gauges("entity_pending_messages", "Stored messages to the entities of a kind, including timers. Each member counts all of them.", "kind", pending)
	o.gauges("entity_due_messages", "Pending messages whose time has come, without the failing ones.", "kind", due)
	o.gauges("entity_failing_messages", "Pending messages whose last attempt has failed, among the kind's oldest 1000.", "kind", failing)
	o.gauges("entity_oldest_due_message_seconds", "Time since the oldest due message became due, or 0.", "kind", dueAge)
	o.gauges("entity_oldest_failing_message_seconds", "Time since the oldest failing message became due, or 0.", "kind", failingAge)
}

func (o output) entityRequests(kinds map[string]*status.KindStats) {
	total := o.describe("entity_requests_total", "Calls, casts, messages and alarms that the instances on this node have finished.", "kind", "method", "result")
	duration := o.describe("entity_request_duration_seconds", "Time from the start of a callback to its reply, including the save.", "kind", "method")
	for kind, k := range kinds {
		for name, m := range k.Methods.All() {
			method := labelValue(name)
			for result := range m.Results {
				count := float64(m.Results[result].Load())
				o.metrics <- prometheus.MustNewConstMetric(total, prometheus.CounterValue, count, kind, method, status.Result(result).String())
			}
			o.metrics <- histogramOf(duration, m.Duration.Read(), kind, method)
		}
	}
}

func (o output) deliveryErrors(kinds map[string]*status.KindStats) {
	total := o.describe("entity_delivery_errors_total", "Requests of callers on this node that got an error instead of a reply of the entity.", "kind", "reason")
	for kind, k := range kinds {
		// The usual reasons start at 0, because a rate omits the first sample of a series.
		byReason := values{"unavailable": 0, "busy": 0, "start_failed": 0, "indeterminate": 0}
		for reason, count := range k.DeliveryErrors.All() {
			byReason[labelValue(reason)] = float64(count.Load())
		}
		for reason, count := range byReason {
			o.metrics <- prometheus.MustNewConstMetric(total, prometheus.CounterValue, count, kind, reason)
		}
	}
}

// labelValue quotes text that is not UTF-8, or that could equal such a quotation. An invalid or
// duplicate label value would fail the whole scrape.
func labelValue(text string) string {
	if !utf8.ValidString(text) || strings.HasPrefix(text, `"`) {
		return strconv.Quote(text)
	}
	return text
}
