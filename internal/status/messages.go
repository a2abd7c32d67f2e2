package status

// Backlog describes the pending messages to the entities of one kind, as a member stores them.
type Backlog struct {
	// Kind is printable UTF-8.
	Kind string `etf:"kind" json:"kind"`
	// Pending counts all messages. Failing counts those whose last attempt has failed or whose
	// value is invalid, and Due the others whose time has come. A member reads only the values of
	// the oldest messages, so Failing is a lower bound.
	Pending int64 `etf:"pending" json:"pending"`
	Due     int64 `etf:"due" json:"due"`
	Failing int64 `etf:"failing" json:"failing"`
	// DueAge and FailingAge are the milliseconds since the oldest such message became due, or 0.
	DueAge     int64 `etf:"due_age" json:"due_age"`
	FailingAge int64 `etf:"failing_age" json:"failing_age"`
}
