package remote

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

func TestDeletionContinuesFromCursorUntilEndOrFailure(t *testing.T) {
	ok := etf.Atom("ok")
	for reason, test := range map[etf.Atom]struct {
		last  etf.Term
		total bucket.Deletion
	}{
		"":              {etf.Tuple{ok, 2, 0, etf.Atom("done")}, bucket.Deletion{Deleted: 7, Kept: 4}},
		"indeterminate": {remotetest.Error("indeterminate"), bucket.Deletion{Deleted: 5, Kept: 4}},
	} {
		pages := map[string]etf.Term{"": etf.Tuple{ok, 5, 1, []byte("a")}, "a": etf.Tuple{ok, 0, 3, []byte("b")}, "b": test.last}
		c := clusterOfFakes(t, func(message etf.Term) etf.Term {
			if message == etf.Atom("quorum") {
				return true
			}
			for _, o := range message.(etf.Tuple)[2].(etf.List) {
				if pair, isPair := o.(etf.Tuple); isPair && pair[0] == etf.Atom("page") {
					return pages[string(pair[1].([]byte))]
				}
			}
			return remotetest.Error("bad_request")
		})
		var shown []bucket.Deletion
		total, err := c.DeletePrefix(t.Context(), []byte("app/"), func(d bucket.Deletion) { shown = append(shown, d) })
		require.Equal(t, reason, request.ReasonOf(err))
		require.Equal(t, test.total, total)
		require.Equal(t, []bucket.Deletion{{Deleted: 5, Kept: 1}, {Deleted: 5, Kept: 4}}, shown)
	}
}
