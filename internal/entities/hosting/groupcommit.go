package hosting

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// Group commit, for entity.Type.Batch: the handlers of calls continue while one save is in flight,
// and the next save takes all that have finished. Every reply waits until the state that its
// handler has seen is saved. Each handler's state is merged and checked on its own, so a group
// stores what separate saves would.

const (
	// maxGroupCalls limits the calls that share a save, and so those that a failed one affects.
	maxGroupCalls = 64
	// maxRecordOverhead bounds the bytes of a record besides its state.
	maxRecordOverhead = 2048
	// fullCooldown is how long a host shares no save after a full cluster has refused one. A call
	// that grows a state would otherwise fail the reads and the deletions in its group.
	fullCooldown = 10 * time.Second
)

// groupCommit is the part of a typedInstance that shares saves.
type groupCommit struct {
	// mayShare is set during a call of a kind with Batch, and staged and stagedShare are what the
	// call leaves to a group. stateBytes is the size of the latest state, saved or not. Only the
	// goroutine of the handler uses them.
	mayShare    bool
	staged      term.Raw
	stagedShare share
	stateBytes  int

	// The host's mutex protects the following fields.

	// groups has the group whose save is in flight, if any, and the later ones. Calls join the
	// last.
	groups []*group
	// unsaved is the latest state in those groups, or nil.
	unsaved term.Raw
	// groupErr is set if a group has ended without its save, or may have.
	groupErr error
}

// group is the calls that wait for one store operation.
type group struct {
	// state is nil if no call has changed it.
	state term.Raw
	share
	replies []heldReply
	// done is closed when the calls are answered.
	done chan struct{}
}

// share is what a call or a group adds to a save, besides its state.
type share struct {
	writes fenced.Writes
	// largestState is the size of the largest state that it writes or replaces.
	largestState int
}

// fitWithin reports whether the store accepts some shares in one save, as far as their receipts and
// messages decide that.
func fitWithin(limits *driver.Limits, shares ...share) bool {
	var steps, longestKey, largestState int
	var size txn.Size
	for _, s := range shares {
		steps, size = steps+s.writes.Steps(), size.Plus(s.writes.Size)
		longestKey, largestState = max(longestKey, s.writes.LongestKey), max(largestState, s.largestState)
	}
	size.Exempt += 2 * (largestState + maxRecordOverhead) // a transaction counts the value that it replaces
	return steps == 0 || steps+fenced.RecordSteps <= txn.MaxSteps && size.Fits(limits.Value) && longestKey <= limits.Key
}

// heldReply is the result of a call whose handler has returned.
type heldReply struct {
	call  *attempt
	reply term.Raw
	// isRefusal is set if the reply to a keyed call has no receipt.
	isRefusal bool
	span      *tracing.RequestSpan
	share     share
}

// awaitsGroup reports whether the next request must not begin before a save has ended. A move needs
// a moment without unanswered calls. A cast must not run on a state that may be lost, because it
// would be lost too. It is called with the host's mutex held.
func (t *typedInstance) awaitsGroup() bool {
	if t == nil || len(t.groups) == 0 {
		return false
	}
	next := t.inbox.first()
	isFull := len(t.groups) > 2 || len(t.groups) == 2 && len(t.groups[1].replies) >= maxGroupCalls
	return isFull || t.entity.machine.IsLeaving() || next != nil && !next.Op.isCall()
}

// The following methods take the mutex.

// unsavedState returns the state of the last successful handler, or nil if the record has it.
func (t *typedInstance) unsavedState() term.Raw {
	t.host.mu.Lock()
	defer t.host.unlock()
	return t.unsaved
}

// stage leaves the save of a call to a group, and reports whether it has. A save that the store
// may refuse runs alone, so that only its own call fails. A nil state is unchanged.
func (t *typedInstance) stage(state term.Raw, w fenced.Writes) bool {
	if !t.mayShare {
		return false
	}
	h, s := t.host, share{writes: w, largestState: max(t.stateBytes, len(state))}
	if limits := h.store.Driver.Limits(); len(state)+maxRecordOverhead > limits.Value || !fitWithin(limits, s) {
		return false
	}
	h.mu.Lock()
	defer h.unlock()
	hasCompany := len(t.groups) > 0 || t.inbox.len() > 0
	isStaged := hasCompany && time.Since(h.lastFull) > fullCooldown
	if isStaged {
		t.staged, t.stagedShare = state, s
	}
	return isStaged
}

