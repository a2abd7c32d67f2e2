package hosting

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestReceiptsCountUntilTheyExpire(t *testing.T) {
	var c receiptCount
	now := time.Unix(1000, 0)
	for range maxReceipts - 1 {
		c.add(now.Add(time.Hour).UnixMilli())
	}
	require.False(t, c.isFull(now))
	c.add(now.Add(5 * time.Second).UnixMilli())
	require.True(t, c.isFull(now.Add(5*time.Second)))
	require.False(t, c.isFull(now.Add(6*time.Second)))
	require.False(t, c.isFull(now.Add(2*time.Hour)))
	require.Empty(t, c.bySecond)
}
