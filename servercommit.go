package paxoskv

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/request"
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
	keys := slices.Clone(tx.keys)
	commit := s.fixed(request.CommitCall(steps).With(request.OptWhy), err)
	return Request[struct{}]{commit, func(_ request.Reply, err error) (struct{}, error) {
		if c, isFalse := request.FalseConditionOf(err); isFalse {
			err = &ConditionError{Key: keys[c.Step], Err: c.Err()}
		}
		return struct{}{}, err
	}}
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
