package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestWatchCommandNamesUnknownBucket(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, _ := cluster.Start(t, 1, cluster.Setup{Size: 1})
	_, errs, status := cluster.Command{Cookie: c.Cookie()}.Run(t, "watch", "--bucket", "jobs", "--at", c.At(1), "--timeout", "3s")
	require.Equal(t, 1, status)
	require.Contains(t, errs, "no bucket")
}
