package hosting

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// A restore and a host of release 0.4 write records without hints. The index is then marked stale,
// and one host derives the hints from all records.

// maintainIndex marks the index as stale when necessary, and repairs it if that is this host's
// task, until ctx is canceled.
func (m *mandate) maintainIndex(ctx context.Context) {
	h := m.host
	repeatPass(ctx, h.indexChanged, func(periodic bool) error {
		if h.mayLackHints.Swap(false) {
			if err := m.records.MarkIndexStale(); err != nil {
				h.mayLackHints.Store(true)
				return err
			}
		}
		if h.isIndexComplete.Load() || h.members.Load().repairer() != h.self {
			return nil
		}
		e, err := m.records.IndexState()
		state := atom(term.Raw(e.Value))
		if err != nil || state == entitykey.Complete || state == entitykey.Partial && !periodic {
			return err
		}
		return m.repair(ctx, e.Rev)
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
func (m *mandate) repair(ctx context.Context, rev paxos.Rev) error {
	h := m.host
	hadOldHost := h.members.Load().hasOld()
	all, err := bucket.WithPrefix(entitykey.RecordsOf(h.kind))
	if err == nil {
		err = forEach(bucket.Scan(ctx, m.bucket, all), m.records.RenewHintsOf)
	}
	hasLostRecords := errors.Is(err, status.ErrDamaged) // a periodic repair reads them again
	if err != nil && !hasLostRecords {
		return err
	}
	state := entitykey.Complete
	if hasLostRecords || h.Remember && (hadOldHost || h.members.Load().hasOld()) {
		state = entitykey.Partial
	}
	return m.records.SwapIndexState(ctx, rev, state)
}
