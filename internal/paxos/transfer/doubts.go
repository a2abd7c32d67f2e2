package transfer

import (
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A member is in doubt about a key if the votes do not prove that its highest entry was chosen. The
// write is usually in flight, and a round would preempt it. So the pass waits, and settles only the
// keys on which the member has not voted by then.

const (
	// maxDoubtBytes limits the memory of the doubts. A pass that reaches it settles them before it
	// lists further slots.
	maxDoubtBytes = 512 << 10
	// settlePoll is how often a pass checks its running rounds, in milliseconds.
	settlePoll = 2
)

type doubts struct {
	waiting []wanted
	// bytes is the memory of the doubts since they were last empty, and isFull reports that it has
	// reached maxDoubtBytes.
	bytes  int
	isFull bool
	// dueAt is when the newest one may be settled.
	dueAt int64
	// settling has those whose rounds began at settlingSince, and untaken is the result of
	// TakeDoubts.
	settling      []wanted
	settlingSince int64
	untaken       []paxos.Chosen
}

func (d *doubts) isEmpty() bool { return len(d.waiting)+len(d.settling) == 0 }

func (p *Pass) doubt(now int64, w wanted) {
	d := &p.doubts
	w.key = paxos.Key(strings.Clone(string(w.key))) // a listed key shares its memory with others
	d.waiting, d.bytes = append(d.waiting, w), d.bytes+paxos.MinWeight+len(w.key)
	d.dueAt, d.isFull = now+p.timing.Round/4, d.bytes >= maxDoubtBytes
}

// settleDoubts waits for the running rounds, pauses for as long as they took, and starts more.
func (p *Pass) settleDoubts(now int64, isSettling func(paxos.Key) bool) {
	switch d := &p.doubts; {
	case now < d.dueAt:
		p.pacing.resumeAt = d.dueAt
	case slices.ContainsFunc(d.settling, func(w wanted) bool { return isSettling(w.key) }):
		p.pacing.resumeAt = now + max(settlePoll, (now-d.settlingSince)/4)
	case len(d.settling) > 0:
		p.lacksKey = p.lacksKey || slices.ContainsFunc(d.settling, func(w wanted) bool {
			return !w.isTombstone && p.keys.Entry(w.key) == nil
		})
		d.settling, p.pacing.resumeAt = nil, now+min(now-d.settlingSince, maxPause)
	case len(d.waiting) > 0:
		p.startSettling(now)
	default:
		*d = doubts{}
	}
}

// startSettling selects the keys of the next rounds, each of which sends its entry to all members.
func (p *Pass) startSettling(now int64) {
	d := &p.doubts
	for room := p.pacing.shortRoom(); room > 0 && len(d.waiting) > 0; d.waiting = d.waiting[1:] {
		w := d.waiting[0]
		if p.keys.HasVote(p.Config, w.key, w.ballot) || w.isTombstone && p.keys.Entry(w.key) == nil {
			continue
		}
		room -= w.weight * len(p.Config.Seats)
		d.settling, d.untaken = append(d.settling, w), append(d.untaken, paxos.Chosen{Key: w.key, Ballot: w.ballot})
		p.countWork(&w)
	}
	d.settlingSince, p.pacing.resumeAt = now, now+settlePoll
}

// LacksKey reports whether a round has left the node without an entry of a key that a source has.
// That happens if no connected node has its value.
func (p *Pass) LacksKey() bool { return p.lacksKey }

// TakeDoubts returns the keys that the node has to settle now, each above its ballot. Call it after
// Advance.
func (p *Pass) TakeDoubts() []paxos.Chosen {
	keys := p.doubts.untaken
	p.doubts.untaken = nil
	return keys
}
