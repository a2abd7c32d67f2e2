package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/actors/proposer"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// tickless is a Service that drops its ticks and sweeps once the node has a quorum.
type tickless struct {
	Service
	stopped atomic.Bool
}

func (s *tickless) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	switch message.(type) {
	case tick, sweep:
		if p.State.(*state).store.Driver.Quorum() {
			s.stopped.Store(true)
			return gen.ServerStatusOK
		}
	}
	return s.Service.HandleInfo(p, message)
}

func startNode(t *testing.T, name string) (*dist.Wire, node.Node) {
	wire, n, err := dist.Start(context.Background(), name, node.Options{System: node.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: "test", EPMD: dist.EPMD{Off: true}, Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	t.Cleanup(func() {
		n.Stop()
		wire.Stop()
	})
	return wire, n
}

// The node-up and node-down events suffice: the periodic comparison of connections is only a
// repair.
func TestNodeDownErasesTiedKeyWithoutTicks(t *testing.T) {
	const peerName, timeout = "peer@127.0.0.1", time.Minute
	peerWire, peer := startNode(t, peerName)
	wire, n := startNode(t, "tickless@127.0.0.1") // in ergo, only the node that started last emits network events
	service := &tickless{}
	p, err := n.Spawn(driver.ClusterName, gen.ProcessOptions{}, service, driver.Options{Size: 1})
	require.NoError(t, err)
	_, err = n.Spawn("", gen.ProcessOptions{}, proposer.New(), bucket.DefaultBucket)
	require.NoError(t, err)
	s, err := bucket.OfProcess(p)
	require.NoError(t, err)
	require.Eventually(t, service.stopped.Load, timeout, time.Millisecond)

	wire.SetAddress(peerName, fmt.Sprint("127.0.0.1:", peerWire.Port()))
	require.NoError(t, wire.Connect(peerName))
	require.Eventually(t, func() bool { return s.Driver.Creation(peerName) != 0 }, timeout, time.Millisecond, "node up")
	b, q := s.Started(bucket.DefaultBucket), bucket.Query{Key: "k", Value: 1, Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: peerName}}}
	_, err = bucket.Propose(t.Context(), b, q)
	require.NoError(t, err)

	peer.Stop()
	peerWire.Stop()
	require.Eventually(t, func() bool {
		_, err := bucket.Read(t.Context(), b, bucket.Query{Key: "k"})
		return errors.Is(err, status.ErrNotFound)
	}, timeout, time.Millisecond, "node down")
}
