package bucket_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Package observer tests when a holder is notified. This test checks that the driver passes the
// notification on.
func TestIsolatedHolderGetsErrNoQuorum(t *testing.T) {
	t.Parallel()
	net, bs := buckettest.NewNet(t, 3, 3, nil)
	a, err := put(bs[0], bucket.Query{Key: "k", Value: 1, Ties: buckettest.Nodes(bs[0].Store().Name())})
	require.NoError(t, err)
	require.True(t, a.Created)
	lost := make(chan error, 1)
	bucket.Rely(t.Context(), bs[0], "k", driver.Holder{Rev: a.Rev}, func(why error) { lost <- why })
	net.Cut(bs[0], bs[1], true)
	net.Cut(bs[0], bs[2], true)
	require.ErrorIs(t, expect.Receive(t, "the loss", lost), status.ErrNoQuorum)
}
