package remote

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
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
				switch isListing := remotetest.HasOption(message, "page"); {
				case isListing && listings.Add(1) <= c.misses:
					return lastPage()
				case isListing:
					return lastPage(timer.Key())
				case c.isRestarted:
					return idleRecord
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

// A host that drops thousands of messages replies too late, although it has deleted the record.
func TestMessagesAreDroppedAfterAnIndeterminateDeleteThatTookEffect(t *testing.T) {
	t.Parallel()
	const kind = etf.Atom("PaxosKV.Program") // a fake node has a server with this name
	timer := entitykey.Ticket{Kind: kind, ID: "p"}
	host := entitykey.HostKey(kind, etf.Pid{Node: "fake0@127.0.0.1", ID: 1, Creation: 1})
	for _, takesEffect := range []bool{true, false} {
		var isDeleted, isDropped atomic.Bool
		cluster := clusterOfFakes(t, remotetest.Windowed{Reply: func(message etf.Term) etf.Term {
			isForMessages := strings.Contains(term.Format(message), "paxos_kv_entity_mail")
			isDelete := strings.HasPrefix(term.Format(message), "{delete,")
			switch isListing := !isDelete && remotetest.HasOption(message, "page"); {
			case isListing && !isForMessages:
				return lastPage(etf.Tuple{host, entitykey.Serving, remotetest.AnyRev, etf.List{}})
			case isListing && isDropped.Load():
				return lastPage()
			case isListing:
				return lastPage(timer.Key())
			case isDelete && isForMessages:
				isDropped.Store(true)
				return etf.Atom("ok")
			case isDelete:
				isDeleted.Store(takesEffect)
				return remotetest.Error("indeterminate")
			case isDeleted.Load() && !isForMessages:
				return remotetest.Error("not_found")
			}
			return idleRecord
		}})
		dropped, err := cluster.DeleteEntityAndMessages(t.Context(), kind, "p")
		require.Equal(t, takesEffect, isDropped.Load(), err)
		if takesEffect {
			require.NoError(t, err)
			require.Equal(t, 1, dropped)
		} else {
			require.True(t, isUnknown(err), err)
		}
	}
}

// idleRecord is the reply to a read of an entity that does not run.
var idleRecord = etf.Tuple{etf.Atom("ok"), etf.Tuple{etf.Atom("idle"), 1}, remotetest.AnyRev, false}

// lastPage returns the reply that ends a listing.
func lastPage(keys ...etf.Term) etf.Term {
	page := etf.List{}
	for _, key := range keys {
		raw, _ := term.Key(key)
		decoded, _ := term.Decode(raw)
		page = append(page, decoded)
	}
	return etf.Tuple{etf.Atom("ok"), page, etf.Atom("done")}
}
