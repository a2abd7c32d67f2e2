package api_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// ticker is an entity that has no requests, but keeps running callbacks for a timer.
type ticker struct {
	gen.Server
	// work is the duration of each callback.
	work    time.Duration
	stopped chan string
}

func (k *ticker) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	return p.Send(p.Self(), etf.Atom("tick"))
}

func (k *ticker) HandleInfo(p *gen.ServerProcess, tick etf.Term) gen.ServerStatus {
	p.SendAfter(p.Self(), tick, 20*time.Millisecond)
	time.Sleep(k.work)
	return gen.ServerStatusOK
}

func (k *ticker) Terminate(_ *gen.ServerProcess, reason string) {
	select {
	case k.stopped <- reason:
	default:
	}
}

// slowTick is longer than the interval of a ticker, which is then always in a callback.
const slowTick = 100 * time.Millisecond

func TestTicksAllowIdleStop(t *testing.T) { stopsAsIdle(t, 0) }

// The idle timer never fires between two callbacks.
func TestSlowTicksAllowIdleStop(t *testing.T) {
	stopsAsIdle(t, slowTick)
}

func stopsAsIdle(t *testing.T, work time.Duration) {
	parts.Long(t)
	t.Parallel()
	actor := &ticker{work: work, stopped: make(chan string, 1)}
	kind := entity.Kind{Name: "tickers", Actor: actor, Idle: 250 * time.Millisecond}
	n := apptest.Store(t)
	_, err := n.Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host()))
	require.NoError(t, err)
	_, err = kind.Start(apptest.Context(t), n, "ann")
	require.NoError(t, err)
	require.Equal(t, "shutdown", expect.Receive(t, "the idle stop", actor.stopped))
}

func TestSlowTicksAllowMove(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	actor := &ticker{work: slowTick, stopped: make(chan string, 1)}
	kind := entity.Kind{Name: "tickers", Actor: actor}
	c := paxoskvtest.Start(t, 2)
	_, err := c.Node(0).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host()))
	require.NoError(t, err)
	for id := range 30 { // so that the second host gets any
		_, err = kind.Start(apptest.Context(t), c.Node(0), fmt.Sprint(id))
		require.NoError(t, err)
	}
	_, err = c.Node(1).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host()))
	require.NoError(t, err)
	require.Equal(t, "shutdown", expect.Receive(t, "a move", actor.stopped))
}
