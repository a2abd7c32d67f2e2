package transfers

import (
	"fmt"
	"slices"
	"time"
)

// Call is a keyed call that a node has begun. Its times are those of the true clock.
type Call struct {
	Node string
	// End of an unanswered call is that of its timeout.
	Begin, End time.Time
	Outcome    Outcome
	// Hosts are the nodes that have begun the handler of its transfer during the call.
	Hosts []string

	order order
	// runtime is that of Node, and hostRuntime that of the last of Hosts.
	runtime, hostRuntime string
	// detail is the reply or the error.
	detail string
}

// HasReply reports whether the call has returned the reply of a handler.
func (c *Call) HasReply() bool { return c.Outcome == Acknowledged || c.Outcome == Rejected }

// HasDefaultTimeout reports whether the call has had the time to outlast a crash.
func (c *Call) HasDefaultTimeout() bool { return c.order.Timeout == 0 }

func (c *Call) timeout() time.Duration {
	if c.HasDefaultTimeout() {
		return DefaultTimeout
	}
	return time.Duration(c.order.Timeout) * time.Millisecond
}

func (c *Call) mayCount() bool {
	return !slices.Contains([]Outcome{Rejected, Refused, Full}, c.Outcome)
}

// String shows the call on one line.
func (c *Call) String() string {
	const layout = "15:04:05.000"
	return fmt.Sprintf("[%s, %s] transfer %d of %s with the key %q by %s, handled on %v: %s %s", c.Begin.Format(layout), c.End.Format(layout),
		c.order.Transfer.Number, c.order.Payer, c.order.Key, c.Node, c.Hosts, c.Outcome, c.detail)
}

// callsOf returns the calls in the events of a journal. orders are in the order of their numbers,
// which start at 1.
func callsOf(events []event, orders []order) (calls []*Call) {
	byOrder, byTransfer := make(map[int]*Call), make(map[int][]*Call)
	for _, e := range events {
		switch e.what {
		case called:
			c := &Call{Node: e.node, Begin: e.time, Outcome: Unanswered, order: orders[e.number-1], runtime: e.runtime}
			c.End = c.Begin.Add(c.timeout())
			calls, byOrder[e.number] = append(calls, c), c
			byTransfer[c.order.Transfer.Number] = append(byTransfer[c.order.Transfer.Number], c)
		case handling:
			for _, c := range byTransfer[e.number] {
				if c.Outcome == Unanswered {
					c.Hosts, c.hostRuntime = append(c.Hosts, e.node), e.runtime
				}
			}
		default:
			c := byOrder[e.number]
			c.End, c.Outcome, c.detail = e.time, e.what, e.detail
		}
	}
	return calls
}

// minAcknowledged is the number of acknowledged calls from which a run has done enough work.
const minAcknowledged = 40

// missingCalls describes the kinds of calls that have never had a reply.
func missingCalls(calls []*Call, withErlang bool) (missing []string) {
	required := []string{"a generated key", "a key with an end", "a key with a retention", "a rejection",
		"a repeated key", "a call from Go to Go"}
	if withErlang {
		required = append(required, "a call from Go to Erlang", "a call from Erlang to Go", "a call from Erlang to Erlang")
	}
	work, replies := make(map[string]bool), make(map[int]int)
	for _, c := range calls {
		if c.Outcome == Rejected {
			work["a rejection"] = true
		}
		if c.Outcome != Acknowledged {
			continue
		}
		replies[c.order.Transfer.Number]++
		work[c.order.kindOfKey()] = true
		work[fmt.Sprint("a call from ", c.runtime, " to ", c.hostRuntime)] = true
		work["a repeated key"] = work["a repeated key"] || replies[c.order.Transfer.Number] > 1
	}
	missing = slices.DeleteFunc(required, func(name string) bool { return work[name] })
	if len(replies) < minAcknowledged {
		missing = append(missing, fmt.Sprint(minAcknowledged, " acknowledged transfers"))
	}
	return missing
}

func (o order) kindOfKey() string {
	switch {
	case o.Key == "":
		return "a generated key"
	case o.Until != 0:
		return "a key with an end"
	}
	return "a key with a retention"
}
