package api_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The members' own sweeps drop the promises that deletes of absent keys leave.
func TestDeletesOfAbsentKeysLeaveNoRecords(t *testing.T) {
	parts.Long(t)
	for name, dir := range map[string]string{"in memory": "", "persistent": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := apptest.ClusterWith(t, 3, paxoskvtest.Options{Store: app.Options{DataDir: dir}})
			kv := c.Store(0)
			live := succeeding(t)(kv.Update(t.Context(), "live", increment))
			for key := range 200 {
				require.ErrorIs(t, kv.Delete(t.Context(), paxoskv.Entry{Key: key, Rev: live.Rev}), paxoskv.ErrNotFound)
			}
			for i := range 3 {
				expect.Eventually(t, "the member stores no promise without an entry", func() (bool, any) {
					promises, _ := bucket.OfNode(c.Node(i)).Overhead()
					return promises == 0, promises
				})
			}
		})
	}
}
