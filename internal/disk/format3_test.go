package disk

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

// The three nodes of release 0.2 that wrote this fixture were killed, so their last writes are only
// in the journals. Each directory opens with its keys, their ties and the reserved ballots.
func TestFormat3KeepsKeysAndReservation(t *testing.T) {
	const bucket = "\x07PaxosKV"
	dir := unpack(t, 3)
	for _, node := range []string{"node1@127.0.0.1", "node2@127.0.0.1", "node3@127.0.0.1"} {
		self, writes := reopened(t, filepath.Join(dir, node), node)
		require.Equal(t, node, self.Name)
		member := writes[0].Member
		require.Len(t, member.Config.Seats, 3)

		values, ties := map[string]string{}, map[string]int{}
		for _, w := range writes[1:] {
			e := w.Record.Held.Entry
			if !e.Live() || string(w.Record.Key[:len(bucket)]) != bucket {
				continue
			}
			key, err := term.Decode([]byte(w.Record.Key[len(bucket):]))
			require.NoError(t, err)
			value, err := term.Decode([]byte(e.Value))
			require.NoError(t, err)
			values[term.Format(key)] = term.Format(value)
			if len(e.Ties) > 0 {
				ties[term.Format(key)] = len(e.Ties)
			}
			require.Greater(t, member.Reserved, e.Rev.Counter, node)
		}
		require.Equal(t, map[string]string{
			"config": "{v,1}", `<<"a binary">>`: "<<1,2,3>>", "late": "v", "tied": "v", "last": `"before the kill"`,
		}, values, node)
		require.Equal(t, map[string]int{"late": 1, "tied": 1}, ties, node)
	}
}
