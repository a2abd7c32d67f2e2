package fenced

import (
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// ErrNoRoomForRecord is the result of a claim if the entity has no record, and the cluster is full.
var ErrNoRoomForRecord = fmt.Errorf("%w: the cluster has no room for a new entity; delete data or add capacity", status.ErrFull)

// IsFull reports whether a write has changed nothing because the cluster is full.
func IsFull(err error) bool {
	return errors.Is(err, status.ErrFull) && !errors.Is(err, status.ErrIndeterminate)
}

// withdrawHint deletes a hint that was created for a refused save. Such hints would use up the room
// for locks. It waits for the result, because the next save may put the same hint.
func (rs *Records) withdrawHint(hint entitykey.Hint, rev paxos.Rev) {
	_, _, _ = rs.retry(func() (bucket.Answer, error) { return rs.store.swap(rs.ctx, hint.Key(rs.mandate.Kind), rev, nil) })
}

// remember renews the hint of a remembered entity after its claim. Without room for the hint, it
// releases the record as idle, because a wanted one must have its hint.
func (r *Record) remember() (err error) {
	r.rememberedHint, err = r.records.renewHint(entitykey.Remembered(r.id), entitykey.Failure{})
	if IsFull(err) {
		_ = r.replaceOwner(entitykey.Idle, true) // see its comment
	}
	return err
}
