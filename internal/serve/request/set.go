package request

import (
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// The requests that change keys without a rev. No window fences them, so a client must not repeat
// one after an attempt whose outcome is unknown, unless its caller asks for that.
type (
	// Set is {set, Key, Value, Opts}. Its reply is that of a swap.
	Set struct{ Change }
	// DeleteKey is {delete_key, Key, Opts}. Its reply is that of a delete.
	DeleteKey struct{ Change }
	// DeletePrefix is {delete_prefix, Prefix, Opts}. Query.Key is the prefix.
	DeletePrefix struct {
		Change
		// Paged requests one page, starting at the cursor After.
		Paged bool
		After []byte
	}
)

func parseSet(p *parsed) (Request, error) {
	p.Query.Value = p.tuple[2]
	return Set{p.change()}, nil
}

func parseDeleteKey(p *parsed) (Request, error) { return DeleteKey{p.change()}, nil }

func parseDeletePrefix(p *parsed) (Request, error) {
	return DeletePrefix{p.change(), p.Paged, p.After}, nil
}

// Reply returns the reply to a set with this result. locked has no text, because {locked, Value} is
// the reply to a lock.
func (r Set) Reply(a bucket.Answer, err error) etf.Term {
	if errors.Is(err, status.ErrLocked) {
		return Error(err)
	}
	return r.Change.Reply(a, err)
}

// Reply returns {ok, Deleted, Kept}, or the error.
func (r DeletePrefix) Reply(count bucket.Deletion, err error) etf.Term {
	if err != nil {
		return r.Change.Reply(bucket.Answer{}, err)
	}
	return etf.Tuple{etf.Atom("ok"), count.Deleted, count.Kept}
}

// DeletionOf reads the reply to a DeletePrefixCall.
func DeletionOf(reply Reply, err error) (bucket.Deletion, error) {
	return result(reply, err, (*reader).deletion)
}

func (r *reader) deletion(f []etf.Term) bucket.Deletion {
	return bucket.Deletion{Deleted: as[int](r, at(f, 0)), Kept: as[int](r, at(f, 1))}
}

// Page returns {ok, Deleted, Kept, Next}, or the error. Next is a cursor, or done.
func (r DeletePrefix) Page(page bucket.DeletedPage, err error) etf.Term {
	if err != nil {
		return r.Reply(page.Deletion, err)
	}
	return etf.Tuple{etf.Atom("ok"), page.Deleted, page.Kept, cursorOrDone(page.Next)}
}

// DeletedPageOf reads the reply to a DeletePrefixCall with OptPage.
func DeletedPageOf(reply Reply, err error) (bucket.DeletedPage, error) {
	return result(reply, err, func(r *reader, f []etf.Term) (page bucket.DeletedPage) {
		page.Deletion = r.deletion(f)
		page.Next, _ = as[any](r, at(f, 2)).([]byte)
		return page
	})
}
