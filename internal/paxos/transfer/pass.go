package transfer

import (
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// Outcome is the state of a pass.
type Outcome uint8

// The outcomes.
const (
	Running   Outcome = iota
	Complete          // the node has what the purpose requires, as of the start of the pass
	Abandoned         // another pass has to follow
)

// Totals is the state that outlasts the passes of one incarnation.
type Totals struct {
	// Last is the ID of the last request.
	Last paxos.ExchangeID
	// Entries and Bytes count what the passes have copied, proven or settled.
	Entries, Bytes uint64
}

// Pass is a running pass. Its times are monotonic, in milliseconds.
type Pass struct {
	Plan
	keys    *acceptor.Acceptor
	totals  *Totals
	timing  paxos.Timing
	outcome Outcome
	sources []Source
	// request is nil between two exchanges.
	request *request
	pacing  pacing

	// summarized is set once the digests are compared. slots then has those that remain to be
	// listed, and sketches describes the first of them during a DifferenceRequest.
	summarized bool
	slots      []pendingSlot
	sketches   []sketch
	// listed has the slots of the last Difference, and wanted their entries that remain to be
	// stored.
	listed []int
	wanted []wanted
	// proofs has the local entries that the reply to the current Fetch marks as proven.
	proofs []wanted
	doubts doubts
	// lacksKey is the result of LacksKey.
	lacksKey bool

	// scanned counts the records in the listed slots. found is set once an entry was missing.
	scanned int
	found   bool
}

// Start starts a pass. It needs at least one source.
func Start(now int64, plan Plan, sources []Source, keys *acceptor.Acceptor, t paxos.Timing, totals *Totals, out *paxos.Output) *Pass {
	p := &Pass{Plan: plan, keys: keys, totals: totals, timing: t, sources: sources, pacing: newPacing(t)}
	if p.Mirrors {
		keys.DiscardProvisional(out)
	}
	p.requestSummaries(now, out)
	return p
}

// Advance continues the pass. Call it after OnReply, and at the time that Due returns. isSettling
// reports whether the round for a result of TakeDoubts is still running.
func (p *Pass) Advance(now int64, isSettling func(paxos.Key) bool, out *paxos.Output) Outcome {
	if p.request != nil {
		p.checkRequest(now, out)
	}
	if p.outcome != Running || p.request != nil {
		return p.outcome
	}
	if len(p.wanted) == 0 {
		p.finishListed()
	}
	switch {
	case len(p.wanted) == 0 && len(p.slots) == 0 && p.doubts.isEmpty():
		p.outcome = Complete
	case now < p.pacing.resumeAt:
	case len(p.wanted) > 0:
		p.requestEntries(now, out)
	case len(p.slots) == 0 || p.doubts.isFull:
		p.settleDoubts(now, isSettling)
	default:
		p.requestDifferences(now, out)
	}
	return p.outcome
}

// finishListed ends the work on the slots whose entries are stored.
func (p *Pass) finishListed() {
	for _, slot := range p.listed {
		p.keys.RecountCopies(p.Config, slot)
	}
	p.listed = nil
}

// Due returns when Advance has work, unless a reply arrives first.
func (p *Pass) Due() int64 {
	if p.request != nil {
		return p.request.deadline
	}
	return p.pacing.resumeAt
}

// Remaining returns the number of hash slots that the pass has not finished, and at least 1.
func (p *Pass) Remaining() int {
	if !p.summarized {
		return paxos.Slots
	}
	remaining := len(p.slots)
	var counted [paxos.Slots]bool
	for _, list := range [][]wanted{p.wanted, p.proofs, p.doubts.waiting} {
		for i := range list {
			if slot := list[i].slot; !counted[slot] {
				counted[slot] = true
				remaining++
			}
		}
	}
	return min(max(remaining, 1), paxos.Slots)
}

// Scanned returns the number of records in the slots that the pass has listed.
func (p *Pass) Scanned() int { return p.scanned }

// HasFound reports whether the pass has had to store or settle an entry.
func (p *Pass) HasFound() bool { return p.found }

// Reads reports whether the named node is a source.
func (p *Pass) Reads(name string) bool {
	return slices.ContainsFunc(p.sources, func(s Source) bool { return s.Node.Name == name })
}

// countWork adds a stored or settled entry to the totals.
func (p *Pass) countWork(w *wanted) {
	p.found = true
	p.totals.Entries++
	p.totals.Bytes += uint64(w.weight)
}
