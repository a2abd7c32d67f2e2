package report

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

func TestOnlyKindsWithHintsAndWithoutHostsAreUnhosted(t *testing.T) {
	var hints hintCount
	for _, key := range []etf.Term{
		entitykey.Remembered("a").Key(etf.Atom("orders")),
		entitykey.Hint{Wake: 5, ID: "b"}.Key(etf.Atom("orders")),
		entitykey.Remembered("a").Key(etf.Atom("two\nlines")),
		entitykey.Remembered("a").Key(etf.Atom("hosted")),
		entitykey.Remembered("a").Key(42),
		entitykey.RecordKey(etf.Atom("idle"), "a"),
		entitykey.IndexKey(etf.Atom("idle")),
	} {
		encoded, err := term.Key(key)
		require.NoError(t, err)
		hints.add(encoded)
	}
	require.Equal(t, []status.Number{{Name: "orders", Value: 2}, {Name: `"two\nlines"`, Value: 1}},
		hints.unhosted(hostKeys{{Host: entitykey.Host{Kind: "hosted"}}}))
}

func TestKindIsLoggedAfterEachMinuteWithoutHost(t *testing.T) {
	var l unhostedLog
	logAt := func(second int64, kinds ...status.Number) string {
		var out strings.Builder
		l.update(kinds, time.Unix(second, 0), slog.New(slog.NewTextHandler(&out, nil)))
		return out.String()
	}
	orders := status.Number{Name: "orders", Value: 27}
	require.Empty(t, logAt(0, orders))
	require.Empty(t, logAt(59, orders))
	require.Contains(t, logAt(60, orders), "kind=orders entities=27")
	require.Empty(t, logAt(119, orders))
	require.NotEmpty(t, logAt(120, orders))
	require.Empty(t, logAt(130))
	require.Empty(t, logAt(200, orders), "the kind had a host in between")
}
