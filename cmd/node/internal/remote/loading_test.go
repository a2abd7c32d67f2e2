package remote

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

func TestChangeSkipsLoadingNode(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	put := request.PutCall("k", "v")
	_, err := clusterOfFakes(t, remotetest.Loading{}, request.Error(status.ErrFull)).SendOnce(ctx, put)
	require.EqualValues(t, "full", request.ReasonOf(err), "the reply of the second node")

	_, err = clusterOfFakes(t, remotetest.Loading{}).SendOnce(ctx, put)
	require.ErrorAs(t, err, new(*UnreachableError))
	require.ErrorContains(t, err, "loading")
}
