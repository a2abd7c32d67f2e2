package dist_test

import (
	"crypto/md5"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"testing"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/tests/support/expect"

	"github.com/stretchr/testify/require"
)

// Either side may dial. A rejecting node logs one line, however often it is dialed.
func TestCookieRotationConnectsNodesAtEveryStage(t *testing.T) {
	t.Parallel()
	before := childConfig{Cookie: "old", Verbose: true}
	between := childConfig{Cookie: "new", Former: []string{"older", "old"}, Verbose: true}
	after := childConfig{Cookie: "new", Verbose: true}
	for _, c := range []struct {
		name         string
		dials, waits childConfig
		refusals     int
	}{
		{"first round, forwards", between, before, 2}, // of "new" and "older"
		{"first round, backwards", before, between, 0},
		{"between", between, between, 0},
		{"second round, forwards", after, between, 0},
		{"second round, backwards", between, after, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			a, b := two(t, c.dials, c.waits)
			for range 3 {
				a.connect(b.name)
				b.do(nil, "wait", a.name)
				a.do(nil, "disconnect", b.name)
				expect.Eventually(t, "both to be apart", func() bool { return !hasPeer(a, b.name) && !hasPeer(b, a.name) })
			}
			refusals := func() int { return int(get[dist.Stats](b, "stats").Refused) }
			expect.Eventually(t, "the refusals to be counted", func() bool { return refusals() >= c.refusals })
			require.Equal(t, c.refusals, refusals())
			if c.refusals > 0 {
				b.awaitLog("handshake rejected")
			}
			require.Len(t, b.said("handshake rejected"), min(c.refusals, 1))
		})
	}
	t.Run("a round left out", func(t *testing.T) {
		t.Parallel()
		a, b := two(t, before, after)
		require.ErrorContains(t, a.try(nil, "dial", b.name), dist.ErrCookie.Error())
	})
	_, err := dist.New(dist.Options{Cookie: "x", FormerCookies: []string{""}})
	require.ErrorIs(t, err, dist.ErrOptions)
}

// An impostor sees a proof for the next cookie only after it closes the connection.
func TestDialerTriesOneCookiePerConnection(t *testing.T) {
	t.Parallel()
	port := mapper(t)
	a := startChild(t, childConfig{Name: "a@127.0.0.1", EPMD: port, Cookie: "new", Former: []string{"old"}})
	i := startImpostor(t, port, "e")
	shown := func(number uint32) (*rawPeer, shake.Reply) {
		p, _ := i.dialled(a)
		require.NoError(t, p.send(shake.AppendChallenge(nil, erlangChallenge(i.name, number))))
		reply, err := heard(p, shake.ParseReply)
		require.NoError(t, err)
		return p, reply
	}
	for n, cookie := range []string{"new", "new", "old", "new"} {
		number := shake.Mark(uint32(n)) + 1 // as Erlang's are, mostly
		p, reply := shown(number)
		require.Equal(t, shake.Digest(md5.Sum(fmt.Append(nil, cookie, number))), reply.Digest, n)
		if n == 0 { // it claims to take the cookie, and cannot prove that
			require.NoError(t, p.send(shake.AppendAck(nil, shake.Ack{Digest: shake.Digest{1}})))
			require.True(t, p.cut())
		}
		p.conn.Close()
	}
	require.False(t, hasPeer(a, i.name))
}

// impostor is an attacker without the cookie. It registers the name of a stopped node, and tries to
// make nodes that dial it answer other nodes' challenges.
type impostor struct {
	t        testing.TB
	name     string
	listener net.Listener
	asErlang bool // it leaves out the nonce, as an Erlang node does
}

func startImpostor(t testing.TB, mapper uint16, alive string) *impostor {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	entry := epmd.Entry{Name: alive, Port: uint16(l.Addr().(*net.TCPAddr).Port)}
	registration, err := epmd.Register(t.Context(), fmt.Sprintf("127.0.0.1:%d", mapper), entry)
	require.NoError(t, err)
	t.Cleanup(func() { registration.Close() })
	return &impostor{t: t, name: alive + "@127.0.0.1", listener: l}
}

// dialled makes a victim dial the impostor, and returns the connection and the victim's hello.
func (i *impostor) dialled(victim *child) (*rawPeer, []byte) {
	i.t.Helper()
	victim.do(nil, "connect", i.name)
	conn, err := i.listener.Accept()
	require.NoError(i.t, err)
	i.t.Cleanup(func() { conn.Close() })
	p := &rawPeer{t: i.t, conn: conn}
	hello, err := p.recv()
	require.NoError(i.t, err)
	require.NoError(i.t, p.send(shake.AppendStatus(nil, shake.OK)))
	return p, hello
}

// rename replaces the name in a hello (where it begins at 15) or a challenge (at 19), and
// keeps all else as it is, or drops what follows the name.
func (i *impostor) rename(message []byte, at int, name string) []byte {
	rest := message[at+int(binary.BigEndian.Uint16(message[at-2:])):]
	if i.asErlang {
		rest = nil
	}
	out := binary.BigEndian.AppendUint16(append([]byte(nil), message[:at-2]...), uint16(len(name)))
	return append(append(out, name...), rest...)
}

