package remote

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/serve/request"
)

func detailedError(reason etf.Atom, detail string) etf.Term {
	return etf.Tuple{etf.Atom("error"), etf.Tuple{reason, []byte(detail)}}
}

func TestResizeWithoutOptionsIsRepeatedAfterTimeout(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int32
	a := clusterOfFakes(t, func(message etf.Term) etf.Term {
		switch {
		case len(message.(etf.Tuple)) > 2:
			return detailedError("bad_request", "expected")
		case attempts.Add(1) < 3:
			return request.Error(context.DeadlineExceeded)
		}
		return etf.Atom("ok")
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, a.Resize(ctx, 5))
	require.EqualValues(t, 3, attempts.Load())
}
