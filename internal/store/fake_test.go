package store

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/faketest"
	"github.com/paxoskv/paxoskv/term"
)

const patience = faketest.Patience

func nodeName(t testing.TB) string { return faketest.NodeName(t) }

func receive[T any](t testing.TB, what string, c <-chan T) T {
	t.Helper()
	return faketest.Receive(t, what, c)
}

// fakeHost is a store on a fake node.
func fakeHost(t testing.TB, size int) (*Store, *faketest.Node, *faketest.Process) {
	t.Helper()
	return fakeHostWith(t, Options{Size: size})
}

func fakeHostWith(t testing.TB, o Options) (*Store, *faketest.Node, *faketest.Process) {
	t.Helper()
	n := &faketest.Node{Called: nodeName(t)}
	p := &faketest.Process{On: n.Called, Out: make(chan faketest.Sent)}
	h := Of(n, p)
	require.NoError(t, h.Attach(p, o, nil))
	t.Cleanup(func() { n.Connect(h) })
	return h, n, p
}

// alone is a store that is a cluster of its own, with a bucket.
func alone(t *testing.T) (*Store, *Bucket) {
	t.Helper()
	h, _, _ := fakeHost(t, 1)
	b := openAll(h, "B")
	require.Eventually(t, func() bool { h.Tick(); return h.Quorum() }, patience, time.Millisecond)
	return h, b
}

func openAll(s *Store, name string) (b *Bucket) {
	for r := range roles {
		b = s.Open(name, r)
	}
	return b
}

// frame decodes what was sent as a frame.
func frame(t *testing.T, s faketest.Sent) (to string, envs []paxos.Envelope) {
	t.Helper()
	var d codec.Decoder
	_, _, envs, err := d.Decode(s.Message.([]byte))
	require.NoError(t, err)
	return s.To.(gen.ProcessID).Name, envs
}

// lossyNet connects stores, each with the bucket "B".
type lossyNet struct {
	*faketest.Net[*Store]
	t testing.TB
}

type lossyProcess = faketest.Life[*Store]

func emptyNet(t testing.TB) *lossyNet {
	return &lossyNet{faketest.NewNet(t, func(s *Store) int { _, up, _ := s.Membership(); return len(up) }), t}
}

// newLossyNet starts that many stores, of a cluster of the given size.
func newLossyNet(t testing.TB, size, hosts int) (*lossyNet, []*Store) {
	n := emptyNet(t)
	var ss []*Store
	for range hosts {
		ss = append(ss, n.start(nodeName(t), Options{Size: size}).Store)
	}
	n.Settled(size)
	return n, ss
}

func (n *lossyNet) start(name string, o Options) *lossyProcess {
	return n.Start(name, func(p *lossyProcess) *Store {
		s := Of(&p.Node, p)
		require.NoError(n.t, s.Attach(p, o, nil))
		openAll(s, "B")
		return s
	})
}

// inB is the bucket of a node.
func inB(p *lossyProcess) *Bucket { return p.Store.BucketOf(makeKey("B", nil)) }

// putThen puts without the checks and the look-ups of package proposer.
func putThen(b *Bucket, ctx context.Context, q Query, end func(Answer, error)) {
	key, err := b.Key(q.Key)
	value, badValue := term.Encode(q.Value)
	if err != nil || badValue != nil {
		panic("a request of a test has no encoding")
	}
	op := b.Begin(ctx, paxos.Request{Kind: paxos.Put, Key: key, Value: paxos.Value(value), Ties: tiesFor(b, q.Ties)}, q.Policy)
	go func() { end(Outcome(op.Wait(ctx))) }()
}

func tiesFor(b *Bucket, named []paxos.Tie) []paxos.Tie { // none of them keys
	gs := slices.Clone(named)
	for i := range gs {
		gs[i].Creation = b.store.Creation(gs[i].Node)
	}
	return gs
}

// put puts, and waits for the result.
func put(b *Bucket, q Query) (a Answer, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	done := make(chan struct{})
	putThen(b, ctx, q, func(got Answer, ended error) { a, err = got, ended; close(done) })
	<-done
	return a, err
}

func get(b *Bucket, key any) (Answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	k, err := b.Key(key)
	if err != nil {
		return Answer{}, err
	}
	return Outcome(b.Run(ctx, paxos.Request{Kind: paxos.Get, Key: k}, Retry))
}
