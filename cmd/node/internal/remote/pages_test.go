package remote

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// If a node stops or lacks paging, the next one continues from the same cursor.
func TestListingResumesOnAnotherNode(t *testing.T) {
	old := etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte("unknown option {page,<<>>}")}}
	var mu sync.Mutex // each fake node answers on its own
	var asked []etf.Term
	page := func(next etf.Term, keys ...etf.Term) func(etf.Term) etf.Term {
		return func(message etf.Term) etf.Term {
			opts := message.(etf.Tuple)[1].(etf.List)
			mu.Lock()
			defer mu.Unlock()
			asked = append(asked, opts[len(opts)-1].(etf.Tuple)[1])
			return etf.Tuple{etf.Atom("ok"), etf.List(keys), next}
		}
	}
	first := page([]byte("c1"), "a", "b")
	a := clusterOfFakes(t, old, func(message etf.Term) etf.Term {
		mu.Lock()
		again := len(asked) > 0
		mu.Unlock()
		if again {
			return nil // it ends
		}
		return first(message)
	}, page(etf.Atom("done"), "c"))
	var keys []any
	require.NoError(t, a.List(context.Background(), false, func(page []request.Entry) error {
		for _, e := range page {
			keys = append(keys, e.Key)
		}
		return nil
	}))
	require.Equal(t, []any{"a", "b", "c"}, keys)
	mu.Lock()
	defer mu.Unlock()
	require.Equal(t, []etf.Term{[]byte{}, []byte("c1")}, asked)
}

// A node of release 0.2 cannot send a page of many large values. The listing continues with short
// pages.
func TestOversizedPageOfOldNodeIsShortened(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	a := clusterOfFakes(t, func(message etf.Term) etf.Term {
		switch {
		case remotetest.HasOption(message, "ties"):
			return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte("unknown option ties")}}
		case !remotetest.HasOption(message, "limit"):
			return remotetest.Unresponsive{}
		}
		return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{"k", 1, remotetest.AnyRev, etf.List{}}}, etf.Atom("done")}
	})
	a.Timeout = 5 * time.Second
	found := 0
	require.NoError(t, a.List(t.Context(), true, func(page []request.Entry) error { found += len(page); return nil }, request.OptTies))
	require.Equal(t, 1, found)
}
