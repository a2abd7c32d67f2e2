package restore

import (
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// A write that a client makes between the restore's read and its swap stays.
func TestOverwriteSwapsOnlyTheEntryThatItRead(t *testing.T) {
	read, newer := paxos.Rev{Counter: 1, Proposer: paxos.NodeID{Name: "n", Incarnation: 1}}, etf.Tuple{2, []byte("n"), 1}
	changedTo := func(value string) etf.Term {
		return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("changed"), value, newer}}
	}
	swapped := etf.Tuple{etf.Atom("ok"), "saved", newer}
	key, err := term.Encode("k")
	require.NoError(t, err)
	value, err := term.Encode("saved")
	require.NoError(t, err)
	for name, c := range map[string]struct {
		replies     []etf.Term
		overwritten bool
		err         error
	}{
		"swapped":               {[]etf.Term{swapped}, true, nil},
		"busy at first":         {[]etf.Term{remotetest.Error("busy"), swapped}, true, nil},
		"changed meanwhile":     {[]etf.Term{changedTo("newer")}, false, nil},
		"changed to that value": {[]etf.Term{changedTo("saved")}, true, nil},
		"deleted meanwhile":     {[]etf.Term{remotetest.Error("not_found")}, false, nil},
		"undecidable":           {[]etf.Term{remotetest.Error("undecidable")}, false, errOverwriteIndeterminate},
	} {
		t.Run(name, func(t *testing.T) {
			var swaps atomic.Int32
			r := &restorer{cluster: clusterOfFakes(t, remotetest.Windowed{Reply: func(etf.Term) etf.Term {
				return c.replies[min(int(swaps.Add(1)), len(c.replies))-1]
			}})}
			overwritten, err := r.overwriteKey(t.Context(), key, read, value)
			require.Equal(t, c.err, err)
			require.Equal(t, c.overwritten, overwritten)
			require.Len(t, c.replies, int(swaps.Load()))
		})
	}
}
