// Package remotetest starts fake nodes with scripted replies, for tests of the command's requests.
package remotetest

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/client"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

// fakeServer is a gen_server of a fake node.
type fakeServer struct {
	gen.Server
	reply etf.Term
	end   func()
}

// Windowed is the reply of a fake node that supports ballot windows.
type Windowed struct{ Reply etf.Term }

// Unresponsive is the reply of a fake node that stays connected and never replies.
type Unresponsive struct{}

// Stopping is the reply of a fake node that refuses the ballot clock, and exits on any other
// request.
type Stopping struct{}

// Minority is the reply of a fake node that reports that it has no quorum, and leaves any other
// request waiting for one.
type Minority struct{}

// Loading is the reply of a fake node that has not started its servers yet.
type Loading struct{}

func (m *fakeServer) HandleCall(_ *gen.ServerProcess, _ gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	reply := m.reply
	message, _ = request.Opened(message)
	if message == etf.Atom("ping") {
		return etf.Atom("pong"), gen.ServerStatusOK
	}
	if t, _ := message.(etf.Tuple); len(t) > 0 && t[0] == etf.Atom("ballot_clock") {
		if _, ok := reply.(Stopping); ok {
			return request.Error(stopstate.ErrStopping), gen.ServerStatusOK
		}
		if _, ok := reply.(Windowed); !ok {
			return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte("expected")}}, gen.ServerStatusOK
		}
		return etf.Tuple{etf.Atom("ok"), 0, time.Now().UnixMicro()}, gen.ServerStatusOK
	}
	if _, ok := reply.(Minority); ok {
		if message == etf.Atom("quorum") {
			return false, gen.ServerStatusOK
		}
		return nil, gen.ServerStatusIgnore
	}
	if w, ok := reply.(Windowed); ok {
		reply = w.Reply
	}
	if f, ok := reply.(func(etf.Term) etf.Term); ok {
		reply = f(message)
	}
	if _, ok := reply.(Unresponsive); ok {
		return nil, gen.ServerStatusIgnore
	}
	if _, ok := reply.(Stopping); ok || reply == nil {
		go m.end()
		return nil, gen.ServerStatusIgnore
	}
	return reply, gen.ServerStatusOK
}

// Start starts one fake node per reply, and returns a client that knows their addresses, and their
// names. A reply is a term, a function from the request to a term, a Windowed, an Unresponsive, a
// Stopping, a Minority or a Loading. If it is nil, a request stops the node.
func Start(t *testing.T, replies ...etf.Term) (c *client.Client, nodes []string) {
	t.Helper()
	c, err := client.Start(t.Context(), client.Options{Host: "127.0.0.1", Cookie: "c", Patience: time.Minute})
	require.NoError(t, err)
	t.Cleanup(c.Stop)
	for i, reply := range replies {
		name := fmt.Sprintf("fake%d@127.0.0.1", i)
		wire, n, err := dist.Start(context.Background(), name, ergo.Options{System: ergo.System{DisableAnonMetrics: true}},
			dist.Options{Cookie: "c", Listen: "127.0.0.1:0", EPMD: dist.EPMD{Off: true}, HandshakeTimeout: time.Minute})
		require.NoError(t, err)
		t.Cleanup(n.Stop)
		t.Cleanup(wire.Stop)
		for _, server := range []string{bucket.ActorName(bucket.DefaultBucket, bucket.Proposer), bucket.ActorName(bucket.DefaultBucket, bucket.Acceptor),
			bucket.ActorName(bucket.DefaultBucket, bucket.Learner), driver.ClusterName, "PaxosKV.Program"} {
			if _, ok := reply.(Loading); ok {
				break
			}
			_, err = n.Spawn(server, gen.ProcessOptions{}, &fakeServer{reply: reply, end: wire.Stop})
			require.NoError(t, err)
		}
		c.Wire.SetAddress(name, net.JoinHostPort("127.0.0.1", strconv.Itoa(int(wire.Port()))))
		nodes = append(nodes, name)
	}
	return c, nodes
}
