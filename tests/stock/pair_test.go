package stock

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
	ergodist "github.com/ergo-services/ergo/proto/dist"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// echo replies to a call with the request, and exits with the reason in a cast.
type echo struct{ gen.Server }

func (*echo) HandleCall(_ *gen.ServerProcess, _ gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	return message, gen.ServerStatusOK
}

func (*echo) HandleCast(_ *gen.ServerProcess, reason etf.Term) gen.ServerStatus {
	return fmt.Errorf("%s", reason)
}

func spawnEcho(t *testing.T, on host, name string) gen.Process {
	t.Helper()
	p, err := on.Spawn(name, gen.ProcessOptions{}, &echo{})
	require.NoError(t, err)
	p.SetCompression(true)
	return p
}

func call(t *testing.T, from *apptest.Actor, to any, request etf.Term) etf.Term {
	t.Helper()
	return from.Do(t, func(p *gen.ServerProcess) (etf.Term, error) { return p.CallWithTimeout(to, request, 30) })
}

func exit(t *testing.T, from *apptest.Actor, pid etf.Pid, reason etf.Atom) {
	t.Helper()
	require.NoError(t, from.Send(pid, etf.Tuple{etf.Atom("$gen_cast"), reason}))
}

// inBothDirections runs a test for each handshake version of the stock node, and for each of the
// two nodes as the dialer. start starts the nodes.
func inBothDirections(t *testing.T, start func(*network, node.HandshakeInterface) (stock, ours host), test func(t *testing.T, from, to host)) {
	t.Parallel()
	for _, version := range []node.HandshakeVersion{5, 6} {
		for _, dialer := range []string{"stock", "dist"} {
			t.Run(fmt.Sprintf("version %d, %s dials", version, dialer), func(t *testing.T) {
				from, to := start(newNetwork(t), apptest.ErgoHandshake(version, false))
				if dialer == "dist" {
					from, to = to, from
				}
				test(t, from, to)
			})
		}
	}
}

func requireInteroperation(t *testing.T, from, to host) {
	connect(t, from, to)
	for _, pair := range [][2]host{{from, to}, {to, from}} {
		requireCalls(t, pair[0], pair[1])
		requireMonitors(t, pair[0], pair[1])
		requireLinks(t, pair[0], pair[1])
	}
}

func requireCalls(t *testing.T, from, to host) {
	caller, server := apptest.Spawn(t, from), spawnEcho(t, to, "echo")
	caller.SetCompression(true)
	random := make([]byte, 300_000) // several fragments, even if compressed
	rand.NewChaCha8([32]byte{}).Read(random)
	for _, message := range []etf.Term{etf.Atom("hello"), "text", etf.Map{etf.Atom("pid"): caller.Self()}, random,
		bytes.Repeat([]byte("compressible"), 30_000), append(random, make([]byte, 300_000)...)} {
		for _, address := range []any{server.Self(), gen.ProcessID{Name: "echo", Node: to.Name()}} {
			require.Equal(t, message, call(t, caller, address, message))
		}
	}
}

func requireMonitors(t *testing.T, from, to host) {
	watcher := apptest.Spawn(t, from)
	byPid, byName := spawnEcho(t, to, "").Self(), spawnEcho(t, to, "watched")
	name := gen.ProcessID{Name: "watched", Node: to.Name()}
	want := []etf.Term{gen.MessageDown{Ref: watcher.MonitorProcess(byPid), Pid: byPid, Reason: "first"},
		gen.MessageDown{Ref: watcher.MonitorProcess(name), ProcessID: name, Reason: "second"}}
	for range 4 { // ergo reorders signals, and does not list monitors by name
		call(t, watcher, name, etf.Atom("the monitors have arrived"))
	}
	expect.Eventually(t, "the monitor", func() bool { return len(to.MonitoredBy(byPid)) == 1 })
	exit(t, watcher, byPid, "first")
	require.Equal(t, want[0], expect.Receive(t, "DOWN", watcher.Messages))
	exit(t, watcher, byName.Self(), "second")
	require.Equal(t, want[1], expect.Receive(t, "DOWN", watcher.Messages))
}

