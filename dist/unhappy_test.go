package dist_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"

	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"
)

// unhappy is a connection that must be rejected. dialer and acceptor are the texts that each side
// must log; "" means no line.
type unhappy struct {
	name             string
	a, b             childConfig
	dialer, acceptor string
}

// Each side logs one line, however often a dials b. Both conclude that the other is running,
// although b's own attempts never get through.
func TestRejectionIsLoggedAndCountedOnBothSides(t *testing.T) {
	t.Parallel()
	ours, others := certs.New(t), certs.New(t)
	good := ours.Issue(t.TempDir(), ours)
	for _, u := range []unhappy{
		{"cookie", childConfig{Cookie: "another"}, childConfig{},
			dist.ErrCookie.Error() + ": rejected by b@127.0.0.1", dist.ErrCookie.Error() + ": a@127.0.0.1"},
		{"not on the list", childConfig{}, childConfig{Allow: []string{"c@127.0.0.1"}},
			dist.ErrNotAllowed.Error() + ": rejected by b@127.0.0.1", dist.ErrNotAllowed.Error() + ": a@127.0.0.1"},
		{"not on our list", childConfig{Allow: []string{"c@127.0.0.1"}}, childConfig{},
			dist.ErrNotAllowed.Error() + ": b@127.0.0.1", ""},
		{"certificate of another authority", childConfig{TLSDir: others.Issue(t.TempDir(), ours)}, childConfig{TLSDir: good},
			"tls: unknown certificate authority", "unknown authority"},
		{"authority that did not sign b", childConfig{TLSDir: ours.Issue(t.TempDir(), others)}, childConfig{TLSDir: good},
			"unknown authority", "tls: bad certificate"},
		{"certificate of another host", childConfig{TLSDir: good},
			childConfig{TLSDir: ours.IssueFor(t.TempDir(), ours, "127.0.0.2", time.Now().Add(time.Hour))},
			"127.0.0.2, not 127.0.0.1", "tls: bad certificate"},
		{"certificate of another host, of the one who dials",
			childConfig{TLSDir: ours.IssueFor(t.TempDir(), ours, "127.0.0.2", time.Now().Add(time.Hour))}, childConfig{TLSDir: good},
			dist.ErrNotAllowed.Error() + ": rejected by b@127.0.0.1", "127.0.0.2, not 127.0.0.1"},
		{"certificate that is out of date",
			childConfig{TLSDir: ours.IssueFor(t.TempDir(), ours, "127.0.0.1", time.Now().Add(-time.Minute))}, childConfig{TLSDir: good},
			"tls: expired certificate", "x509: certificate has expired"},
		{"no TLS to TLS", childConfig{}, childConfig{TLSDir: good},
			"EOF", "tls: first record"},
		{"TLS to no TLS", childConfig{TLSDir: good}, childConfig{},
			"connection reset by peer", "the peer uses TLS"},
	} {
		t.Run(u.name, func(t *testing.T) {
			t.Parallel()
			u.a.Verbose, u.b.Verbose = true, true
			a, b := two(t, u.a, u.b)
			b.do(nil, "address", a.name, fullListener(t))
			b.do(nil, "connect", a.name)
			expect.Eventually(t, "b to try", func() bool { return contact(b, a.name) == status.Silent })
			a.do(nil, "connect", b.name)
			var here, there dist.Stats
			expect.Eventually(t, "some tries", func() bool {
				a.do(&here, "stats")
				b.do(&there, "stats")
				return here.FailedDials > 2 && there.Refused > 2
			})
			require.False(t, hasPeer(a, b.name))
			require.False(t, hasPeer(b, a.name))
			trouble := get[map[string]string](a, "trouble")
			require.Len(t, trouble, 1)
			require.Contains(t, trouble[b.name], u.dialer)
			require.Equal(t, status.Refused, contact(a, b.name))
			expect.Eventually(t, "b to know that a runs", func() bool { return contact(b, a.name) == status.Refused })
			expect.Eventually(t, "a line of the dialer", func() bool { return len(a.said("cannot connect to peer")) > 0 })
			lines := a.said("cannot connect to peer")
			require.Len(t, lines, 1, "the same again is no news")
			require.Contains(t, lines[0], u.dialer)
			if u.acceptor == "" {
				require.Empty(t, b.said("handshake rejected"))
				return
			}
			expect.Eventually(t, "a line of the other", func() bool { return len(b.said("handshake rejected")) > 0 })
			lines = b.said("handshake rejected")
			require.Len(t, lines, 1, "the same again is no news")
			require.Contains(t, lines[0], u.acceptor)
		})
	}
}

