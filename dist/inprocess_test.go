package dist_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"

	"github.com/ergo-services/ergo"
	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
	ergodist "github.com/ergo-services/ergo/proto/dist"
	"github.com/stretchr/testify/require"
)

// The tests of StartNode run several nodes in the test's process, as ergo's own tests do. Those in
// which processes exit are long, because the race detector would report ergo's own races.

// startFunc has the signature of ergo.StartNode.
type startFunc func(name, cookie string, options node.Options) (node.Node, error)

var (
	_ startFunc                                                              = dist.StartNode
	_ func(context.Context, string, string, node.Options) (node.Node, error) = dist.StartNodeWithContext
)

// startWith returns dist.Start as a startFunc.
func startWith(o dist.Options) startFunc {
	return func(name, cookie string, options node.Options) (node.Node, error) {
		o := o
		o.Cookie = cookie
		if o.Log == nil {
			o.Log = slog.New(slog.DiscardHandler)
		}
		_, n, err := dist.Start(context.Background(), name, options, o)
		return n, err
	}
}

// startStock is ergo.StartNode for a node that dist can dial: its challenge does not look relayed.
func startStock(name, cookie string, options node.Options) (node.Node, error) {
	for {
		options.Handshake = ergodist.CreateHandshake(ergodist.HandshakeOptions{})
		challenge := reflect.ValueOf(options.Handshake).Elem().FieldByName("challenge").Uint()
		if !(shake.Challenge{Challenge: uint32(challenge)}).Stolen() {
			return ergo.StartNode(name, cookie, options)
		}
	}
}

// eachPair runs a test for every pair of network stacks. The pair of ergo nodes shows that the test
// expects what ergo does.
func eachPair(t *testing.T, f func(t *testing.T, a, b startFunc)) {
	parts.Long(t)
	stacks := map[string]startFunc{"ergo": startStock, "dist": dist.StartNode}
	for nameA, a := range stacks {
		for nameB, b := range stacks {
			t.Run(nameA+" to "+nameB, func(t *testing.T) { f(t, a, b) })
		}
	}
}

// directory is a node.Registrar that replaces EPMD for the nodes of one test.
type directory struct {
	node.Registrar
	entries sync.Map // from node name to node.RegisterOptions
}

func (d *directory) Register(_ context.Context, name string, o node.RegisterOptions) error {
	d.entries.Store(name, o)
	return nil
}

func (d *directory) Resolve(name string) (node.Route, error) {
	if port := d.port(name); port != 0 {
		return node.Route{Node: name, Host: "127.0.0.1", Port: port}, nil
	}
	return node.Route{}, errors.New("not in the directory")
}

func (*directory) ResolveProxy(string) (node.ProxyRoute, error) {
	return node.ProxyRoute{}, lib.ErrProxyNoRoute
}

func (d *directory) port(name string) uint16 {
	o, _ := d.entries.Load(name)
	entry, _ := o.(node.RegisterOptions)
	return entry.Port
}

var nodeSerial atomic.Int64

func newNodeName() string { return fmt.Sprintf("n%d@127.0.0.1", nodeSerial.Add(1)) }

// start starts a node that is registered in the directory, and stops it with the test.
func (d *directory) start(t testing.TB, start startFunc, o node.Options) node.Node {
	t.Helper()
	return d.startAs(t, start, newNodeName(), o)
}

func (d *directory) startAs(t testing.TB, start startFunc, name string, o node.Options) node.Node {
	t.Helper()
	o.Registrar, o.System.DisableAnonMetrics = d, true
	n, err := start(name, "secret", o)
	require.NoError(t, err)
	t.Cleanup(n.Stop)
	return n
}

// actors starts two nodes that are not connected, and an actor on each.
func actors(t testing.TB, a, b startFunc) (_, _ *actor) {
	d := new(directory)
	return spawnActor(t, d.start(t, a, node.Options{})), spawnActor(t, d.start(t, b, node.Options{}))
}

func wireOf(n node.Node) *dist.Wire { return n.Env(dist.EnvKey).(*dist.Wire) }

// actor is an ordinary gen.Server. It echoes calls, and collects other messages.
type actor struct {
	gen.Process
	node     node.Node
	messages chan etf.Term
}

type actorBehavior struct {
	gen.Server
	messages chan etf.Term
}

func spawnActor(t testing.TB, n node.Node) *actor {
	messages := make(chan etf.Term, 10000)
	p, err := n.Spawn("", gen.ProcessOptions{MailboxSize: 10000}, &actorBehavior{messages: messages})
	require.NoError(t, err)
	return &actor{p, n, messages}
}

func (b *actorBehavior) Init(_ *gen.ServerProcess, args ...etf.Term) error {
	if len(args) > 0 {
		b.messages <- etf.List(args)
	}
	return nil
}

func (*actorBehavior) HandleCall(_ *gen.ServerProcess, _ gen.ServerFrom, m etf.Term) (etf.Term, gen.ServerStatus) {
	return m, gen.ServerStatusOK
}

func (b *actorBehavior) HandleCast(p *gen.ServerProcess, m etf.Term) gen.ServerStatus {
	if t, ok := m.(etf.Tuple); ok && t[0] == etf.Term(etf.Atom("stop")) {
		return errors.New(string(t[1].(etf.Atom)))
	}
	return b.HandleInfo(p, m)
}

func (b *actorBehavior) HandleInfo(_ *gen.ServerProcess, m etf.Term) gen.ServerStatus {
	b.messages <- m
	return gen.ServerStatusOK
}

// HandleDirect makes the call {To, Request}.
func (*actorBehavior) HandleDirect(p *gen.ServerProcess, _ etf.Ref, m any) (any, gen.DirectStatus) {
	return p.CallWithTimeout(m.(etf.Tuple)[0], m.(etf.Tuple)[1], int(patience.Seconds()))
}

func (a *actor) call(t testing.TB, to any, request etf.Term) etf.Term {
	t.Helper()
	reply, err := a.DirectWithTimeout(etf.Tuple{to, request}, int(patience.Seconds()))
	require.NoError(t, err)
	return reply
}

func (a *actor) next(t testing.TB) etf.Term {
	t.Helper()
	return expect.Receive(t, "a message", a.messages)
}

// bytesOut returns what the actor's node has sent to another's.
func (a *actor) bytesOut(t testing.TB, to *actor) uint64 {
	stats, err := a.node.NetworkStats(to.NodeName())
	require.NoError(t, err)
	return stats.BytesOut
}
