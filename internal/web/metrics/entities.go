package metrics

import (
	"maps"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/status"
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
	{"entity_unmerged_saves_total", "Saves that could not keep the stored fields that the code does not know.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.UnmergedSaves }},
	{"entity_alarms_total", "Attempts to handle an alarm.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.Alarms }},
	{"entity_late_alarms_total", "Alarms whose first attempt began more than 1 s after their time.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.LateAlarms }},
	{"entity_alarm_failures_total", "Failures after which an alarm is repeated.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.FailedAlarms }},
	{"entity_refusals_total", "Requests that this node has refused with busy.",
		func(k *status.KindStats) *atomic.Uint64 { return &k.Refusals }},
}

func (o output) entities(s *status.EntityStats) {
	kinds, running := maps.Collect(s.All()), make(values)
	for kind, k := range kinds {
		running[kind] = float64(k.Running.Load())
	}
	o.gauges("entities", "Instances of entities that run on this node. Singletons have the kind paxos_kv_singleton.", "kind", running)
	for _, counter := range entityCounters {
		byKind := make(counts)
		for kind, k := range kinds {
			byKind[kind] = counter.of(k)
		}
		o.counters(counter.name, counter.help, "kind", byKind)
	}
}