func TestAllowedNodesCanConnect(t *testing.T) {
	t.Parallel()
	a, b := two(t, childConfig{Allow: []string{"b@127.0.0.1"}}, childConfig{Allow: []string{"c@127.0.0.1", "a@127.0.0.1"}})
	join(t, a, b)
	c := startChild(t, childConfig{Name: "c@127.0.0.1", Allow: []string{"d@127.0.0.1", "worker*@127.0.0.1"}, Verbose: true})
	linked(t, c, "worker12@127.0.0.1")
	for _, other := range []string{"work@127.0.0.1", "worker1@127.0.0.2", "d*@127.0.0.1", "worker*@127.0.0.1@127.0.0.1"} {
		status, err := knock(t, c, other).hello()
		require.NoError(t, err)
		require.Equal(t, shake.NotAllowed, status, other)
	}
}

func TestPeerWithInvalidNameOrFlagsIsRejected(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1", Verbose: true})
	type cause struct {
		err    error
		detail string
	}
	for want, spoil := range map[cause]func(p *rawPeer){
		{dist.ErrMissingFlags, "x@127.0.0.1 lacks 0x2000000"}: func(p *rawPeer) { p.self.Flags &^= shake.UnlinkID },
		{dist.ErrWrongName, `\"a@127.0.0.1\"`}:                func(p *rawPeer) { p.self.Name = "a@127.0.0.1" },
		{dist.ErrWrongName, `\"x\"`}:                          func(p *rawPeer) { p.self.Name = "x" },
	} {
		p := knock(t, a, "x@127.0.0.1")
		spoil(p)
		status, err := p.hello()
		require.NoError(t, err)
		require.Equal(t, shake.NotAllowed, status)
		require.True(t, p.cut())
		expect.Eventually(t, "one line", func() bool { return len(a.said(want.err.Error(), want.detail)) == 1 })
	}
}

// The peers trickle bytes, as dialer and as listener. The timeout must leave enough time for
// well-behaved peers.
func TestTimeoutCoversWholeHandshake(t *testing.T) {
	t.Parallel()
	a := startChild(t, childConfig{Name: "a@127.0.0.1", Verbose: true, Shake: 2 * time.Second})
	for name, slow := range map[string]func(p *rawPeer) error{
		"silent": func(p *rawPeer) error { return nil },
		"silent after the status": func(p *rawPeer) error {
			_, err := p.hello()
			return err
		},
		"one byte after another": func(p *rawPeer) error {
			for range 1000 { // far more than the deadline's time, a name of 2048 bytes needs more
				if _, err := p.conn.Write([]byte{2}); err != nil {
					return nil
				}
				time.Sleep(10 * time.Millisecond) // the slowness that is tested
			}
			return fmt.Errorf("nobody hung up")
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := knock(t, a, "x@127.0.0.1")
			require.NoError(t, slow(p))
			require.True(t, p.cut())
			expect.Eventually(t, "a line", func() bool { return len(a.said("timed out")) > 0 })
		})
	}
	t.Run("dialled", func(t *testing.T) {
		l, err := net.Listen("tcp", "127.0.0.1:0") // connections wait in its backlog forever
		require.NoError(t, err)
		t.Cleanup(func() { l.Close() })
		a.do(nil, "address", "mute@127.0.0.1", l.Addr().String())
		a.do(nil, "connect", "mute@127.0.0.1")
		expect.Eventually(t, "one line", func() bool { return len(a.said("peer=mute@127.0.0.1")) == 1 })
		require.Contains(t, a.said("peer=mute@127.0.0.1")[0], dist.ErrHandshake.Error()+": timed out")
	})
	requireServing(t, a)
}