func requireLinks(t *testing.T, from, to host) {
	trapper, linked := apptest.Spawn(t, from), spawnEcho(t, to, "").Self()
	trapper.SetTrapExit(true)
	awaitLinks := func(n int) {
		expect.Eventually(t, fmt.Sprint(n, " links"), func() bool { return len(to.Links(linked)) == n })
	}
	require.NoError(t, trapper.Link(linked))
	awaitLinks(1)
	require.NoError(t, trapper.Unlink(linked))
	awaitLinks(0)
	exit(t, trapper, linked, "unseen")
	apptest.WaitExit(t, to, linked)

	linked = spawnEcho(t, to, "").Self()
	require.NoError(t, trapper.Link(linked))
	awaitLinks(1)
	exit(t, trapper, linked, "seen")
	require.Equal(t, gen.MessageExit{Pid: linked, Reason: "seen"}, expect.Receive(t, "EXIT", trapper.Messages))
}

func requireRemoteSpawn(t *testing.T, from, to host) {
	require.NoError(t, to.ProvideRemoteSpawn("echo", &echo{}))
	caller := apptest.Spawn(t, from)
	pid := caller.Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
		return p.RemoteSpawnWithTimeout(30, to.Name(), "echo", gen.RemoteSpawnOptions{Name: "spawned"}, 1, "two")
	})
	require.Equal(t, to.ProcessByName("spawned").Self(), pid)
	require.Equal(t, etf.Atom("hello"), call(t, caller, pid, etf.Atom("hello")))
}

func TestNodesInteroperate(t *testing.T) {
	inBothDirections(t, func(n *network, h node.HandshakeInterface) (host, host) {
		return n.stock(a, func(o *node.Options) { o.Handshake = h }), n.dist(b)
	}, func(t *testing.T, from, to host) {
		requireInteroperation(t, from, to)
		requireRemoteSpawn(t, from, to)
		requireRemoteSpawn(t, to, from)
	})
}

// The stock node announces no fragments, atom cache, compression, aliases or large identifiers.
func TestNodesInteroperateWithoutOptionalFlags(t *testing.T) {
	inBothDirections(t, func(n *network, h node.HandshakeInterface) (host, host) {
		return n.stock(a, func(o *node.Options) { o.Handshake, o.Flags = h, node.Flags{Enable: true} }), n.dist(b)
	}, requireInteroperation)
}

// certificate returns a TLS configuration for a host, signed by one CA and trusting another.
func certificate(t *testing.T, signer, trusted certs.CA, host string) *tls.Config {
	dir := signer.IssueFor(t.TempDir(), trusted, host, time.Now().Add(1000*time.Hour))
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	require.NoError(t, err)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: trusted.Pool(), ClientCAs: trusted.Pool()}
}

// withTLS starts a stock node with the configuration that theirs returns, and a node with mutual
// TLS.
func withTLS(theirs func(t *testing.T, ca certs.CA) *tls.Config) func(*network, node.HandshakeInterface) (host, host) {
	return func(n *network, h node.HandshakeInterface) (host, host) {
		ca := certs.New(n.t)
		return n.stock(a, func(o *node.Options) { o.Handshake, o.TLS = h, theirs(n.t, ca) }),
			n.dist(b, func(_ *node.Options, o *dist.Options) {
				o.TLS, o.HandshakeTimeout = certificate(n.t, ca, ca, loopback), 30*time.Second
			})
	}
}

func TestNodesInteroperateWithMutualTLS(t *testing.T) {
	inBothDirections(t, withTLS(func(t *testing.T, ca certs.CA) *tls.Config { return certificate(t, ca, ca, loopback) }),
		requireInteroperation)
}

