package messages

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// Ends watches messages of any kind, and reports each once, when its key is absent. That is not
// linearizable, so it only prompts a check.
type Ends interface {
	Add(tickets []Ticket)
	// Next fails only when ctx is canceled or the bucket has stopped.
	Next(ctx context.Context) ([]Ticket, error)
	Close()
}

type storeEnds struct {
	bucket   *bucket.Bucket
	absences *bucket.Absences
}

// WatchEnds returns a watch without messages. The caller must close it.
func (s Store) WatchEnds() Ends {
	absences := bucket.WatchAbsences(s.Bucket)
	absences.OutlastRequests() // a drain still runs messages
	return storeEnds{s.Bucket, absences}
}

func (e storeEnds) Add(tickets []Ticket) {
	keys := make([]paxos.Key, 0, len(tickets))
	for _, t := range tickets {
		if key, err := e.bucket.Key(t.Key()); err == nil { // a check or a listing has used the key
			keys = append(keys, key)
		}
	}
	e.absences.Add(keys)
}

func (e storeEnds) Next(ctx context.Context) ([]Ticket, error) {
	keys, err := e.absences.Next(ctx)
	tickets := make([]Ticket, len(keys))
	for i, key := range keys {
		tickets[i], _ = entitykey.ParseMessageKey(bucket.TermOf(key)) // Add has encoded it
	}
	return tickets, err
}

func (e storeEnds) Close() { e.absences.Close() }
