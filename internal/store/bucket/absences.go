package bucket

import (
	"context"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

// Absences watches many keys, and reports each once, when it has no value. Like any event, that
// report is not linearizable. Only one goroutine may call Next.
type Absences struct {
	watchScope
	*driver.Absences
}

// WatchAbsences returns a watch without keys. The caller must close it.
func WatchAbsences(b *Bucket) *Absences {
	return &Absences{scopeOf(b), b.Store().Driver.NewAbsences(b.Prefix())}
}

// Next waits for absent keys, and removes them from the watch. It returns the errors of
// Subscription.Next.
func (a *Absences) Next(ctx context.Context) ([]paxos.Key, error) {
	for !a.isStopping() {
		if keys := a.Take(); len(keys) > 0 {
			return keys, nil
		}
		if err := a.await(ctx, a.Wake); err != nil {
			return nil, err
		}
	}
	return nil, stopstate.ErrStopping
}
