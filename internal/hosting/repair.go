package hosting

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/term"
)

// A restore and a host of release 0.4 write records without hints. The index is then marked stale,
// and one host derives the hints from all records.

// maintainIndex marks the index as stale when necessary, and repairs it if that is this host's
// task, until ctx is canceled.
func (t *tenure) maintainIndex(ctx context.Context) {
	h, key := t.host, entitykey.IndexKey(t.host.kind)
	repeatPass(ctx, h.indexChanged, func(periodic bool) error {
		if h.mayLackHints.Swap(false) {
			if _, err := t.records.overwrite(key, entitykey.Stale); err != nil {
				h.mayLackHints.Store(true)
				return err
			}
		}
		if h.isIndexComplete.Load() || h.members.Load().repairer() != h.self {
			return nil
		}
		a, err := t.records.put(key, entitykey.Stale)
		state := atom(term.Raw(a.Value))
		if err != nil || state == entitykey.Complete || state == entitykey.Partial && !periodic {
			return err
		}
		return t.repair(ctx, a.Rev)
	})
}

// suspectOldHosts records that hosts of release 0.4 may have run remembered entities.
func (h *Host) suspectOldHosts() {
	if h.Remember {
		h.mayLackHints.Store(true)
		h.indexChanged.send()
	}
}

// repair renews the hints of all records, and then swaps the state of the index. rev is that of the
// state before the scan, so the swap fails if the index was marked again meanwhile.
func (t *tenure) repair(ctx context.Context, rev paxos.Rev) error {
	h := t.host
	hadOldHost := h.members.Load().hasOld()
	all, err := bucket.WithPrefix(entitykey.RecordsOf(h.kind))
	if err == nil {
		err = forEach(bucket.Scan(ctx, t.bucket, all), t.records.renewHintsOf)
	}
	if err != nil {
		return err
	}
	state := entitykey.Complete
	if h.Remember && (hadOldHost || h.members.Load().hasOld()) {
		state = entitykey.Partial
	}
	_, err = t.records.store.swap(ctx, entitykey.IndexKey(h.kind), rev, state)
	return err
}

// renewHintsOf renews the hints that a listed record needs.
func (rs *records) renewHintsOf(e watch.Event) error {
	_, id, isRecord := entitykey.ParseRecordKey(bucket.TermOf(e.Key))
	r, err := entitykey.ParseRecord(term.Raw(e.Entry.Value))
	if !isRecord || err != nil {
		return nil // this host could not start the entity
	}
	if r.Alarm.IsSet() {
		_, err = rs.renewHint(r.Alarm.Hint(id))
	}
	if err == nil && rs.remember && !r.Idle {
		_, err = rs.renewHint(entitykey.Remembered(id))
	}
	return err
}
