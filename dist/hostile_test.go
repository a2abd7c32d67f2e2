package dist_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/tests/support/expect"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

// rude is a peer that never completes the handshake.
type rude struct {
	name string
	do   func(p *rawPeer)
}

var rudePeers = []rude{
	{"closes at once", func(p *rawPeer) {}},
	{"random bytes", func(p *rawPeer) {
		b := make([]byte, 4096)
		rand.NewChaCha8([32]byte{}).Read(b)
		p.conn.Write(b)
	}},
	{"http", func(p *rawPeer) { p.conn.Write([]byte("GET / HTTP/1.0\r\n\r\n")) }},
	{"huge length", func(p *rawPeer) { p.conn.Write([]byte{0xff, 0xff, 'N'}) }},
	{"no length", func(p *rawPeer) { p.conn.Write([]byte{0, 0, 0, 0}) }},
	{"half a name", func(p *rawPeer) { p.conn.Write([]byte{0, 30, 'N', 0, 0}) }},
	{"old version", func(p *rawPeer) { p.send([]byte("n\x00\x05\x00\x00\x00\x00old@127.0.0.1")) }},
	{"name longer than its message", func(p *rawPeer) {
		b := shake.AppendName(nil, p.self)
		binary.BigEndian.PutUint16(b[13:], 60000)
		p.send(b)
	}},
	{"name with two hosts", func(p *rawPeer) { p.self.Name = "x@y@z"; p.hello() }},
	{"name with a line break", func(p *rawPeer) { p.self.Name = "x@y\nz"; p.hello() }},
	{"name too long", func(p *rawPeer) { p.self.Name = strings.Repeat("x", 300) + "@y"; p.hello() }},
	{"no flags", func(p *rawPeer) { p.self.Flags = 0; p.hello() }},
	{"wrong cookie", func(p *rawPeer) { p.cookie = "guess"; p.hello(); p.prove() }},
	{"digest of another length", func(p *rawPeer) { p.hello(); p.recv(); p.send([]byte("r\x00\x00\x00\x01short")) }},
	{"silent after the status", func(p *rawPeer) { p.hello() }},
	{"status instead of a name", func(p *rawPeer) { p.send(shake.AppendStatus(nil, shake.OK)) }},
}

func TestMalformedHandshakesAreRejected(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1"})
	for _, r := range rudePeers {
		t.Run(r.name, func(t *testing.T) {
			p := knock(t, a, "x@127.0.0.1")
			r.do(p)
			p.conn.Close()
		})
	}
	requireServing(t, a)
	require.Len(t, names(a), 1)
	expect.Eventually(t, "all to be refused", func() bool {
		s := get[dist.Stats](a, "stats")
		return s.Refused == uint64(len(rudePeers)) && s.Panics == 0
	})
}

// requireServing does a handshake and a call.
func requireServing(t testing.TB, c *child) {
	t.Helper()
	p := linked(t, c, newNodeName())
	require.Equal(t, etf.Atom("hello"), p.ask(etf.Atom("hello")))
}

func TestReplayedDigestIsRejected(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1"})
	p := knock(t, a, "x@127.0.0.1")
	_, err := p.hello()
	require.NoError(t, err)
	c, err := heard(p, shake.ParseChallenge)
	require.NoError(t, err)
	overheard := shake.AppendReply(nil, shake.Reply{Challenge: 1, Digest: shake.Prove("secret", p.self, c, 1).Dialer})
	for range 10 {
		q := knock(t, a, "x@127.0.0.1")
		_, err := q.hello()
		require.NoError(t, err)
		q.recv()
		require.NoError(t, q.send(overheard))
		require.True(t, q.cut())
	}
	require.Empty(t, names(a))
}

// The idle clients outnumber maxInboundHandshakes, and their timeout is longer than the test waits.
func TestIdleClientsDoNotDelayHandshakes(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1", Verbose: true, Shake: 10 * patience})
	for range 400 {
		conn, err := net.Dial("tcp", a.address())
		require.NoError(t, err)
		t.Cleanup(func() { conn.Close() })
	}
	expect.Eventually(t, "all to begin their handshakes, and the oldest to be refused", func() bool {
		return get[dist.Stats](a, "stats").Refused == 400-256
	})
	requireServing(t, a)
	expect.Eventually(t, "a line about those", func() bool { return len(a.said("too many concurrent handshakes")) > 0 })
}

