package remote

import (
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// A listing is no snapshot, so it can miss both a timer and the next one that this posts.
func TestTimerThatHasRestartedADeletedEntityIsFound(t *testing.T) {
	t.Parallel()
	timer := entitykey.Ticket{Kind: etf.Atom("plans"), ID: "p"}
	for name, c := range map[string]struct {
		isRestarted      bool
		misses, listings int32
		want             []entitykey.Ticket
	}{
		"by a timer":  {true, 1, 2, []entitykey.Ticket{timer}},
		"by a caller": {true, 100, maxListings, nil},
		"not":         {false, 100, 1, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var listings atomic.Int32
			cluster := clusterOfFakes(t, remotetest.Windowed{Reply: func(message etf.Term) etf.Term {
				ok, done := etf.Atom("ok"), etf.Atom("done")
				switch isListing := remotetest.HasOption(message, "page"); {
				case isListing && listings.Add(1) <= c.misses:
					return etf.Tuple{ok, etf.List{}, done}
				case isListing:
					key, _ := term.Key(timer.Key())
					decoded, _ := term.Decode(key)
					return etf.Tuple{ok, etf.List{decoded}, done}
				case c.isRestarted:
					return etf.Tuple{ok, etf.Tuple{etf.Atom("idle"), 1}, remotetest.AnyRev, false}
				}
				return remotetest.Error("not_found")
			}})
			tickets, err := cluster.TicketsToDeleted(t.Context(), "plans", "p")
			require.NoError(t, err)
			require.Equal(t, c.want, tickets)
			require.Equal(t, c.listings, listings.Load())
		})
	}
}
