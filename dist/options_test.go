package dist_test

import (
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// startConfigured starts a node in this process.
func startConfigured(t *testing.T, o dist.Options) (*dist.Wire, node.Node) {
	o.Cookie, o.HandshakeTimeout, o.Silence, o.Log = "secret", patience, expect.Silence, slog.New(slog.DiscardHandler)
	w, n, err := dist.Start(t.Context(), newNodeName(), node.Options{System: node.System{DisableAnonMetrics: true}}, o)
	require.NoError(t, err)
	t.Cleanup(n.Stop)
	return w, n
}

func TestUnlistedNodeOnlyLooksUpOthers(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	mapper := epmd.Serve(listener)
	t.Cleanup(mapper.Close)
	port := uint16(listener.Addr().(*net.TCPAddr).Port)

	listed, listedNode := startConfigured(t, dist.Options{EPMD: dist.EPMD{Port: port, NoServe: true}})
	unlisted, _ := startConfigured(t, dist.Options{EPMD: dist.EPMD{Port: port, NoServe: true, Unlisted: true}})
	require.NoError(t, unlisted.Dial(t.Context(), listedNode.Name()))
	entries, err := epmd.Names(t.Context(), mapper.Addr())
	require.NoError(t, err)
	require.Len(t, entries, 1)
	require.Equal(t, listed.Port(), entries[0].Port)
}

// Both nodes dial a peer that closes each connection. The default backoff doubles up to 1 s.
func TestRedialMaxBoundsBackoff(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_ = conn.Close()
		}
	}()
	const peer = "closing@127.0.0.1"
	o := dist.Options{EPMD: dist.EPMD{Off: true}, Connect: []string{peer}, Addresses: map[string]string{peer: listener.Addr().String()}}
	standard, _ := startConfigured(t, o)
	o.RedialMax = 20 * time.Millisecond
	eager, _ := startConfigured(t, o)
	expect.Eventually(t, "four times as many attempts", func() (bool, any) {
		few, many := standard.Stats().FailedDials, eager.Stats().FailedDials
		return few >= 5 && many >= 4*few, fmt.Sprint(few, many)
	})
}

// blockedActor handles no message until it is resumed.
type blockedActor struct {
	gen.Server
	resumed  <-chan struct{}
	received chan<- etf.Term
}

func (b *blockedActor) HandleInfo(_ *gen.ServerProcess, m etf.Term) gen.ServerStatus {
	<-b.resumed
	b.received <- m
	return gen.ServerStatusOK
}

func TestParkBytesLimitsMessagesForFullMailbox(t *testing.T) {
	const messages, messageBytes, parkBytes = 200, 1 << 10, 16 << 10
	receiving, receiverNode := startConfigured(t, dist.Options{EPMD: dist.EPMD{Off: true}, ParkBytes: parkBytes})
	sending, senderNode := startConfigured(t, dist.Options{EPMD: dist.EPMD{Off: true},
		Addresses: map[string]string{receiverNode.Name(): fmt.Sprint("127.0.0.1:", receiving.Port())}})
	require.NoError(t, sending.Dial(t.Context(), receiverNode.Name()))

	resumed, received := make(chan struct{}), make(chan etf.Term, messages)
	resume := sync.OnceFunc(func() { close(resumed) })
	defer resume()
	receiver, err := receiverNode.Spawn("", gen.ProcessOptions{MailboxSize: 2}, &blockedActor{resumed: resumed, received: received})
	require.NoError(t, err)
	sender := spawnActor(t, senderNode)
	for range messages {
		require.NoError(t, sender.Send(receiver.Self(), make([]byte, messageBytes)))
	}
	expect.Eventually(t, "most messages are dropped", func() (bool, any) {
		return receiving.Stats().Dropped > messages/2, receiving.Stats()
	})
	parked := receiving.Stats().Parked
	require.Positive(t, parked)
	resume()
	for range parked {
		expect.Receive(t, "a parked message", received)
	}
}
