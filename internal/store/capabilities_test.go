package store

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestParseCapabilities(t *testing.T) {
	names, err := parseCapabilities(etf.Tuple{etf.Atom("ok"), Capabilities()})
	require.NoError(t, err)
	require.Equal(t, paxos.Supported(), names)

	names, err = parseCapabilities(etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), "expected ping"}})
	require.NoError(t, err, "the reply of a version without capabilities")
	require.Empty(t, names)

	for _, reply := range []any{nil, etf.Atom("ok"), etf.Tuple{etf.Atom("error"), etf.Atom("closed")}, etf.Tuple{etf.List{}, etf.List{}}} {
		_, err = parseCapabilities(reply)
		require.Error(t, err, "%v must not count as a peer without capabilities", reply)
	}
}