// ergo itself preserves only their text.
func TestStartReturnsSentinelErrors(t *testing.T) {
	t.Parallel()
	port := ports.One(t)
	first := startChild(t, childConfig{Name: "n@127.0.0.1", EPMD: port})
	mapped, off := dist.EPMD{Port: port}, dist.EPMD{Off: true}
	for _, c := range []struct {
		name string
		o    dist.Options
		want error
		says string
	}{
		{first.name, dist.Options{Cookie: "x", EPMD: mapped}, dist.ErrNameTaken, ": " + first.name},
		{"m@127.0.0.1", dist.Options{Cookie: "x", EPMD: mapped, Listen: first.address()}, dist.ErrPortTaken, ": " + first.address()},
		{"m@127.0.0.1", dist.Options{Cookie: "x", EPMD: off, Listen: "nowhere"}, dist.ErrOptions, "missing port"},
		{"m@localhost", dist.Options{Cookie: "x", EPMD: off, Listen: "localhost:99999"}, dist.ErrOptions, "invalid port"},
		{"m@localhost", dist.Options{Cookie: "x", EPMD: off, Listen: ":port"}, dist.ErrOptions, "unknown port"},
		{"m@127.0.0.1", dist.Options{EPMD: off}, dist.ErrOptions, "the cookie is empty"},
		{"m@127.0.0.1", dist.Options{Cookie: " \n", EPMD: off}, dist.ErrOptions, "the cookie is empty"},
		{"m@127.0.0.1", dist.Options{Cookie: "x", EPMD: off, FormerCookies: []string{""}}, dist.ErrOptions, "FormerCookies"},
		{"m@127.0.0.1", dist.Options{Cookie: "x", EPMD: off, AllowNodes: []string{}}, dist.ErrOptions, "AllowNodes"},
		{"m@127.0.0.1", dist.Options{Cookie: "x", EPMD: off, Listen: "0.0.0.0:0"}, dist.ErrPlaintext, "Plaintext (--plaintext)"},
		{"m@127.0.0.1", dist.Options{Cookie: "x", EPMD: off, Listen: "[::]:0"}, dist.ErrPlaintext, "TLS (--tls-cert"},
		{"m@127.0.0.1", dist.Options{Cookie: "x", EPMD: off, Silence: time.Millisecond}, dist.ErrOptions, "Silence"},
		{"m@127.0.0.1", dist.Options{Cookie: "x", EPMD: dist.EPMD{Fixed: true}}, dist.ErrOptions, "the same fixed port"},
		{"m", dist.Options{Cookie: "x", EPMD: off}, dist.ErrName, "NAME@HOST"},
		{strings.Repeat("m", 255) + "@127.0.0.1", dist.Options{Cookie: "x", EPMD: off}, dist.ErrName, "NAME@HOST"},
		{"m@127.0.0.1:9100", dist.Options{Cookie: "x", EPMD: off}, dist.ErrName, "Options.Listen"},
		{"m@127.0.0.1:9100", dist.Options{Cookie: "x", EPMD: off, Listen: "127.0.0.1:9100"}, dist.ErrName, "write m@127.0.0.1,"},
		{"m@[::1]", dist.Options{Cookie: "x", EPMD: off}, dist.ErrName, "write m@::1"},
		{"'m@127.0.0.1'", dist.Options{Cookie: "x", EPMD: off}, dist.ErrName, "valid host name"},
		{"m@http://h", dist.Options{Cookie: "x", EPMD: off}, dist.ErrName, "valid host name"},
		{"m@127.0.0.1", dist.Options{Cookie: "x", EPMD: off, Connect: []string{"n@127.0.0.1:9100"}}, dist.ErrName, "write n@127.0.0.1,"},
	} {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		_, _, err := dist.Start(ctx, c.name, node.Options{}, c.o)
		require.ErrorIs(t, err, c.want)
		require.ErrorContains(t, err, c.says)
	}
	require.False(t, known(port, "m"), "a node that does not start is not registered")
}

func TestOversizedMessageFailsButKeepsConnection(t *testing.T) {
	t.Parallel()
	a, b := pair(t, childConfig{Frame: 100000})
	failed := get[int](a, "burst", b.name, "agent", 3, 100000)
	require.Equal(t, 3, failed)
	a.do(&failed, "burst", b.name, "agent", 2, 90000)
	require.Zero(t, failed)
	waitLog(t, b, "agent", 2)
	s := get[dist.Stats](a, "stats")
	require.Equal(t, uint64(3), s.EncodeErrors)
	requireEvents(t, a, b.name+" true")
}
