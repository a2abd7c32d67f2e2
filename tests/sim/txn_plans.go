package sim

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/tests/support/linear"
)

// txnPlan is a random transaction. Keys are indexes of txnCall.keys.
type txnPlan struct {
	call *txnCall
	// reads is empty unless the transaction is interactive.
	reads []int
	steps []plannedStep
	// refuses makes the plan return errRefused. Its reads must still be consistent.
	refuses bool
	// hasCreate prevents a second Create: inWorld could not order two calls of ResolveTies.
	hasCreate bool
}

// plannedStep is a step without its value. expected is the entry that its condition names, or nil.
type plannedStep struct {
	kind     txn.Kind
	key      int
	expected *paxos.Entry
	ties     []paxos.Tie
}

var errRefused = errors.New("the plan has refused")

// drawTransaction makes c a commit, or an interactive transaction that may only read.
func (c *txnCall) drawTransaction() {
	r := c.on.w.cli
	isInteractive := r.IntN(3) > 0
	isReadOnly := isInteractive && r.IntN(4) == 0
	p := &txnPlan{call: c, refuses: isReadOnly && r.IntN(2) == 0}
	for _, key := range r.Perm(len(c.keys))[:min(2+r.IntN(3), len(c.keys))] {
		isWritten := !isReadOnly && r.IntN(3) > 0
		switch {
		case isReadOnly, isInteractive && r.IntN(5) > 0:
			p.reads = append(p.reads, key)
		case !isWritten, r.IntN(4) == 0:
			p.drawCondition(key)
		}
		if isWritten {
			p.drawWrite(key)
		}
	}
	c.run = p.run
}

// drawCondition adds a condition on the last entry of a key that a client has received.
func (p *txnPlan) drawCondition(key int) {
	w := p.call.on.w
	s := plannedStep{kind: txn.IfRev, key: key, expected: w.txns.seen[key]}
	if s.expected != nil && w.cli.IntN(3) > 0 {
		s.kind = txn.IfHeld
	}
	p.steps = append(p.steps, s)
}

func (p *txnPlan) drawWrite(key int) {
	w := p.call.on.w
	s := plannedStep{kind: txn.Set, key: key}
	switch n := w.cli.IntN(5); {
	case n == 0:
		s.kind = txn.Delete
	case n < 3 && w.txns.seen[key] == nil && !p.hasCreate:
		p.hasCreate = true
		s.kind, s.ties = txn.Create, p.call.drawTies(key)
	}
	p.steps = append(p.steps, s)
}

// run runs the transaction. A refusal or a false condition is a result, and is recorded as a read.
func (p *txnPlan) run(ctx context.Context) error {
	c, store := p.call, p.call.on.store
	var reads []paxos.Key
	for _, key := range p.reads {
		reads = append(reads, c.keys[key])
	}
	err := store.node.Run(ctx, store, reads, p.plan)
	if e, isFalse := errors.AsType[*txn.ConditionError](err); isFalse {
		c.Conditions, c.Writes = p.steps[e.Step].afterFailure(e.Err), nil
		return nil
	}
	if errors.Is(err, errRefused) {
		return nil
	}
	return err
}

// plan is the txn.Plan. It replaces what the call has recorded about the previous attempt.
func (p *txnPlan) plan(entries []*paxos.Entry) (steps []txn.Step, err error) {
	c := p.call
	c.plans++
	c.Conditions, c.Writes = nil, nil
	for i, key := range p.reads {
		c.recordRead(key, entries[i])
	}
	if p.refuses {
		return nil, errRefused
	}
	for _, s := range p.steps {
		step := txn.Step{Kind: s.kind, Key: c.keys[s.key], Ties: s.ties}
		if s.expected != nil {
			step.Rev, step.Token = s.expected.Rev, s.expected.Since().Counter
		}
		if s.kind == txn.Set || s.kind == txn.Create {
			step.Value = c.newValue(s.key)
		}
		if s.kind != txn.Set && s.kind != txn.Delete {
			c.Conditions = append(c.Conditions, s.condition())
		}
		if s.kind.Writes() {
			c.Writes = append(c.Writes, linear.Write{Key: s.key, Value: step.Value})
		}
		steps = append(steps, step)
	}
	return steps, nil
}

func (s plannedStep) condition() linear.Condition {
	c := hasEntry(s.key, s.expected)
	c.InTenure = s.kind == txn.IfHeld
	return c
}

// afterFailure returns what the error of the step shows about its key. Another rev shows only that
// there is an entry, because an abort changes the rev and keeps the value.
func (s plannedStep) afterFailure(err error) []linear.Condition {
	if s.kind == txn.IfHeld {
		return []linear.Condition{{Key: s.key, Value: s.expected.Value, InTenure: true, IsFalse: true}}
	}
	return []linear.Condition{{Key: s.key, IsFalse: errors.Is(err, status.ErrChanged)}}
}
