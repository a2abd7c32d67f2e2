package entity

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"reflect"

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
// Watch starts no entity, and the node needs no host. It ignores moves, alarms, and the unknown
// fields that a host would keep. States arrive in the order of their saves. A slow or partitioned
// caller skips some, but always gets the latest. Without a quorum, Watch waits.
//
// Watch loads and migrates a state as a host does. One that does not fit S or has a higher Version
// yields term.ErrMisfit, a failed migration its cause, and an unreadable record paxoskv.ErrRefused;
// the loop may continue after these. Any other error is the last value: that of invalid Migrations,
// the cause of ctx, or an error of paxoskv.Store.Watch, such as paxoskv.ErrClosed when the store
// stops, or paxoskv.ErrDamaged if the record is lost.
func (t *Type[S]) Watch(ctx context.Context, kv *paxoskv.Store, id string) iter.Seq2[*S, error] {
	return func(yield func(*S, error) bool) {
		states := stateChanges[S]{schema: t.schema()}
		err := states.schema.Validate(reflect.TypeFor[S]())
		if err == nil {
			err = followKey(ctx, kv, entitykey.RecordKey(etf.Atom(t.Name), id), func(record term.Raw) bool {
				state, isNew, err := states.next(record)
				return !isNew || yield(state, t.wrap(id, err))
			})
		}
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
	schema   statemerge.Schema
	hasBegun bool
	// stored is the last state, or the whole record if that was unreadable.
	stored  term.Raw
	version uint64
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
	if c.hasBegun && bytes.Equal(stored, c.stored) && r.Version == c.version {
		return nil, false, nil
	}
	previous := c.loaded
	*c = stateChanges[S]{schema: c.schema, hasBegun: true, stored: stored, version: r.Version}
	if err != nil || stored == nil {
		return nil, true, err
	}
	state = new(S)
	codec := statemerge.Codec{Mode: statemerge.Elixir}
	if err := codec.LoadVersion(stored, r.Version, c.schema, state); err != nil {
		return nil, true, fmt.Errorf("cannot load the state: %w", err)
	}
	c.loaded, err = statemerge.Elixir.Encode(state)
	return state, err != nil || !bytes.Equal(c.loaded, previous), nil
}
