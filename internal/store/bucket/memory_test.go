package bucket_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/term"
)

// BenchmarkMemory measures what a key costs in memory, as B/key: a binary of 12 bytes as the
// key and one of 16 as the value, not counting these 28 bytes.
//
//	go test ./internal/store/bucket -run '^$' -bench Memory -benchtime 200000x
func BenchmarkMemory(b *testing.B) {
	pid := func(n int) paxos.Tie {
		p := etf.Pid{Node: "b@host", ID: uint64(1000 + n), Creation: 1}
		subject, err := term.Key(p)
		require.NoError(b, err)
		return paxos.Tie{Kind: paxos.TiePID, Subject: string(subject), Node: "b@host", Creation: 1}
	}
	for _, c := range []struct {
		name string
		ties func(i int) []paxos.Tie
	}{
		{"free", func(int) []paxos.Tie { return nil }},
		{"tied-1000-to-a-pid", func(i int) []paxos.Tie { return []paxos.Tie{pid(i / 1000)} }},
		{"tied-each-to-a-pid", func(i int) []paxos.Tie { return []paxos.Tie{pid(i)} }},
	} {
		b.Run("member/"+c.name, func(b *testing.B) { memory(b, c.ties, (*peerOfMember).put) })
		b.Run("no-seat/"+c.name, func(b *testing.B) { memory(b, c.ties, (*peerOfMember).learn) })
	}
}

// peerOfMember is a node that has entries chosen on the store's node, or reports them to
// it.
type peerOfMember struct {
	store  *bucket.Store
	bucket *bucket.Bucket
	self   paxos.NodeID
	cfg    *paxos.Config
	dec    codec.Decoder
	n      uint64
}

func memory(b *testing.B, ties func(int) []paxos.Tie, each func(*peerOfMember, testing.TB, []paxos.Envelope)) {
	host := buckettest.Start(b, driver.Options{Size: 3})
	m := &peerOfMember{store: host.Store, bucket: host.Bucket, self: paxos.NodeID{Name: "b@host", Incarnation: 1}}
	host.Node.Connect(host.Driver, m.self.Name)
	m.cfg = &paxos.Config{Cluster: 1, Epoch: 1, Size: 3,
		Seats: []paxos.Seat{{Node: host.Driver.Self(), Since: 1}, {Node: m.self, Since: 1}}}
	m.send(b, paxos.Envelope{Body: paxos.ConfigChosen{Config: m.cfg}})
	const batch = 64
	before := heap()
	b.ResetTimer()
	for i := 0; i < b.N; i += batch {
		var envs []paxos.Envelope
		for k := i; k < min(i+batch, b.N); k++ {
			m.n++
			key, err := m.bucket.Key([]byte(fmt.Sprintf("user-%07d", k)))
			require.NoError(b, err)
			value, err := term.Encode([]byte(fmt.Sprintf("value--%09d", k)))
			require.NoError(b, err)
			at := paxos.Ballot{Counter: m.n, Proposer: m.self}
			envs = append(envs, m.env(paxos.Accept{Key: key, Ballot: at,
				Entry: &paxos.Entry{Rev: at, Value: paxos.Value(value), Ties: ties(k)}}))
		}
		each(m, b, envs)
	}
	b.StopTimer()
	b.ReportMetric((heap()-before)/float64(b.N), "B/key")
	b.ReportMetric(0, "ns/op")
	runtime.KeepAlive(m)
}

func heap() float64 {
	runtime.GC()
	runtime.GC() // for what a finalizer or a pool held
	var s runtime.MemStats
	runtime.ReadMemStats(&s)
	return float64(s.HeapAlloc)
}

func (m *peerOfMember) env(b paxos.Body) paxos.Envelope {
	return paxos.Envelope{From: m.self, To: m.store.Driver.Self(), Cluster: m.cfg.Cluster, Epoch: m.cfg.Epoch, Body: b}
}

func (m *peerOfMember) send(tb testing.TB, envs ...paxos.Envelope) {
	for i := range envs {
		envs[i].From, envs[i].To = m.self, m.store.Driver.Self()
	}
	frame, err := codec.AppendFrame(nil, m.self, m.store.Driver.Self(), envs)
	require.NoError(tb, err)
	m.store.Driver.Receive(frame)
}

// put makes the store's acceptor vote for entries, and learn that they were chosen.
func (m *peerOfMember) put(tb testing.TB, accepts []paxos.Envelope) {
	m.send(tb, accepts...)
	var chosen []paxos.Envelope
	for _, e := range accepts {
		a := e.Body.(paxos.Accept)
		chosen = append(chosen, m.env(paxos.Chosen{Key: a.Key, Ballot: a.Ballot}))
	}
	m.send(tb, chosen...)
}

// learn makes the store's node learn entries as if it had read them.
func (m *peerOfMember) learn(tb testing.TB, accepts []paxos.Envelope) {
	frame, err := codec.AppendFrame(nil, m.self, m.store.Driver.Self(), accepts)
	require.NoError(tb, err)
	_, _, envs, err := m.dec.Decode(frame)
	require.NoError(tb, err)
	var learned []paxos.Learned
	for _, e := range envs {
		a := e.Body.(paxos.Accept)
		learned = append(learned, paxos.Learned{Cluster: m.cfg.Cluster, Key: a.Key, Entry: a.Entry})
	}
	bucket.ListenerOf(m.store).Learned(learned)
}
