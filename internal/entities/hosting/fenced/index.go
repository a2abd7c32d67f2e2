package fenced

import (
	"context"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// MarkIndexStale records that hints may be missing. It gives the state of the index a new rev, so a
// repair that is in progress fails.
func (rs *Records) MarkIndexStale() error {
	_, err := rs.overwrite(entitykey.IndexKey(rs.mandate.Kind), entitykey.Stale)
	return err
}

// IndexState returns the entry with the state of the index, which starts as stale.
func (rs *Records) IndexState() (paxos.Entry, error) {
	a, err := rs.put(entitykey.IndexKey(rs.mandate.Kind), entitykey.Stale)
	return a.Entry, err
}

// SwapIndexState replaces one rev of the state of the index.
func (rs *Records) SwapIndexState(ctx context.Context, rev paxos.Rev, state etf.Atom) error {
	_, err := rs.store.swap(ctx, entitykey.IndexKey(rs.mandate.Kind), rev, state)
	return err
}

// RenewHintsOf renews the hints that a listed record needs.
func (rs *Records) RenewHintsOf(e watch.Event) error {
	_, id, isRecord := entitykey.ParseRecordKey(bucket.TermOf(e.Key))
	r, err := entitykey.ParseRecord(term.Raw(e.Entry.Value))
	if !isRecord || err != nil {
		return nil // this host could not start the entity
	}
	if r.Alarm.IsSet() {
		_, err = rs.renewHint(r.Alarm.Hint(id), rs.storedFailure(id, r.Alarm))
	}
	if err == nil && rs.mandate.Remember && !r.Idle {
		_, err = rs.renewHint(entitykey.Remembered(id), entitykey.Failure{})
	}
	return err
}
