package driver

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// noBuckets is the Listener of a node without buckets. It treats every tie to a key as a tie to a
// generation.
type noBuckets struct{}

func (noBuckets) Learned([]paxos.Learned)                      {}
func (noBuckets) Unshared(paxos.ValueRef)                      {}
func (noBuckets) Adopted()                                     {}
func (noBuckets) Recall(paxos.Key) *paxos.Entry                { return nil }
func (noBuckets) Read(paxos.Key) func() (paxos.Result, error)  { return nil }
func (noBuckets) SurveyFirst([]paxos.Key, bool) []paxos.Result { return make([]paxos.Result, 1) }
func (noBuckets) DescribeKey(key paxos.Key) string             { return string(key) }
func (noBuckets) IsGeneration(tie paxos.Tie) bool              { return tie.Kind == paxos.TieKey }

// openScope accepts every call.
var openScope = &Scope{Check: func() error { return nil }, Cache: func(paxos.Learned) {},
	Damaged: func(paxos.Key, paxos.Result) error { return status.ErrDamaged }}

// unattached returns the driver of a fake node, before Attach.
func unattached(n *drivertest.Node) *Driver { return New(n, n.Called, noBuckets{}) }

// newDriver returns an attached driver without connections.
func newDriver(t testing.TB, size int) (*Driver, *drivertest.Node, *drivertest.Process) {
	t.Helper()
	return newDriverWith(t, Options{Size: size})
}

func newDriverWith(t testing.TB, o Options) (*Driver, *drivertest.Node, *drivertest.Process) {
	t.Helper()
	n, p := drivertest.NewNode(t)
	d := unattached(n)
	require.NoError(t, d.Attach(p, o, nil))
	t.Cleanup(func() { n.Connect(d) })
	return d, n, p
}

// singleNode returns the driver of a single-node cluster that has a quorum.
func singleNode(t *testing.T) *Driver {
	t.Helper()
	d, _, _ := newDriver(t, 1)
	drivertest.AwaitQuorum(t, d)
	return d
}

// frame decodes a message that was sent as a frame.
func frame(t *testing.T, s drivertest.Sent) (to string, envs []paxos.Envelope) {
	t.Helper()
	_, _, envs, err := new(codec.Decoder).Decode(s.Message.([]byte))
	require.NoError(t, err)
	return s.To.(gen.ProcessID).Name, envs
}

type netNode = drivertest.Life[*Driver]

// withOptions returns the function that creates the driver of a node in a fake network.
func withOptions(t testing.TB, o Options) func(*netNode) *Driver {
	return func(p *netNode) *Driver {
		d := unattached(&p.Node)
		require.NoError(t, d.Attach(p, o, nil))
		return d
	}
}

// newCluster starts the given number of drivers as a cluster of size members.
func newCluster(t testing.TB, size, nodes int) (*drivertest.Net[*Driver], []*Driver) {
	return drivertest.NewCluster(t, size, nodes, withOptions(t, Options{Size: size}))
}

// proposal is a put whose key and value are formatted as text.
type proposal struct {
	Key, Value any
	Ties       []paxos.Tie
	Policy     WithoutQuorum
}

func keyOf(key any) paxos.Key { return paxos.Key(fmt.Sprintf("\x01B%#v", key)) }

// beginPut submits a put. It ties the key to the current creation of each node that p names.
func beginPut(d *Driver, ctx context.Context, p proposal) *Operation {
	ties := slices.Clone(p.Ties)
	for i := range ties {
		ties[i].Creation = d.Creation(ties[i].Node)
	}
	r := paxos.Request{Kind: paxos.Put, Key: keyOf(p.Key), Value: paxos.Value(fmt.Sprint(p.Value)), Ties: ties}
	return d.Begin(ctx, openScope, &r, p.Policy)
}

// putThen submits a put, and passes its result to done in another goroutine.
func putThen(d *Driver, ctx context.Context, p proposal, done func(*paxos.Entry, error)) {
	op := beginPut(d, ctx, p)
	go func() { done(entryOf(op.Wait(ctx))) }()
}

func put(d *Driver, p proposal) (*paxos.Entry, error) {
	ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
	defer cancel()
	return entryOf(beginPut(d, ctx, p).Wait(ctx))
}

func get(d *Driver, key any) (*paxos.Entry, error) {
	ctx, cancel := context.WithTimeout(context.Background(), expect.Timeout)
	defer cancel()
	return entryOf(d.Begin(ctx, openScope, &paxos.Request{Kind: paxos.Get, Key: keyOf(key)}, Retry).Wait(ctx))
}

func entryOf(r paxos.Result, err error) (*paxos.Entry, error) {
	switch {
	case err != nil:
		return nil, err
	case r.Kind == paxos.Found:
		return r.Entry, nil
	case r.Kind == paxos.Indeterminate:
		return nil, status.ErrIndeterminate
	}
	return nil, status.ErrNotFound
}
