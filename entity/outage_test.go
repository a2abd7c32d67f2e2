package entity_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// When all nodes stop, requests wait for a host that will not come.
func TestStopRefusesRequestsThatHaveNoHost(t *testing.T) {
	t.Parallel()
	f := startWith(t, 1, entity.Kind{}, paxoskvtest.Options{})
	f.host(0, f.Kind)
	ctx, cancel := context.WithTimeout(t.Context(), expect.Timeout)
	defer cancel()
	n, result := f.Node(0), make(chan error, 1)
	go func() { result <- f.Call(ctx, n, "id", get, nil) }()
	expect.Eventually(t, "the call is admitted", func() bool { return !bucket.OfNode(n).Gate.IsEmpty() })

	require.NoError(t, f.Store(0).Close())
	err := expect.Receive(t, "the result", result)
	require.ErrorIs(t, err, entity.ErrUnavailable)
	require.ErrorIs(t, err, paxoskv.ErrClosed)
	require.NotContains(t, f.log.String(), "requests are still running")
}