// Many ergo clusters have self-signed certificates, and both nodes keep that configuration in
// node.Options.
func TestNodesInteroperateWithErgosTLS(t *testing.T) {
	inBothDirections(t, func(n *network, h node.HandshakeInterface) (host, host) {
		unverified := func() *tls.Config {
			config := certificate(n.t, certs.New(n.t), certs.New(n.t), "127.0.0.2")
			return &tls.Config{Certificates: config.Certificates, InsecureSkipVerify: true}
		}
		return n.stock(a, func(o *node.Options) { o.Handshake, o.TLS = h, unverified() }),
			n.dist(b, func(o *node.Options, _ *dist.Options) { o.TLS = unverified() })
	}, requireInteroperation)
}

func TestUnauthenticatedStockNodeIsRejected(t *testing.T) {
	t.Parallel()
	with := func(change func(*dist.Options)) func(*network, node.HandshakeInterface) (host, host) {
		return func(n *network, h node.HandshakeInterface) (host, host) {
			return n.stock(a, func(o *node.Options) { o.Handshake = h }), n.dist(b, func(_ *node.Options, o *dist.Options) { change(o) })
		}
	}
	for name, start := range map[string]func(*network, node.HandshakeInterface) (host, host){
		"wrong cookie": with(func(o *dist.Options) { o.Cookie = "another" }),
		"not allowed":  with(func(o *dist.Options) { o.AllowNodes = []string{c} }),
		"no TLS":       withTLS(func(*testing.T, certs.CA) *tls.Config { return nil }),
		"unknown CA":   withTLS(func(t *testing.T, ca certs.CA) *tls.Config { return certificate(t, certs.New(t), ca, loopback) }),
		"another host": withTLS(func(t *testing.T, ca certs.CA) *tls.Config { return certificate(t, ca, ca, "127.0.0.2") }),
	} {
		t.Run(name, func(t *testing.T) {
			inBothDirections(t, start, func(t *testing.T, from, to host) {
				require.Error(t, from.Connect(to.Name()))
				if to.wire != nil {
					expect.Eventually(t, "the rejection", func() bool { return to.wire.Stats().Refused == 1 })
				}
				require.Empty(t, from.Nodes())
				require.Empty(t, to.Nodes())
			})
		})
	}
}

func TestStockNodeConnectsWithAllowListAndFormerCookie(t *testing.T) {
	inBothDirections(t, func(n *network, h node.HandshakeInterface) (host, host) {
		return n.stock(a, func(o *node.Options) { o.Handshake = h }), n.dist(b, func(_ *node.Options, o *dist.Options) {
			o.AllowNodes, o.Cookie, o.FormerCookies = []string{a}, "next", []string{cookie}
		})
	}, connect)
}

// ergo never draws another challenge, so redialing cannot get past one that looks relayed.
func TestStockNodeWhoseChallengeLooksRelayed(t *testing.T) {
	n := newNetwork(t)
	stock := n.stock(a, func(o *node.Options) { o.Handshake = apptest.ErgoHandshake(ergodist.DefaultHandshakeVersion, true) })
	migrated := n.dist(b)
	err := migrated.wire.Dial(apptest.Context(t), a)
	require.ErrorIs(t, err, dist.ErrStolen)
	require.ErrorContains(t, err, "connect from it")
	connect(t, stock, migrated)
}

