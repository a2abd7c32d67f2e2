package cluster

import (
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// refusing is the supervisor of a bucket that cannot start.
type refusing struct{ gen.SupervisorBehavior }

func (refusing) ProcessInit(gen.Process, ...etf.Term) (gen.ProcessState, error) {
	return gen.ProcessState{}, status.ErrClosed
}

func TestStartsBeyondTheQueueAreRejected(t *testing.T) {
	_, n := startNode(t, "starts@127.0.0.1")
	stalled := func(string) gen.SupervisorBehavior {
		<-t.Context().Done()
		return refusing{}
	}
	_, err := n.Spawn(driver.ClusterName, gen.ProcessOptions{MailboxSize: MailboxSize}, New(), driver.Options{Size: 1}, stalled)
	require.NoError(t, err)
	const rejected = 10
	replies := make(chan etf.Term, maxQueuedStarts+rejected)
	for i := range cap(replies) {
		go func() {
			to := gen.ProcessID{Name: driver.ClusterName, Node: n.Name()}
			r, _ := ergoext.Call(t.Context(), n, to, etf.Tuple{etf.Atom("start_bucket"), etf.Atom(fmt.Sprint("b", i))})
			replies <- r.Term
		}()
	}
	for range rejected {
		require.Equal(t, "{error,busy}", term.Format(expect.Receive(t, "a rejection", replies)))
	}
	require.Empty(t, replies)
}
