package request

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

func TestLargeRepliesAreBuiltWithinBudget(t *testing.T) {
	c := Caller{store: buckettest.Alone(t, driver.Options{}).Store}
	limit := c.store.Driver.Limits().UnderWay
	fits := func(bytes int) bool { return c.withRoom(bytes, func() {}) }

	require.True(t, c.withRoom(limit/2, func() {
		require.True(t, fits(limit/2))
		require.False(t, fits(limit/2+1))
	}))
	require.True(t, c.withRoom(2*limit, func() {
		require.False(t, fits(peers.MaxSmallBytes+1))
		require.True(t, fits(peers.MaxSmallBytes), "a small reply is never rejected")
	}), "one reply fits whatever its size")
	require.True(t, fits(limit), "the budget is refunded")
}
