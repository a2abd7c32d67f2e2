package bucket

import (
	"cmp"
	"context"
	"iter"
	"math"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// Entries is like Scan, but sorted by encoded key. No index has that order, so each chunk of the
// result costs a pass over all keys, unless a prefix selects few.
func Entries(ctx context.Context, b *Bucket, some *Selection) iter.Seq2[watch.Event, error] {
	return iterate(ctx, some, math.MaxInt, func() *Listing { return inOrder(b) })
}

func inOrder(b *Bucket) *Listing {
	l, order := List(b, paxos.Place{}), acceptor.NewOrdered(b.Prefix())
	l.find = func(ctx context.Context) error {
		l.keys = nil // free the previous chunk
		if l.surveyPrefix(ctx, func(a, b paxos.Place) int { return cmp.Compare(a.Key, b.Key) }) {
			return nil
		}
		for complete := false; !complete; {
			answers, err := l.readQuorum(ctx, order.From)
			if err != nil {
				return err
			}
			complete = order.Take(answers, l.wants)
		}
		last := false
		l.keys, last = order.Chunk()
		if last {
			l.until = EndOfListing
		}
		return nil
	}
	return l
}
