package fenced

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// RecordSteps is the number of steps that a transaction needs for its record.
const RecordSteps = 2

// Writes are the changes of receipts and messages that commit with a record. The zero value has
// none.
type Writes struct {
	steps []bucket.Step
	// Size is their share of the transaction's size.
	Size txn.Size
	// LongestKey is the size of the longest encoded key.
	LongestKey int
	// setTimers need their index keys before the transaction, and endedTimers lose them after it.
	setTimers, endedTimers []entitykey.Ticket
	// onCommit has the functions of OnCommit.
	onCommit []func()
}

// Steps returns the number of steps.
func (w *Writes) Steps() int { return len(w.steps) }

// IsEmpty reports whether a save needs no transaction.
func (w *Writes) IsEmpty() bool { return len(w.steps) == 0 }

// add appends a step. value is nil unless it writes one.
func (w *Writes) add(s bucket.Step, key, value etf.Term) {
	encoded, _ := term.Key(key) // this package has built both terms
	s.Key, w.LongestKey = term.Raw(encoded), max(w.LongestKey, len(encoded))
	if s.Kind.Writes() { // a condition has the key of a write
		w.Size.Counted += bucket.DefaultPrefixBytes + len(encoded)
	}
	if value != nil {
		encoded, _ = term.Encode(value)
		s.Value = term.Raw(encoded)
		w.Size.Counted += len(encoded)
	}
	w.steps = append(w.steps, s)
}

// AddReceipt creates the receipt of a keyed call or its fingerprint, which expires at a time in
// Unix milliseconds.
func (w *Writes) AddReceipt(key etf.Term, content []byte, expiresAt int64) {
	w.createUntil(key, content, expiresAt)
}

// KeepRejected creates the key of a rejected message, which expires like a receipt.
func (w *Writes) KeepRejected(t entitykey.Ticket, value etf.Term, expiresAt int64) {
	w.createUntil(t.RejectedKey(), value, expiresAt)
}

func (w *Writes) createUntil(key, value etf.Term, expiresAt int64) {
	deadline := []paxos.Tie{{Kind: paxos.TieTime, Deadline: expiresAt}}
	w.add(bucket.Step{Kind: txn.Create, Query: bucket.Query{Ties: deadline}}, key, value)
}

// Post creates a message.
func (w *Writes) Post(m *entitykey.Message) { w.add(bucket.Step{Kind: txn.Create}, m.Key(), m.Value()) }

// Consume deletes a handled message, provided that it still has the rev that the instance has read.
func (w *Writes) Consume(t entitykey.Ticket, rev paxos.Rev, valueBytes int) {
	w.add(bucket.Step{Kind: txn.IfRev, Rev: rev}, t.Key(), nil)
	w.Cancel(t, valueBytes)
}

// Cancel deletes a message, if it exists.
func (w *Writes) Cancel(t entitykey.Ticket, valueBytes int) {
	w.add(bucket.Step{Kind: txn.Delete}, t.Key(), nil)
	w.Size.Counted += valueBytes
}

// SetTimer marks a posted message as a timer of the record's entity. The commit must save a state.
func (w *Writes) SetTimer(t entitykey.Ticket) {
	encoded, _ := term.Key(t.TimerKey()) // it is a term
	w.setTimers, w.LongestKey = append(w.setTimers, t), max(w.LongestKey, len(encoded))
}

// EndTimer marks a consumed or canceled message as one that may be such a timer.
func (w *Writes) EndTimer(t entitykey.Ticket) { w.endedTimers = append(w.endedTimers, t) }

// OnCommit adds a function that is called as soon as the transaction is known to have committed.
// It must not use the Record.
func (w *Writes) OnCommit(f func()) { w.onCommit = append(w.onCommit, f) }

// Append adds the writes of a later handler.
func (w *Writes) Append(later Writes) {
	w.steps, w.onCommit = append(w.steps, later.steps...), append(w.onCommit, later.onCommit...)
	w.setTimers, w.endedTimers = append(w.setTimers, later.setTimers...), append(w.endedTimers, later.endedTimers...)
	w.Size, w.LongestKey = w.Size.Plus(later.Size), max(w.LongestKey, later.LongestKey)
}