// nested is a payload of lists in lists.
func nested(depth int) []byte {
	b := []byte{ext.Version}
	b = append(b, bytes.Repeat([]byte{108, 0, 0, 0, 1}, depth)...)
	return append(b, bytes.Repeat([]byte{106}, depth+1)...)
}

// cruel is an authenticated peer that violates the protocol. fatal is set if the violation must
// close its connection.
type cruel struct {
	name  string
	fatal bool
	do    func(p *rawPeer) error
}

func toAgent(payload ...byte) func(p *rawPeer) error {
	return func(p *rawPeer) error {
		return p.frame(control.Message{Op: control.RegSend, From: control.Who{Pid: p.pid(5)}, To: control.Who{Name: "agent"}}, payload...)
	}
}

// agent is the pid of the child's agent.
func (p *rawPeer) agent() etf.Pid {
	return p.ask(etf.Tuple{etf.Atom("wish"), etf.Atom("self"), etf.List{}}).(etf.Pid)
}

// inAnothersName sends the agent a signal that claims to come from a process of another node.
func inAnothersName(m control.Message) func(p *rawPeer) error {
	return func(p *rawPeer) error {
		m.From.Pid, m.To.Pid, m.Ref = etf.Pid{Node: "a@127.0.0.1", ID: 9, Creation: 7}, p.agent(), p.ref(1)
		return p.frame(m)
	}
}

var cruelPeers = []cruel{
	{"largest length", true, func(p *rawPeer) error { _, err := p.conn.Write([]byte{255, 255, 255, 255, 112}); return err }},
	{"a length over the limit", true, func(p *rawPeer) error { _, err := p.conn.Write([]byte{8, 0, 0, 1, 112}); return err }},
	{"no pass-through", true, func(p *rawPeer) error { return p.raw([]byte{1, 2, 3}) }},
	{"one byte", true, func(p *rawPeer) error { return p.raw([]byte{112}) }},
	{"atom cache header", true, func(p *rawPeer) error { return p.raw([]byte{131, 68, 0, 104, 1, 97, 5}) }},
	{"control is an atom", true, func(p *rawPeer) error { return p.raw([]byte{112, 131, 119, 1, 'a'}) }},
	{"control is cut short", true, func(p *rawPeer) error { return p.raw([]byte{112, 131, 104, 3, 97, 1, 88}) }},
	{"control of 4 G elements", true, func(p *rawPeer) error { return p.raw([]byte{112, 131, 105, 255, 255, 255, 255, 97, 1}) }},
	{"wrong arity", true, func(p *rawPeer) error { return p.raw([]byte{112, 131, 104, 2, 97, 1, 97, 1}) }},
	{"unknown operation", false, func(p *rawPeer) error { return p.raw([]byte{112, 131, 104, 1, 97, 99}) }},
	{"operation 0", false, func(p *rawPeer) error { return p.raw([]byte{112, 131, 104, 1, 97, 0}) }},
	{"huge operation", false, func(p *rawPeer) error {
		return p.raw([]byte{112, 131, 104, 1, 110, 8, 0, 255, 255, 255, 255, 255, 255, 255, 255})
	}},
	{"no payload", false, toAgent()},
	{"payload without 131", false, toAgent(104, 0)},
	{"payload cut short", false, toAgent(131, 109, 0, 0, 0, 9, 1)},
	{"payload with a tail", false, toAgent(131, 106, 106)},
	{"payload of an unknown tag", false, toAgent(131, 1)},
	{"compressed payload", false, toAgent(131, 80, 255, 255, 255, 255, 1, 2, 3)},
	{"opaque payload", false, toAgent(131, 121, 1, 2, 3)},
	{"tuple of 4 G elements", false, toAgent(131, 105, 255, 255, 255, 255)},
	{"list of 4 G elements", false, toAgent(131, 108, 255, 255, 255, 255, 97, 1)},
	{"map of 4 G pairs", false, toAgent(131, 116, 255, 255, 255, 255, 97, 1)},
	{"binary of 4 GB", false, toAgent(131, 109, 255, 255, 255, 255)},
	{"a million lists in lists", false, func(p *rawPeer) error { return toAgent(nested(1 << 20)...)(p) }},
	{"a call without a caller", false, toAgent([]byte("\x83h\x03w\x09$gen_callh\x02a\x01a\x02a\x03")...)},
	{"monitor in another's name", false, inAnothersName(control.Message{Op: control.Monitor})},
	{"link in another's name", false, inAnothersName(control.Message{Op: control.Link})},
	{"exit in another's name", false, inAnothersName(control.Message{Op: control.Exit, Reason: "bang"})},
	{"exit without a link", false, func(p *rawPeer) error { return p.signal(control.Exit, 9, p.agent(), 0) }},
	{"unlink without a link", false, func(p *rawPeer) error { return p.signal(control.UnlinkID, 9, p.agent(), 0) }},
	{"an answer to no unlink", false, func(p *rawPeer) error { return p.signal(control.UnlinkIDAck, 9, p.agent(), 0) }},
	{"one monitor a thousand times", false, func(p *rawPeer) error {
		agent := p.agent()
		for range 1000 {
			p.signal(control.Monitor, 9, agent, 1)
		}
		return p.signal(control.Demonitor, 9, agent, 1)
	}},
	{"DOWN for monitors nobody made", false, func(p *rawPeer) error { return p.signal(control.MonitorExit, 9, p.pid(1), 3) }},
	{"a hundred thousand ticks", false, func(p *rawPeer) error { _, err := p.conn.Write(make([]byte, 400000)); return err }},
	{"a spawn request", false, func(p *rawPeer) error {
		return p.frame(control.Message{Op: control.SpawnRequest, Ref: p.ref(8), From: control.Who{Pid: p.pid(5)}}, 131, 106)
	}},
}

