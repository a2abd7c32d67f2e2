package ergoext_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

func TestRelayEndsInsteadOfLeavingGap(t *testing.T) {
	n := apptest.Node(t)
	sender := apptest.Spawn(t, n)
	const limit = 10
	for _, isRemote := range []bool{false, true} {
		relay, messages, err := ergoext.StartRelay(sender.Context(), sender, limit, isRemote)
		require.NoError(t, err)
		sent := []etf.Term{}
		for i := range limit + 1 {
			_ = sender.Send(relay.Self(), i) // the mailbox of a remote relay may be full
			sent = append(sent, i)
		}
		apptest.WaitExit(t, n, relay.Self())
		received := []etf.Term{}
		for message := range messages {
			received = append(received, message)
		}
		require.Equal(t, sent[:len(received)], received)
		require.True(t, isRemote || len(received) == len(sent))
	}
}