// relay stands between a victim, which takes the impostor for the node that it dials, and
// a target, to which it claims a name. It returns whether the victim answers the target's
// challenge, and whether the target accepts the answer.
func (i *impostor) relay(victim, target *child, claim string) (answered, satisfied bool) {
	i.t.Helper()
	v, hello := i.dialled(victim)
	defer v.conn.Close()
	p := knock(i.t, target, claim)
	defer p.conn.Close()
	require.NoError(i.t, p.send(i.rename(hello, 15, claim)))
	status, err := p.recv()
	require.NoError(i.t, err)
	require.Contains(i.t, string(status), shake.OK) // or ok_simultaneous
	challenge, err := p.recv()
	require.NoError(i.t, err)
	require.NoError(i.t, v.send(i.rename(challenge, 19, i.name)))
	answer, err := v.recv()
	if err != nil {
		return false, false
	}
	require.NoError(i.t, p.send(answer))
	_, err = p.recv()
	return true, err == nil
}

// A victim dials an impostor, which forwards the challenge of a target: the victim itself, or
// another node. Both have two cookies, and the victim tries each.
func TestRelayedChallengeIsNotAnswered(t *testing.T) {
	t.Parallel()
	port := mapper(t)
	one := startChild(t, childConfig{Name: "node1@127.0.0.1", EPMD: port, Former: []string{"old"}})
	three := startChild(t, childConfig{Name: "node3@127.0.0.1", EPMD: port, Former: []string{"old"}})
	i := startImpostor(t, port, "node4")
	for _, asErlang := range []bool{true, false} {
		for _, c := range []struct {
			name     string
			target   *child
			claim    string
			answered bool // with an answer that no other node accepts
		}{
			{"direct", three, i.name, false},
			{"relayed", one, i.name, !asErlang},
			{"relayed in the name of the victim", one, three.name, !asErlang},
		} {
			t.Run(fmt.Sprintf("%s, as Erlang %v", c.name, asErlang), func(t *testing.T) {
				i.asErlang = asErlang
				for range 2 {
					answered, satisfied := i.relay(three, c.target, c.claim)
					require.False(t, satisfied)
					require.Equal(t, c.answered, answered)
					require.False(t, hasPeer(c.target, c.claim))
				}
			})
		}
	}
}

// Two impostors are dialed, and the victim's challenge to one is forwarded to the node that dials
// the other.
func TestDialerChallengeCannotBeRelayed(t *testing.T) {
	t.Parallel()
	port := mapper(t)
	a := startChild(t, childConfig{Name: "node1@127.0.0.1", EPMD: port})
	b := startChild(t, childConfig{Name: "node3@127.0.0.1", EPMD: port})
	for name, helper := range map[string]*child{"itself": b, "another": a} {
		t.Run("to be answered by "+name, func(t *testing.T) {
			first, second := startImpostor(t, port, "first-"+name), startImpostor(t, port, "second-"+name)
			v, _ := first.dialled(b)
			defer v.conn.Close()
			require.NoError(t, v.send(shake.AppendChallenge(nil, erlangChallenge(first.name, 0))))
			reply, err := heard(v, shake.ParseReply)
			require.NoError(t, err)

			h, _ := second.dialled(helper)
			defer h.conn.Close()
			require.NoError(t, h.send(shake.AppendChallenge(nil, erlangChallenge(second.name, reply.Challenge))))
			if answer, err := h.recv(); err == nil {
				reply, err = shake.ParseReply(answer)
				require.NoError(t, err)
				require.NoError(t, v.send(shake.AppendAck(nil, shake.Ack{Digest: reply.Digest})))
				require.True(t, v.cut())
			}
			require.NotContains(t, get[[]string](b, "events"), first.name+" true")
		})
	}
}

func TestErlangChallengeThatLooksMarkedIsRetried(t *testing.T) {
	t.Parallel()
	port := mapper(t)
	a := startChild(t, childConfig{Name: "a@127.0.0.1", EPMD: port})
	e := startImpostor(t, port, "e")
	for _, number := range []uint32{shake.Mark(1), shake.Mark(1) + 1} {
		p, hello := e.dialled(a)
		challenge := erlangChallenge(e.name, number)
		require.NoError(t, p.send(shake.AppendChallenge(nil, challenge)))
		reply, err := heard(p, shake.ParseReply)
		if number == shake.Mark(1) {
			require.ErrorIs(t, err, io.EOF)
			continue
		}
		require.NoError(t, err)
		dialer, err := shake.ParseName(hello)
		require.NoError(t, err)
		proofs := shake.Prove("secret", dialer, challenge, reply.Challenge)
		require.Equal(t, proofs.Dialer, reply.Digest)
		require.NoError(t, p.send(shake.AppendAck(nil, shake.Ack{Digest: proofs.Listener})))
	}
	a.do(nil, "wait", e.name)
}

// erlangChallenge is the challenge of an Erlang node.
func erlangChallenge(name string, number uint32) shake.Challenge {
	return shake.Challenge{Name: shake.Name{Flags: shake.Announced, Creation: 7, Name: name}, Challenge: number}
}