func TestMalformedFramesAffectOnlyTheirConnection(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1"})
	other := linked(t, a, "other@127.0.0.1")
	for i, c := range cruelPeers {
		t.Run(c.name, func(t *testing.T) {
			p := linked(t, a, fmt.Sprintf("cruel%d@127.0.0.1", i))
			require.NoError(t, c.do(p))
			if c.fatal {
				require.True(t, p.cut())
			} else {
				require.Equal(t, etf.Atom("still"), p.ask(etf.Atom("still")))
				p.conn.Close()
			}
			require.Equal(t, etf.Atom("here"), other.ask(etf.Atom("here")))
		})
	}
	s := get[dist.Stats](a, "stats")
	require.Zero(t, s.Panics)
	require.Equal(t, uint64(9), s.Garbled)
	require.Equal(t, uint64(3), s.UnknownOps)
	requireClean(t, a)
	require.Less(t, get[int](a, "heap"), 300<<20, "memory stays bounded")
}

func TestFloodingPeerThatNeverReadsIsDisconnected(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1", Queue: 4 << 20})
	p := linked(t, a, "flood@127.0.0.1")
	nobody := control.Message{Op: control.Monitor, From: control.Who{Pid: p.pid(9)}, To: control.Who{Name: "nobody"}, Ref: p.ref(1)}
	frame, err := nobody.Append([]byte{112, 131})
	require.NoError(t, err)
	batch := slices.Repeat([][]byte{frame}, 1000)
	expect.Eventually(t, "the disconnection of the flood", func() bool { return p.raw(batch...) != nil })
	requireServing(t, a)
}

// Its monitors are cleaned up promptly.
func TestPeerWithManyMonitorsCanReconnect(t *testing.T) {
	a := startChild(t, childConfig{Name: "a@127.0.0.1"})
	p := linked(t, a, "many@127.0.0.1")
	var monitors [][]byte
	for n := range uint32(100_000) {
		m := p.monitorOfAgent(1000 + n)
		b, err := m.Append([]byte{112, 131})
		require.NoError(t, err)
		monitors = append(monitors, b)
	}
	require.NoError(t, p.raw(monitors...))
	p.ask(etf.Atom("all have arrived"))
	p.conn.Close()
	linked(t, a, "many@127.0.0.1").ask(etf.Atom("again"))
}
