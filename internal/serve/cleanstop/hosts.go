package cleanstop

import (
	"context"
	"math"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// drainGrace is how long hosts that still serve get to begin their drain. The signals to stop
	// several nodes do not arrive together, and a BEAM supervisor stops one kind after the other.
	drainGrace = 2 * time.Second
	// listTimeout bounds a listing of the host keys.
	listTimeout = time.Second
)

// hostActivity follows the keys of the cluster's hosts and singletons during a clean stop.
type hostActivity struct {
	// fewest is the lowest number of keys so far. changedAt is when it last fell, or a host
	// drained.
	fewest    int
	changedAt time.Time
}

// mayDrain reports whether a host is draining, or may be about to.
func (a *hostActivity) mayDrain(ctx context.Context, s *bucket.Store) bool {
	keys, draining, err := countHosts(ctx, s)
	switch {
	case err != nil && a.changedAt.IsZero(): // there may be any number of hosts
		a.fewest, a.changedAt = math.MaxInt, time.Now()
	case err != nil: // the last result stays valid for drainGrace
	case keys == 0:
		return false
	case draining, a.changedAt.IsZero(), keys < a.fewest:
		a.fewest, a.changedAt = keys, time.Now()
	}
	return time.Since(a.changedAt) < drainGrace
}

// countHosts counts the keys of hosts and singletons, and reports whether one of them is draining.
func countHosts(ctx context.Context, s *bucket.Store) (keys int, draining bool, _ error) {
	b := s.Bucket(bucket.DefaultBucket)
	if b == nil || len(s.Driver.Peers().Connections()) == 0 {
		return 0, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	for _, prefix := range []etf.Term{entitykey.AllHosts(), etf.Tuple{coord.SingletonModule}} {
		some, _ := bucket.WithPrefix(prefix) // both prefixes are valid
		for e, err := range bucket.Scan(ctx, b, some) {
			if err != nil {
				return 0, false, err
			}
			key := bucket.TermOf(e.Key)
			if _, isInfo := entitykey.ParseInfoKey(key); isInfo || entitykey.IsIndexKey(key) {
				continue
			}
			keys++
			_, isHost := entitykey.ParseHostKey(key)
			draining = draining || isHost && entitykey.HostState(term.Raw(e.Entry.Value)) == entitykey.Draining
		}
	}
	return keys, draining, nil
}
