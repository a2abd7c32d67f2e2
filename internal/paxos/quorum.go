package paxos

import "slices"

// Outcome is the state of a Tally.
type Outcome uint8

// The outcomes.
const (
	Pending    Outcome = iota // the replies so far decide nothing
	Reached                   // enough members agreed
	Impossible                // too many members rejected the request
)

// Tally counts the replies to one phase of one round. Only the first reply of each member counts,
// so duplicates and replies of non-members are ignored.
type Tally[T any] struct {
	members []NodeID
	need    int
	replies []reply[T] // in the order of the members
	yes, no int
}

// reply is the reply of one member.
type reply[T any] struct {
	replied, yes bool
	answer       T
}

// Start resets the tally to wait for need of the members. It reuses the tally's memory.
func (t *Tally[T]) Start(members []NodeID, need int) {
	clear(t.replies)
	t.replies = slices.Grow(t.replies[:0], len(members))[:len(members)]
	t.members, t.need, t.yes, t.no = members, need, 0, 0
}

// Yes records a positive reply, and reports whether it counts.
func (t *Tally[T]) Yes(from NodeID, answer T) bool {
	v := t.open(from)
	if v == nil {
		return false
	}
	v.replied, v.yes, v.answer = true, true, answer
	t.yes++
	return true
}

// No records a rejection, and reports whether it counts.
func (t *Tally[T]) No(from NodeID) bool {
	if v := t.open(from); v != nil {
		v.replied = true
		t.no++
		return true
	}
	return false
}

// Withdraw turns the positive reply of a member into a rejection.
func (t *Tally[T]) Withdraw(from NodeID) {
	t.replies[slices.Index(t.members, from)].yes = false
	t.yes, t.no = t.yes-1, t.no+1
}

// open returns the empty reply of a member that has not replied yet, or nil.
func (t *Tally[T]) open(from NodeID) *reply[T] {
	for i := range t.members {
		if t.members[i] == from && !t.replies[i].replied {
			return &t.replies[i]
		}
	}
	return nil
}

// Outcome returns the current state of the vote.
func (t *Tally[T]) Outcome() Outcome {
	switch {
	case t.yes >= t.need:
		return Reached
	case len(t.members)-t.no < t.need:
		return Impossible
	}
	return Pending
}

// Answered reports whether every member has replied.
func (t *Tally[T]) Answered() bool { return t.yes+t.no == len(t.members) }

// Replied reports whether the member n has replied.
func (t *Tally[T]) Replied(n NodeID) bool { return t.open(n) == nil }

// Refused reports whether any member has rejected the request.
func (t *Tally[T]) Refused() bool { return t.no > 0 }

// Unanswered returns the members that have not replied.
func (t *Tally[T]) Unanswered() []NodeID {
	var s []NodeID
	for i, m := range t.members {
		if !t.replies[i].replied {
			s = append(s, m)
		}
	}
	return s
}

// Each calls f for every positive reply, in the order of the members.
func (t *Tally[T]) Each(f func(from NodeID, answer *T)) {
	for i, m := range t.members {
		if t.replies[i].yes {
			f(m, &t.replies[i].answer)
		}
	}
}

// Of returns the positive reply of n, or nil.
func (t *Tally[T]) Of(n NodeID) *T {
	if i := slices.Index(t.members, n); i >= 0 && t.replies[i].yes {
		return &t.replies[i].answer
	}
	return nil
}

// Count returns the number of positive replies.
func (t *Tally[T]) Count() int { return t.yes }
