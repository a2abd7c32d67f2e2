package api_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestLockWaitsForRoom(t *testing.T) {
	t.Parallel()
	var o paxoskvtest.Options
	o.Store.Limits.Stored = apptest.Quota
	c := apptest.ClusterWith(t, 1, o)
	free, d := apptest.Fill(t, c.Store(0)), bucket.OfNode(c.Node(0)).Driver
	before, locked := d.Capacity().Refusals, make(chan error, 1)
	go func() {
		_, err := c.Store(0).WithValue(make([]byte, 8<<10)).Lock(t.Context(), "large")
		locked <- err
	}()
	expect.Eventually(t, "a refusal", func() bool { return d.Capacity().Refusals > before })
	free()
	require.NoError(t, expect.Receive(t, "the lock", locked))
}
