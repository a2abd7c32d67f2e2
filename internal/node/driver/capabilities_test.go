package driver

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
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

// A mark is dropped for a peer that cannot decode it. Otherwise it leaves even if no other message
// does.
func TestMarkLeavesOnlyWithCapability(t *testing.T) {
	d, p, peer := driverWithPeer(t)
	mark := func(commits uint64) paxos.Envelope {
		return paxos.Envelope{From: d.Self(), To: peer, Body: paxos.Progress{Mark: paxos.Mark{Member: d.Self(), Commits: commits}}}
	}
	dropped := d.Stats.Dropped.Load()
	d.post([]paxos.Envelope{mark(1)})
	require.Equal(t, dropped+1, d.Stats.Dropped.Load())

	d.peers.SetCapabilities(peer.Name, paxos.Supported())
	d.post([]paxos.Envelope{mark(2)})
	_, envs := frame(t, expect.Receive(t, "the mark", p.Out))
	require.Equal(t, []paxos.Envelope{mark(2)}, envs)
}
