package status

// PersistentFailures is the number of failed attempts from which work keeps failing.
const PersistentFailures = 3

// Backlog describes the pending messages or the alarms of the entities of one kind, as a member
// stores them.
type Backlog struct {
	// Kind is a result of Printable.
	Kind string `etf:"kind" json:"kind"`
	// Pending counts all of them. Failing counts those whose last attempt has failed or whose
	// value is invalid, and Due the others whose time has come. A member reads only some values, so
	// Failing and FailingAge are lower bounds.
	Pending int64 `etf:"pending" json:"pending"`
	Due     int64 `etf:"due" json:"due"`
	Failing int64 `etf:"failing" json:"failing"`
	// DueAge and FailingAge are the milliseconds since the oldest such one became due, or 0.
	DueAge     int64 `etf:"due_age" json:"due_age"`
	FailingAge int64 `etf:"failing_age" json:"failing_age"`
	// Oldest is the one with DueAge. Failed is a failing one, with PersistentFailures if any has.
	// Release 0.6 and earlier report neither.
	Oldest WorkItem `etf:"oldest" json:"oldest,omitzero"`
	Failed WorkItem `etf:"failed" json:"failed,omitzero"`
}

// WorkItem is an alarm or a message. It has parts of keys and values, so it is only for clients
// that may read all keys.
type WorkItem struct {
	// ID is the id of its entity, and Error the cause of its last failure. Each is a result of
	// Excerpt, or "" if it is unknown.
	ID    string `etf:"id" json:"id"`
	Error string `etf:"error" json:"error,omitempty"`
	// Failures counts the failed attempts. The last was on Node at FailedAt, in Unix milliseconds.
	// Both are zero if they are unknown.
	Failures uint64 `etf:"failures" json:"failures,omitempty"`
	Node     string `etf:"node" json:"node,omitempty"`
	FailedAt int64  `etf:"failed_at" json:"failed_at,omitempty"`
}
