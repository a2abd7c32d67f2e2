package paxos

import "slices"

// Outcome of a vote.
type Outcome uint8

// The outcomes.
const (
	Pending    Outcome = iota // not decided by the answers so far
	Reached                   // enough members said yes
	Impossible                // too many said no
)

// Tally counts the votes of one phase of one round, by member. So an answer that comes
// twice counts once, and one from a stranger never counts. Only the first answer of a
// member counts.
type Tally[T any] struct {
	members []NodeID
	need    int
	replies []reply[T] // in the order of the members
	yes, no int
}

// reply is the answer of a member.
type reply[T any] struct {
	said, yes bool
	answer    T
}

// Start begins to count until need members have said yes, in the memory of the last count.
func (t *Tally[T]) Start(members []NodeID, need int) {
	clear(t.replies)
	replies := slices.Grow(t.replies[:0], len(members))[:len(members)]
	*t = Tally[T]{members: members, need: need, replies: replies}
}

// Yes records the answer of a member, and says whether it counts.
func (t *Tally[T]) Yes(from NodeID, answer T) bool {
	v := t.open(from)
	if v == nil {
		return false
	}
	*v = reply[T]{said: true, yes: true, answer: answer}
	t.yes++
	return true
}

// No records a refusal, and says whether it counts.
func (t *Tally[T]) No(from NodeID) bool {
	if v := t.open(from); v != nil {
		v.said = true
		t.no++
		return true
	}
	return false
}

// open is the vote of a member that has not answered yet, or nil.
func (t *Tally[T]) open(from NodeID) *reply[T] {
	for i := range t.members {
		if t.members[i] == from && !t.replies[i].said {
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

// Answered says whether every member has answered.
func (t *Tally[T]) Answered() bool { return t.yes+t.no == len(t.members) }

// Refused says whether any member said no.
func (t *Tally[T]) Refused() bool { return t.no > 0 }

// Unanswered lists the members that have not answered.
func (t *Tally[T]) Unanswered() []NodeID {
	var s []NodeID
	for i, m := range t.members {
		if !t.replies[i].said {
			s = append(s, m)
		}
	}
	return s
}

// Each calls f for every yes, in the order of the members.
func (t *Tally[T]) Each(f func(from NodeID, answer *T)) {
	for i, m := range t.members {
		if t.replies[i].yes {
			f(m, &t.replies[i].answer)
		}
	}
}

// Of is the answer of a member that has said yes, or nil.
func (t *Tally[T]) Of(n NodeID) *T {
	if i := slices.Index(t.members, n); i >= 0 && t.replies[i].yes {
		return &t.replies[i].answer
	}
	return nil
}

// Count is how many members have said yes.
func (t *Tally[T]) Count() int { return t.yes }
