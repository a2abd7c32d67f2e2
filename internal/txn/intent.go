package txn

import (
	"context"
	"encoding/binary"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// An intent is the value of a key while a transaction locks it. Its entry has the ties of the entry that it replaces, and
// so continues the tenure, or else those of the entry to be created.
type intent struct {
	// record decides the transaction. It is zero if the transaction writes at most one key; the entry that replaces the
	// intent is then the decision.
	record record
	// patience selects how long other requests wait for the owner.
	patience patience
	// before and after are the values after an abort and after a commit. An empty one means no entry.
	before, after paxos.Value
}

// The second byte of a value that begins with paxos.IntentTag.
const (
	kindIntent = 'i'
	kindRecord = 'r'
)

// The encodings are part of disk format 6. Only nodes write them, under the checksums of frames and files.

func (in intent) encode() paxos.Value {
	rev := in.record.rev
	b := make([]byte, 0, 64+len(in.record.key)+len(rev.Proposer.Name)+len(in.before)+len(in.after))
	b = append(b, paxos.IntentTag, kindIntent, byte(in.patience))
	b = appendField(b, in.record.key)
	b = binary.AppendUvarint(b, rev.Counter)
	b = appendField(b, rev.Proposer.Name)
	b = binary.AppendUvarint(b, rev.Proposer.Incarnation)
	b = appendField(b, in.before)
	return paxos.Value(appendField(b, in.after))
}

func intentOf(e *paxos.Entry) (in intent) {
	in.patience = patience(e.Value[2])
	f := fields(e.Value[3:])
	in.record.key = paxos.Key(f.next())
	in.record.rev.Counter = f.number()
	in.record.rev.Proposer.Name = f.next()
	in.record.rev.Proposer.Incarnation = f.number()
	in.before = paxos.Value(f.next())
	in.after = paxos.Value(f.next())
	return in
}

func appendField[T ~string](b []byte, field T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}

// fields is the unread part of an encoded value.
type fields string

func (f *fields) number() uint64 {
	n, used := binary.Uvarint([]byte((*f)[:min(len(*f), binary.MaxVarintLen64)]))
	*f = (*f)[used:]
	return n
}

func (f *fields) next() string {
	n := f.number()
	field := (*f)[:n]
	*f = (*f)[n:]
	return string(field)
}

// Predecessor returns the entry that the intent e has replaced, or nil if the key had none. What preceded that entry is
// unknown. The transaction may have committed, so the entry may be outdated.
func Predecessor(e *paxos.Entry) *paxos.Entry {
	before := intentOf(e).before
	if before == "" {
		return nil
	}
	return &paxos.Entry{Rev: e.Prev, After: paxos.Unknown, Value: before, Ties: e.Ties, Lineage: &paxos.Lineage{Since: e.Since()}}
}

// resolution returns the swap or delete that replaces the intent e with the outcome of its transaction. It names the rev of
// the intent, so a late one changes nothing.
func resolution(key paxos.Key, e *paxos.Entry, committed bool) paxos.Request {
	in := intentOf(e)
	r := paxos.Request{Kind: paxos.Swap, Key: key, Rev: e.Rev, Value: in.before}
	if committed {
		r.Value = in.after
	}
	if r.Value == "" {
		r.Kind = paxos.Delete
	}
	return r
}

// resolve replaces the intent e with the outcome of its transaction, unless it has been replaced already. It returns the
// live entry that has resolved the intent if that is still known, or nil.
func resolve(ctx context.Context, keys Keys, key paxos.Key, e *paxos.Entry, committed bool) (*paxos.Entry, error) {
	result, err := runUntilKnown(ctx, keys, resolution(key, e, committed))
	next, err := liveEntry(result, err)
	if next == nil || !result.Mine && (next.Prev != e.Rev || next.Lineage == nil) {
		return nil, err
	}
	return next, nil
}
