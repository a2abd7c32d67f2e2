package entitymodel

import "iter"

type requestKind uint8

const (
	plainCall requestKind = iota
	keyedCall
	message
	read
)

// A request is a call or a message, with the behaviour of its handler.
type request struct {
	kind requestKind
	// receiver is 0 for entity A, and 1 for entity B.
	receiver int
	// key may be set for request 0, to entity A.
	key keyMode
	// follows has the tickets that were passed to After.
	follows               set
	isTimer, mayBeDropped bool

	posts, cancels                  set
	mayReject, mayFail              bool
	keepsState, callsOut, setsAlarm bool
	// mayBeUnknown lets any instance lack the handler of a keyed call, as during a deploy.
	mayBeUnknown bool
	// hasOldCaller is set if the caller takes every reply as definite, as release 0.6 does.
	hasOldCaller bool

	// newScenario derives the following fields.

	index int
	// id has only this request.
	id set
	// lowerCounts has the earlier messages of its sequence, and previousCount the last of them.
	lowerCounts, previousCount set
}

// change returns what the handler adds to the state.
func (r *request) change() set {
	if r.keepsState || r.kind == read {
		return 0
	}
	return r.id
}

// bounds selects what may happen besides the requests and the kills of instances.
type bounds struct {
	maxClaims                               uint8
	maxTime                                 tick
	hasStoreFaults, hasDeletes, hasRestores bool
}

type scenario struct {
	name string
	bounds
	requests                          []*request
	entities                          int
	allMessages, timers, alarmSetters set
}

func newScenario(name string, b bounds, requests ...request) *scenario {
	s := &scenario{name: name, bounds: b}
	for i, r := range requests {
		r.index, r.id = i, setOf(i)
		s.requests = append(s.requests, &r)
		s.entities = max(s.entities, r.receiver+1)
		s.allMessages |= r.posts
		if r.isTimer {
			s.timers |= r.id
		}
		if r.setsAlarm {
			s.alarmSetters |= r.id
		}
	}
	for _, sender := range s.requests {
		s.formSequences(sender.posts)
	}
	return s
}

// formSequences orders the posts of one handler that have the same receiver and time.
func (s *scenario) formSequences(posts set) {
	for r := range s.each(posts) {
		for other := range s.each(posts) {
			if other.index < r.index && other.receiver == r.receiver && other.isTimer == r.isTimer {
				r.lowerCounts |= other.id
				r.previousCount = other.id
			}
		}
	}
}

func (s *scenario) each(requests set) iter.Seq[*request] {
	return func(yield func(*request) bool) {
		for _, r := range s.requests {
			if requests.contains(r.id) && !yield(r) {
				return
			}
		}
	}
}

// ticketsIn returns the messages whose tickets their senders have left in a state.
func (s *scenario) ticketsIn(state set) (tickets set) {
	for r := range s.each(state) {
		tickets |= r.posts
	}
	return tickets
}
