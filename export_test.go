package paxoskv

import (
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Silence sets the silence timeout, for which Start has no public option.
func Silence(timeout time.Duration) StartOption {
	return startOption(func(o *startOptions) { o.node.Links.Silence = timeout })
}

// Internals returns the node's store behind a handle from Start or Of.
func Internals(s *Store) *bucket.Store { return s.on }

// Intents returns the number of an actor's intents that have not ended.
func Intents(p gen.Process) (n int) {
	intents.Lock()
	defer intents.Unlock()
	for at, all := range intents.of {
		if at.actor == p.Context() {
			n += len(all)
		}
	}
	return n
}
