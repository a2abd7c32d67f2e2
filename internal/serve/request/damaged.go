package request

import (
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// damaged is the reason for status.ErrDamaged. It always comes with its text, which names the key.
const damaged = etf.Atom("damaged")

// IsDamaged reports whether err is a Failure because of a lost entry.
func IsDamaged(err error) bool { return ReasonOf(err) == damaged }

// withDetail returns the Reason of {error, Reason}.
func withDetail(reason etf.Atom, err error) etf.Term {
	if reason == damaged {
		return etf.Tuple{reason, []byte(err.Error())}
	}
	return reason
}

// Failure returns the reply for the error of a listing. A page that begins with a lost entry is
// {error, {damaged, Text, Key, Next}}, so that the caller can continue after that key.
func (r Keys) Failure(err error, next []byte) etf.Term {
	if e, isDamaged := errors.AsType[*bucket.DamagedError](err); isDamaged && r.Paged {
		return r.lostPage(e, next)
	}
	return ReadError(err)
}

func (r Keys) lostPage(e *bucket.DamagedError, next []byte) etf.Term {
	key := r.Encoding.term(bucket.TermOf(e.Keys[0]))
	return tagged("error", tagged(damaged, []byte(e.Error()), key, cursorOrDone(next)))
}

// A LostPage is the page of a listing or a backup whose only key has a lost entry.
type LostPage struct {
	Key any
	// Text is the node's error message.
	Text string
	// Next is the cursor of the next page, or nil after the last page.
	Next []byte
}

// LostPageOf returns the page if err is one, or nil.
func LostPageOf(err error) *LostPage {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f.page
	}
	return nil
}

// lostPageFailure converts the elements after damaged.
func (r *reader) lostPageFailure(f []etf.Term) *Failure {
	page := &LostPage{Text: as[string](r, at(f, 0)), Key: as[any](r, at(f, 1))}
	page.Next, _ = as[any](r, at(f, 2)).([]byte)
	return &Failure{Reason: damaged, Text: page.Text, page: page}
}

// DamagedMessage returns the message that ends a watch of lost entries. It has the form of a loss,
// because older clients end a watch after no other:
//
//	{paxos_kv, Bucket, {lost, Key, Rev, {damaged, Text}}}
func DamagedMessage(bucketName string, e *bucket.DamagedError, enc Encoding) etf.Term {
	key := enc.term(bucket.TermOf(e.Keys[0]))
	return notification(bucketName, tagged("lost", key, rev(e.Entry.Rev), withDetail(damaged, e)))
}

// readLoss sets the cause of a message lost. It gives a DamagedMessage the name of watch.Damaged.
func (n *Notification) readLoss(reason any) {
	f := failureOf(reason)
	n.Err = f.StoreError()
	if f.Reason == damaged {
		n.Name = etf.Atom(watch.Damaged.String())
	}
}
