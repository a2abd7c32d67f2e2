package peers

import (
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// testOutboxLimit is the size limit of the fixture's queues, in bytes.
const testOutboxLimit = 16 << 20

var (
	localID  = paxos.NodeID{Name: "local@host", Incarnation: 1}
	remoteID = paxos.NodeID{Name: "remote@host", Incarnation: 9}
)

// fixture is a Set with at most one peer, remoteID. It also acts as the Set's node and transport.
type fixture struct {
	Bare
	set        *Set
	stats      status.Stats
	features   Features
	connection Connection
	listed     bool // the node lists the peer
	stopped    bool
	backlog    atomic.Int64
	// onFrame receives the messages of each frame. By default it sends them to frames.
	onFrame func([]paxos.Envelope)
	frames  chan []paxos.Envelope
	service recordingService
}

// recordingService records the terms that a Set sends to processes.
type recordingService struct {
	gen.Process
	sent chan delivery
}

func (r recordingService) Send(to any, term etf.Term) error {
	r.sent <- delivery{to: to, term: term}
	return nil
}

// newFixture returns a fixture that is connected to its peer.
func newFixture(t *testing.T, features Features) *fixture {
	f := &fixture{features: features, frames: make(chan []paxos.Envelope, 100), service: recordingService{sent: make(chan delivery, 100)}}
	f.onFrame = func(envs []paxos.Envelope) { f.frames <- envs }
	f.set = NewSet(Config{
		Name: localID.Name, Node: f, ServiceName: "cluster", Stats: &f.stats,
		Service:     func() gen.Process { return f.service },
		OutboxLimit: func() int { return testOutboxLimit },
		Logger:      slog.Default,
	})
	f.set.SetTransport(f)
	t.Cleanup(f.set.Close)
	connected, _ := f.connect(Connection{Creation: 7, Serial: 1})
	require.Equal(t, []string{remoteID.Name}, connected)
	return f
}

// connect sets the connection to the peer, and returns the result of Sync.
func (f *fixture) connect(c Connection) (connected []string, changed bool) {
	f.listed, f.connection = true, c
	return f.set.Sync()
}

// send enqueues messages for the peer, and flushes them.
func (f *fixture) send(envs ...paxos.Envelope) {
	for _, env := range envs {
		f.set.Enqueue(remoteID.Name, &env)
	}
	f.set.Flush()
}

func (f *fixture) IsAlive() bool                { return !f.stopped }
func (f *fixture) Features() Features           { return f.features }
func (f *fixture) Queued(string) int            { return int(f.backlog.Load()) }
func (f *fixture) Link(string) (uint32, uint64) { return f.connection.Creation, f.connection.Serial }

func (f *fixture) Nodes() []string {
	if !f.listed {
		return nil
	}
	return []string{remoteID.Name}
}

func (f *fixture) FrameWriter(string) func([]byte) error {
	return func(frame []byte) error {
		_, _, envs, err := new(codec.Decoder).Decode(frame[dist.FrameHead:])
		f.onFrame(envs)
		return err
	}
}

// withFrames are the features of a transport that sends frames itself.
var withFrames = Features{Links: true, Frames: true}

func toRemote(body paxos.Body) paxos.Envelope {
	return paxos.Envelope{From: localID, To: remoteID, Body: body}
}

func urgentMessage(round int) paxos.Envelope {
	return toRemote(paxos.Query{Key: "k", Round: uint64(round)})
}