// finishCall answers a call as soon as the state that its handler has left is saved.
func (t *typedInstance) finishCall(r heldReply) {
	state := t.staged
	r.share = t.stagedShare
	t.mayShare, t.staged, t.stagedShare = false, nil, share{}
	if t.host.code.Batch && t.join(r, state) {
		return
	}
	t.send(r)
}

// join adds a call to a group whose store operation has not begun. It returns false if the reply
// has nothing to wait for.
func (t *typedInstance) join(r heldReply, state term.Raw) bool {
	t.host.mu.Lock()
	defer t.host.unlock()
	if len(t.groups) == 0 && state == nil && r.share.writes.IsEmpty() {
		return false
	}
	if len(t.groups) < 2 || !fitWithin(t.host.store.Driver.Limits(), t.groups[len(t.groups)-1].share, r.share) {
		t.groups = append(t.groups, &group{done: make(chan struct{})})
	}
	g := t.groups[len(t.groups)-1]
	g.replies = append(g.replies, r)
	g.writes.Append(r.share.writes)
	g.largestState = max(g.largestState, r.share.largestState)
	if state != nil {
		g.state, t.unsaved = state, state
	}
	t.sharesSave = true
	if len(t.groups) == 1 {
		go t.commitGroups(g)
	}
	return true
}

// commitGroups runs in its own goroutine, until no group is left.
func (t *typedInstance) commitGroups(g *group) {
	for ; g != nil; g = t.nextGroup() {
		if !t.isFenced() && (g.state != nil || !g.writes.IsEmpty()) {
			t.saveGroup(g)
		}
		for _, r := range g.replies {
			t.send(r)
		}
	}
}

// saveGroup kills the instance after any error, because later handlers have used the state.
func (t *typedInstance) saveGroup(g *group) {
	var err error
	if g.state == nil {
		err = t.record.CommitUnchanged(g.writes, g.linkSpans())
	} else {
		err = t.record.Commit(g.state, fenced.KeepAlarm, g.writes, g.linkSpans())
	}
	t.host.mu.Lock() // no call begins between the refusals and the fence
	defer t.host.unlock()
	if fenced.IsFull(err) {
		t.refuseCallsAsFull(func(*attempt) bool { return true }) // those of earlier saves are answered
	}
	_ = t.afterSave(err) // the fence makes the replies indeterminate
}

// linkSpans returns the parent for the span of the save, and links the other calls to it.
func (g *group) linkSpans() *tracing.RequestSpan {
	sampled := slices.IndexFunc(g.replies, func(r heldReply) bool { return r.span.SpanContext().IsSampled() })
	parent := g.replies[max(sampled, 0)].span
	for _, r := range g.replies {
		r.span.LinkTo(parent)
	}
	return parent
}

// nextGroup removes the group that has ended, and returns the next one, or nil.
func (t *typedInstance) nextGroup() *group {
	t.host.mu.Lock()
	defer t.host.unlock()
	defer t.wake()
	if t.isFenced() {
		t.groupErr = cmp.Or(t.record.Failure(), errEnded)
	}
	close(t.groups[0].done)
	t.groups = slices.Delete(t.groups, 0, 1)
	if len(t.groups) > 0 {
		return t.groups[0]
	}
	t.unsaved = nil
	return nil
}

// send answers a call, with indeterminate if the instance is fenced.
func (t *typedInstance) send(r heldReply) {
	o := t.outcomeOfEncoded(r.reply, nil)
	o.isRefusal = r.isRefusal && o.verdict == succeeded
	if r.span != nil {
		endSpan(r.span, o.result())
	}
	t.host.mu.Lock()
	defer t.host.unlock()
	t.reply(r.call, o)
	if r.call.release() != nil {
		t.wake()
	}
}

// Flush waits until the changes of all finished handlers are saved. It does nothing without Batch,
// and for a nil instance.
func (t *typedInstance) Flush(ctx context.Context) error {
	if t == nil || !t.host.code.Batch {
		return nil
	}
	t.host.mu.Lock()
	groups := slices.Clone(t.groups)
	t.host.unlock()
	for _, g := range groups {
		select {
		case <-g.done:
		case <-ctx.Done():
			return cmp.Or(t.record.Failure(), context.Cause(ctx))
		}
	}
	t.host.mu.Lock()
	defer t.host.unlock()
	return t.groupErr
}
