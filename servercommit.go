package paxoskv

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/request"
)

// Commit returns the request for [Txn.Commit] of the steps that tx has now, in the bucket of s. An actor without a store starts
// from the zero Txn:
//
//	_, err := servers.Commit(new(paxoskv.Txn).IfHeld("leader", token).Set("state", v)).Call(p)
//
// A false condition is a [*ConditionError]. Without a reply the error is ErrIndeterminate: do not send the request again then,
// unless its conditions prevent a second commit. Nodes of release 0.3 and earlier fail with errors.ErrUnsupported.
func (s Servers) Commit(tx *Txn) Request[struct{}] {
	steps, err := encodeSteps(tx.steps)
	keys := slices.Clone(tx.keys)
	commit := s.fixed(request.CommitCall(steps).With(request.OptWhy), err)
	return Request[struct{}]{commit, func(_ request.Reply, err error) (struct{}, error) {
		if c, isFalse := request.FalseConditionOf(err); isFalse {
			err = &ConditionError{Key: keys[c.Step], Err: c.Err()}
		}
		return struct{}{}, err
	}}
}

// encodeSteps returns a copy of steps whose keys and values are encoded, so that a request does not change with them.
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