// ergo dials from each goroutine that finds no connection, and keeps the first connection that it
// registers.
//
// Each round has its own nodes, because the attempt that Dial has started can outlast the round.
func TestConcurrentDialsLeaveOneConnection(t *testing.T) {
	for round := range 20 {
		t.Run(strconv.Itoa(round), func(t *testing.T) {
			n := newNetwork(t)
			stock := n.stock(a)
			ours := n.dist(b, func(_ *node.Options, o *dist.Options) { o.HandshakeTimeout = time.Minute })
			sender, receiver, events := apptest.Spawn(t, stock), apptest.Spawn(t, ours), ours.wire.Subscribe()
			defer events.Close()
			var all sync.WaitGroup
			if round%2 == 0 {
				all.Go(func() { _ = ours.wire.Dial(apptest.Context(t), a) }) // the other node's attempt may win
			}
			results := make([]error, 8)
			for i := range results {
				all.Go(func() { results[i] = sender.Send(receiver.Self(), i) })
			}
			all.Wait()
			for _, err := range results {
				// ergo looks the connection up twice. If it is registered in between, ergo mistakes
				// it for a proxy, and sends nothing.
				if !errors.Is(err, lib.ErrPeerUnsupported) {
					require.NoError(t, err)
					expect.Receive(t, "every message", receiver.Messages)
				}
			}
			require.True(t, ours.wire.Probe(apptest.Context(t), a))
			require.Equal(t, []dist.Peer{expect.Receive(t, "the connection", events.C).Peer}, ours.wire.Peers())
		})
	}
}

// ergo sends a tick only every 15 s, and disconnects a peer that sends nothing for a minute.
func TestIdleStockNodeStaysConnectedAndSilentOneDoesNot(t *testing.T) {
	n := newNetwork(t)
	const silence = 3 * time.Second
	stock, ours := n.stock(a), n.dist(b, func(_ *node.Options, o *dist.Options) { o.Silence = silence })
	events := ours.wire.Subscribe()
	defer events.Close()
	connect(t, stock, ours)
	up := expect.Receive(t, "the connection", events.C)
	expect.Eventually(t, "probes for longer than the silence timeout", func() bool {
		stats, err := stock.NetworkStats(b)
		require.NoError(t, err)
		return stats.MessagesIn >= 3 && time.Since(up.Peer.Since) > silence*5/4
	})
	require.Empty(t, events.C)
	n.isolate(a)
	require.ErrorIs(t, expect.Receive(t, "the disconnection", events.C).Reason, dist.ErrSilent)
}

func TestTermThatErgoCannotDecodeCostsOneMessage(t *testing.T) {
	n := newNetwork(t)
	stock, ours := n.stock(a), n.dist(b)
	connect(t, stock, ours)
	sender, receiver := apptest.Spawn(t, ours), apptest.Spawn(t, stock)
	raw, err := term.Encode(term.Map{{Key: []byte("binary"), Value: 1}})
	require.NoError(t, err)
	require.Error(t, sender.Send(receiver.Self(), term.Raw(raw)))
	require.NoError(t, sender.Send(receiver.Self(), "next"))
	require.Equal(t, "next", expect.Receive(t, "the next message", receiver.Messages))
}

// A stock node reads from EPMD whether another one uses TLS.
func TestOurEPMDServesStockNodes(t *testing.T) {
	n := newNetwork(t)
	l, err := net.Listen("tcp", loopback+":0")
	require.NoError(t, err)
	t.Cleanup(epmd.Serve(l).Close)
	port, ca := uint16(l.Addr().(*net.TCPAddr).Port), certs.New(t)
	registered := func(o *node.Options) { o.Registrar = ergodist.CreateRegistrarWithRemoteEPMD(loopback, port) }
	plain := n.stock(a, registered)
	encrypted := n.stock(b, registered, func(o *node.Options) { o.TLS = certificate(t, ca, ca, loopback) })
	connect(t, encrypted, plain)
	route, err := plain.Resolve(b)
	require.NoError(t, err)
	require.NotNil(t, route.Options.TLS)

	for _, name := range []string{c, d} {
		ours := n.dist(name, func(_ *node.Options, o *dist.Options) { o.Addresses, o.EPMD = nil, dist.EPMD{Port: port} })
		if name == c {
			connect(t, ours, plain)
		} else {
			connect(t, plain, ours)
		}
	}
}
