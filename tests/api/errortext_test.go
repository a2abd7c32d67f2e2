package api_test

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// An error prints a Go string as the commands do, and not as Latin-1.
func TestErrorsPrintKeysThatCanBePassedBack(t *testing.T) {
	t.Parallel()
	kv, ctx := apptest.Cluster(t, 1).Store(0), apptest.Context(t)
	const key, printed = "Zoë", `"Zo\xC3\xAB"`
	_, err := kv.Get(ctx, key)
	require.ErrorContains(t, err, printed)
	_, err = kv.Whereis(ctx, key)
	require.ErrorContains(t, err, printed)
	_, err = kv.Put(ctx, "k", 1, paxoskv.TiedToKey(key))
	require.ErrorContains(t, err, printed)
	e, err := kv.Put(ctx, key, 1)
	require.NoError(t, err)
	require.ErrorContains(t, kv.Release(ctx, e), printed)
	_, err = kv.RenewFor(ctx, e, time.Hour)
	require.ErrorContains(t, err, printed)
	_, err = request.Parse(etf.Tuple{key}, false)
	require.ErrorContains(t, err, printed)
}

func TestBadRequestIsNotTruncatedInsideCharacter(t *testing.T) {
	_, err := request.Parse(etf.Tuple{etf.Atom("a" + strings.Repeat("€", 100))}, false)
	require.True(t, utf8.ValidString(err.Error()), err)
}
