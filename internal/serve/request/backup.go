package request

import (
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// BackupPage is {backup, Opts}. Its entries have the form of those of Keys, and After is its
// cursor.
type BackupPage struct{ Keys }

func parseBackupPage(p *parsed) (Request, error) {
	return BackupPage{Keys{Target: p.Target, Some: p.Some, After: p.After, Entries: true, Ties: true, Encoding: p.encoding}}, nil
}

// Reply returns {ok, Saved, Outdated, Next}. Next is the cursor of the next page, or done. The
// page of a lost entry is an error, as in a listing, so an older command cannot omit it unnoticed.
func (r BackupPage) Reply(page bucket.BackupPage) etf.Term {
	if page.Lost != nil {
		return r.lostPage(page.Lost, page.Next)
	}
	outdated := make(etf.List, len(page.Outdated))
	for i, key := range page.Outdated {
		outdated[i] = r.Encoding.term(bucket.TermOf(key))
	}
	var next etf.Term = page.Next
	if page.Next == nil {
		next = etf.Atom("done")
	}
	return tagged("ok", r.list(page.Entries), outdated, next)
}

// Failure returns the reply for an error. Its reason is expired if the backup was interrupted.
func (BackupPage) Failure(err error) etf.Term {
	if errors.Is(err, txn.ErrBackupInterrupted) {
		err = status.ErrExpired
	}
	return ReadError(err)
}

// BackupCall returns the request for a page of a backup. SavedPageOf reads the reply.
func BackupCall() Call { return query(bucket.Acceptor, "backup") }

// SavedPage is a page of a backup.
type SavedPage struct {
	// Outdated has the keys whose entries on earlier pages must be discarded.
	Outdated []any
	Entries  []Entry
	// Lost is set on a page without other keys. The earlier entries of its key must be discarded.
	Lost *LostPage
	// Next is the cursor of the next page, or nil after the last page.
	Next []byte
}

// SavedPageOf reads the reply to a BackupCall.
func SavedPageOf(reply Reply, err error) (SavedPage, error) {
	if lost := LostPageOf(err); lost != nil {
		return SavedPage{Lost: lost, Next: lost.Next}, nil
	}
	return result(reply, err, func(r *reader, f []etf.Term) (page SavedPage) {
		for _, element := range Elements(at(f, 0)) {
			e := Elements(element)
			page.Entries = append(page.Entries, r.listed(at(e, 0), at(e, 1), at(e, 2), at(e, 3)))
		}
		for _, key := range Elements(at(f, 1)) {
			page.Outdated = append(page.Outdated, as[any](r, key))
		}
		page.Next, _ = as[any](r, at(f, 2)).([]byte)
		return page
	})
}
