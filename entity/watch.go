package entity

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Watch iterates over the saved states of an entity: the current one, and then each change. The
// state is nil while the entity has none, as before its first save and after its deletion. The
// caller may keep and modify each state.
//
// Watch starts no entity, and the node needs no host. It ignores moves, alarms, and the fields that
// S lacks. States arrive in the order of their saves. A slow or partitioned caller skips some, but
// always gets the latest. Without a quorum, Watch waits.
//
// A state that does not fit S yields term.ErrMisfit, and an unreadable record paxoskv.ErrRefused;
// the loop may continue after both. Any other error is the last value: the cause of ctx, or an
// error of paxoskv.Store.Watch, such as paxoskv.ErrClosed when the store stops, or
// paxoskv.ErrDamaged if the record is lost.
func (t *Type[S]) Watch(ctx context.Context, kv *paxoskv.Store, id string) iter.Seq2[*S, error] {
	return func(yield func(*S, error) bool) {
		var states stateChanges[S]
		err := followKey(ctx, kv, entitykey.RecordKey(etf.Atom(t.Name), id), func(record term.Raw) bool {
			state, isNew, err := states.next(record)
			return !isNew || yield(state, t.wrap(id, err))
		})
		if err != nil {
			yield(nil, t.wrap(id, fmt.Errorf("cannot watch the state: %w", err)))
		}
	}
}

// followKey passes the values of a key to visit, and nil while it has none. It may repeat a value.
// It returns nil once visit returns false, and otherwise why the watch has ended.
func followKey(ctx context.Context, kv *paxoskv.Store, key any, visit func(term.Raw) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	events, err := kv.Bucket(bucket.DefaultBucket).Watch(ctx, key)
	if err != nil {
		return err
	}
	var value term.Raw
	isKnown := false // only Current shows that a key without an event is absent
	for e := range events {
		switch {
		case e.Kind == paxoskv.Chosen, e.Kind == paxoskv.Erased:
			value = e.Raw
		case e.Kind == paxoskv.Missed && e.Key == nil:
			value, isKnown = nil, false
		case e.Kind == paxoskv.Current:
			isKnown = true
		case e.Kind == paxoskv.Damaged:
			return e.Err()
		}
		if isKnown && !visit(value) {
			return nil
		}
	}
	return cmp.Or(context.Cause(ctx), kv.Err(), paxoskv.ErrClosed)
}

// stateChanges finds the changes of the state in the successive records of an entity.
type stateChanges[S any] struct {
	hasBegun bool
	// stored is the last state, or the whole record if that was unreadable.
	stored term.Raw
	// loaded is the encoding of the last S, or nil. Unlike stored, it depends neither on unknown
	// fields nor on the runtime that has written the record.
	loaded term.Raw
}

// next returns the state in a record, and reports whether the result differs from the previous one.
// record is nil if it is absent.
func (c *stateChanges[S]) next(record term.Raw) (state *S, isNew bool, err error) {
	var r entitykey.Record
	if record != nil {
		r, err = entitykey.ParseRecord(record)
	}
	stored := r.State
	if err != nil {
		stored = record
	}
	if c.hasBegun && bytes.Equal(stored, c.stored) {
		return nil, false, nil
	}
	previous := c.loaded
	*c = stateChanges[S]{hasBegun: true, stored: stored}
	if err != nil || stored == nil {
		return nil, true, err
	}
	state = new(S)
	if err := statemerge.Elixir.Decode(stored, state); err != nil {
		return nil, true, fmt.Errorf("cannot load the state: %w", err)
	}
	c.loaded, err = statemerge.Elixir.Encode(state)
	return state, err != nil || !bytes.Equal(c.loaded, previous), nil
}
