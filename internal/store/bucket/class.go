package bucket

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/capacity"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file gives each write its paxos.Class. Clients send none, so the node that serves a request
// recognizes the operation by its key, its ties and the entry that it replaces.

// SessionTag is the first element of a session's key.
const SessionTag = etf.Atom("paxos_kv_sessions")

var hasSessionTag, _ = term.Prefix(etf.Tuple{SessionTag}) // the prefix is valid

// classify sets the class of a write that has none, as far as the request shows it, and marks one
// of an internal key. It reports whether the stored data may justify another class.
func classify(r *paxos.Request) (dependsOnData bool) {
	r.Internal = r.Internal || isInternal(r.Key)
	if r.Class != paxos.ClassData || r.Kind != paxos.Put && r.Kind != paxos.Swap {
		return false
	}
	r.Class = classOf(r.Key, r.Value, r.Ties)
	if r.Class != paxos.ClassData || r.Kind == paxos.Put && len(r.Ties) == 0 {
		return false
	}
	return entitykey.IsRecordKey(TermOf(r.Key)) || r.Kind == paxos.Swap && len(r.Value) <= capacity.MaxUpkeepBytes
}

// classOf returns the class of a write that creates an entry.
func classOf(key paxos.Key, value paxos.Value, ties []paxos.Tie) paxos.Class {
	switch {
	case isInternal(key): // each bucket, node and running transaction has a few
		return paxos.ClassRelease
	case len(ties) == 0, paxos.StoredBytes(key, &paxos.Entry{Value: value, Ties: ties}) > capacity.MaxUpkeepBytes:
		return paxos.ClassData
	case entitykey.ServesHosting(TermOf(key)):
		return paxos.ClassRecovery
	case slices.ContainsFunc(ties, isTieOfLock), paxos.Deadline(ties) != paxos.Forever && hasSessionTag(string(TermOf(key))):
		return paxos.ClassUpkeep
	}
	return paxos.ClassData
}

// isTieOfLock reports whether a tie is to a process, a node, or a key other than a generation.
func isTieOfLock(tie paxos.Tie) bool { return tie.Kind != paxos.TieTime && !IsGeneration(tie) }

// classOfSwap returns the class of a swap that replaces cur.
func classOfSwap(r *paxos.Request, cur *paxos.Entry) paxos.Class {
	if entitykey.IsRecordKey(TermOf(r.Key)) && changesOnlyOwner(cur.Value, r.Value) {
		return paxos.ClassRecovery // an entity that cannot be claimed can be neither read nor deleted
	}
	if r.ReplacesTies || slices.ContainsFunc(r.Ties, func(tie paxos.Tie) bool { return tie.Kind != paxos.TieTime }) {
		return paxos.ClassData // classify has seen all its ties
	}
	return classOf(r.Key, r.Value, cur.Ties)
}

// changesOnlyOwner reports whether a swap of an entity's record is a claim or a release.
func changesOnlyOwner(before, after paxos.Value) bool {
	old, oldErr := entitykey.ParseRecord(term.Raw(before))
	next, nextErr := entitykey.ParseRecord(term.Raw(after))
	isOtherOwner := old.Owner != next.Owner || old.Idle != next.Idle
	return oldErr == nil && nextErr == nil && isOtherOwner && old.Meta == next.Meta && bytes.Equal(old.State, next.State)
}

// needsReadsForClass calls classify, and reports whether r has to run through runByStoredData.
func (b *Bucket) needsReadsForClass(r *paxos.Request) bool {
	return classify(r) && b.store.Driver.IsShortOfRoom()
}

// runByStoredData runs a write whose class depends on the stored data. It reads that data only if
// the class matters: while there is little room, or after a refusal.
func (b *Bucket) runByStoredData(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) (paxos.Result, error) {
	d := b.store.Driver
	if d.IsShortOfRoom() {
		r.Class = b.readClass(ctx, r, p)
		return d.Begin(ctx, &b.scope, &r, p).Wait(ctx)
	}
	result, err := d.Begin(ctx, &b.scope, &r, p).Wait(ctx)
	if !errors.Is(err, status.ErrFull) {
		return result, err
	}
	r.Class = b.readClass(ctx, r, p)
	if r.Class == paxos.ClassData {
		return result, err
	}
	return d.Begin(ctx, &b.scope, &r, p).Wait(ctx)
}

// readClass returns the class of a swap, or of a put of an entity's record. If a read fails, the
// write is data.
func (b *Bucket) readClass(ctx context.Context, r paxos.Request, p driver.WithoutQuorum) paxos.Class {
	if r.Kind == paxos.Put {
		if b.startsReceiver(ctx, &r) {
			return paxos.ClassRecovery
		}
		return paxos.ClassData
	}
	var cur *paxos.Entry
	b.store.Driver.View(func(v machine.View) { cur = v.Entry(r.Key) })
	needsValue := entitykey.IsRecordKey(TermOf(r.Key))
	if cur == nil || cur.Rev != r.Rev || needsValue && cur.IsStub() {
		found, _ := b.run(ctx, paxos.Request{Kind: paxos.Get, Key: r.Key, WithoutValue: !needsValue}, p)
		cur = found.Entry
	}
	if !cur.Live() || cur.Rev != r.Rev {
		return paxos.ClassData
	}
	return classOfSwap(&r, cur)
}
