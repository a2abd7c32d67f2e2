package status

import (
	"iter"
	"sync"
	"sync/atomic"
	"time"
)

// KindStats counts what happens to the entities of one kind on a node.
type KindStats struct {
	// Running is the current number of instances.
	Running atomic.Int64
	// Moves counts the instances that were stopped for a move or a drain.
	Starts, Moves, FailedStarts, FailedSaves atomic.Uint64
	// Alarms counts the attempts to handle an alarm. LateAlarms counts the first attempts that
	// began over 1 s after its time, and FailedAlarms the failures after which it is repeated.
	Alarms, LateAlarms, FailedAlarms atomic.Uint64
	// FailedMessages counts the attempts after which a message is repeated, and RejectedMessages
	// the messages that a declared error has ended.
	FailedMessages, RejectedMessages atomic.Uint64
	// Refusals counts the requests that got busy.
	Refusals atomic.Uint64
	// Stranded is the number of entities that are due to start without a request, for an alarm or
	// as remembered, and that no host can run. Each is counted on one node.
	Stranded atomic.Int64
	// Oldest is the callback that has been running for the longest time, or nil. Its host updates
	// it a few times per second, so short callbacks rarely appear.
	Oldest atomic.Pointer[Callback]
	// Methods describes the requests that the node's instances have begun, by method.
	Methods Labeled[MethodStats]
	// DeliveryErrors counts the requests of the node's callers that have returned an error instead
	// of a reply of their entity, by the atom of the error.
	DeliveryErrors Labeled[atomic.Uint64]
}

// Callback is a running callback of an entity.
type Callback struct {
	ID, Method string
	Began      time.Time
}

// Result classifies a request that an entity has begun.
type Result int

const (
	// ResultOK is any request without one of the other results.
	ResultOK Result = iota
	// ResultRejected is an error that the application has declared, such as an entity.Error.
	ResultRejected
	// ResultFailed is any other error, a crash, a failed save, or no reply in time.
	ResultFailed
)

var resultNames = [...]string{ResultOK: "ok", ResultRejected: "rejected", ResultFailed: "failed"}

func (r Result) String() string { return resultNames[r] }

// MethodStats describes the finished requests of one method.
type MethodStats struct {
	// Results has a counter for each Result.
	Results [len(resultNames)]atomic.Uint64
	// Duration is the time from the start of the callback to the reply, which includes the save.
	Duration Histogram
}

// Observe records one request.
func (m *MethodStats) Observe(r Result, took time.Duration) {
	m.Results[r].Add(1)
	m.Duration.Observe(took)
}

// KindActivity is a host's reply to the request activity, in Go and on the BEAM.
type KindActivity struct {
	Running int64 `etf:"running"`
	// Requests counts the finished requests of all methods, and Failures those with ResultFailed
	// and the failed starts.
	Requests uint64 `etf:"requests"`
	Failures uint64 `etf:"failures"`
	Stranded int64  `etf:"stranded"`
	// OldestMs is the age of the oldest running callback, or 0. OldestID and OldestMethod name it.
	OldestMs     int64  `etf:"oldest_ms"`
	OldestID     []byte `etf:"oldest_id"`
	OldestMethod []byte `etf:"oldest_method"`
}

// Activity summarizes the counters.
func (k *KindStats) Activity() KindActivity {
	a := KindActivity{Running: k.Running.Load(), Failures: k.FailedStarts.Load(), Stranded: k.Stranded.Load()}
	for _, m := range k.Methods.All() {
		a.Requests += m.Duration.Read().Total()
		a.Failures += m.Results[ResultFailed].Load()
	}
	if c := k.Oldest.Load(); c != nil {
		a.OldestMs, a.OldestID, a.OldestMethod = time.Since(c.Began).Milliseconds(), []byte(c.ID), []byte(c.Method)
	}
	return a
}

// EntityStats has the KindStats of a node. All singletons count as one kind.
type EntityStats struct{ kinds sync.Map }

// Of returns the counters of a kind.
func (s *EntityStats) Of(kind string) *KindStats {
	stats, _ := s.kinds.LoadOrStore(kind, new(KindStats))
	return stats.(*KindStats)
}

// Has reports whether the node has hosted a kind.
func (s *EntityStats) Has(kind string) bool {
	_, has := s.kinds.Load(kind)
	return has
}

// All iterates over the kinds that the node has hosted.
func (s *EntityStats) All() iter.Seq2[string, *KindStats] {
	return func(yield func(string, *KindStats) bool) {
		s.kinds.Range(func(kind, stats any) bool { return yield(kind.(string), stats.(*KindStats)) })
	}
}
