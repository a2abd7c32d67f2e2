package paxoskv

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
)

// Txn returns an empty transaction for [Servers.Commit]. Without [Servers.Text] it is the zero Txn.
func (s Servers) Txn() *Txn { return &Txn{view: *s.view()} }

// Commit returns the request for [Txn.Commit] of the steps that tx has now, in the bucket of s:
//
//	_, err := servers.Commit(servers.Txn().IfHeld("leader", token).Set("state", v)).Call(p)
//
// After [Servers.Text], the error is ErrInvalidValue unless tx also comes from a text handle.
//
// A false condition is a [*ConditionError]. Without a reply the error is ErrIndeterminate: do not
// send the request again then, unless its conditions prevent a second commit. Nodes of release 0.3
// and earlier fail with errors.ErrUnsupported.
func (s Servers) Commit(tx *Txn) Request[struct{}] {
	steps, err := encodeSteps(tx.steps)
	if s.text && !tx.view.text {
		err = fmt.Errorf("%w: the keys of the transaction are not text keys; start it with the method Txn of these servers", ErrInvalidValue)
	}
	keys, forms := slices.Clone(tx.keys), slices.Clone(tx.forms)
	if err != nil || len(forms) == 0 {
		return s.commit(steps, keys, err)
	}
	return inSteps(func(x *exchange) (struct{}, error) {
		return untilLocated(func() (struct{}, error) {
			located, err := s.locator(x).locateSteps(steps, forms, nil)
			return s.commit(located, keys, err).within(x)
		})
	})
}

// commit returns the request for encoded steps, which cannot be sent if err is set.
func (s Servers) commit(steps []bucket.Step, keys []any, err error) Request[struct{}] {
	commit := s.fixed(request.CommitCall(steps).With(request.OptWhy), err)
	return Request[struct{}]{call: commit, read: func(_ request.Reply, err error) (struct{}, error) {
		if c, isFalse := request.FalseConditionOf(err); isFalse {
			err = conditionError(keys, falseStep(steps, c), c.Err())
		}
		return struct{}{}, err
	}}
}

// falseStep returns the position of a false condition. A reply has only its key and its reason, so
// c.Step is the first step with that key, which may precede the IfHeld that locateSteps has added.
func falseStep(steps []bucket.Step, c request.FalseCondition) int {
	if !errors.Is(c.Err(), ErrErased) {
		return c.Step
	}
	return max(c.Step, slices.IndexFunc(steps, func(s bucket.Step) bool {
		return s.Kind == txn.IfHeld && bytes.Equal(s.Key.(term.Raw), steps[c.Step].Key.(term.Raw))
	}))
}

// encodeSteps returns a copy of steps whose keys and values are encoded, so that a request does not
// change with them.
func encodeSteps(steps []bucket.Step) ([]bucket.Step, error) {
	steps = slices.Clone(steps)
	for i := range steps {
		s := &steps[i]
		var keyErr, valueErr error
		s.Key, keyErr = encodePart("key", s.Key)
		s.Value, valueErr = encodePart("value", s.Value)
		if err := cmp.Or(keyErr, valueErr, s.Err, bucket.CheckTTL(s.Ties...)); err != nil {
			return nil, fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return steps, nil
}
