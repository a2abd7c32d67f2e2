package dist_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/tests/support/certs"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
	ergodist "github.com/ergo-services/ergo/proto/dist"
	"github.com/stretchr/testify/require"
)

// rig tests one option with one start function.
type rig struct {
	*testing.T
	directory
	startFunc
	log spawn.Logs
}

// eachStart runs a test with each way to start a node. StartNode is Start with DropIn, which can
// capture the log.
func eachStart(t *testing.T, f func(r *rig)) {
	for name, start := range map[string]func(o dist.Options) startFunc{
		"Start":  startWith,
		"DropIn": func(o dist.Options) startFunc { o.DropIn = true; return startWith(o) },
		"Plug":   startPlugged,
	} {
		t.Run(name, func(t *testing.T) {
			r := &rig{T: t}
			r.startFunc = start(dist.Options{Log: slog.New(slog.NewTextHandler(&r.log, nil))})
			f(r)
		})
	}
}

func startPlugged(o dist.Options) startFunc {
	return func(name, cookie string, options node.Options) (node.Node, error) {
		o.Cookie = cookie
		w, err := dist.New(o)
		if err != nil {
			return nil, err
		}
		w.Plug(&options)
		n, err := node.StartWithContext(context.Background(), name, cookie, options)
		if err != nil {
			return nil, err
		}
		return n, w.Attach(n)
	}
}

func (r *rig) node(o node.Options) node.Node { return r.start(r, r.startFunc, o) }

// dial connects a new node to n over a static route.
func (r *rig) dial(n node.Node, port uint16, o node.RouteOptions) (node.Node, error) {
	peer := r.start(r, startWith(dist.Options{DropIn: true}), node.Options{})
	require.NoError(r, peer.AddStaticRoutePort(n.Name(), port, o))
	return peer, peer.Connect(n.Name())
}

// peerOf starts a node with the options, and returns it with a connected peer.
func (r *rig) peerOf(o node.Options) (n, peer node.Node) {
	n = r.node(o)
	peer, err := r.dial(n, r.port(n.Name()), node.RouteOptions{})
	require.NoError(r, err)
	require.NoError(r, wireOf(n).Wait(r.Context(), peer.Name()))
	return n, peer
}

// tlsConfig returns a server's and a client's configuration.
func tlsConfig(t testing.TB) (server, client *tls.Config) {
	ca := certs.New(t)
	dir := ca.Issue(t.TempDir(), ca)
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	require.NoError(t, err)
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: ca.Pool()}, &tls.Config{RootCAs: ca.Pool()}
}

func refused(o node.Options) func(*rig) {
	return func(r *rig) {
		o.StaticRoutesOnly = true
		_, err := r.startFunc(newNodeName(), "secret", o)
		require.ErrorIs(r, err, dist.ErrOptions)
		require.ErrorContains(r, err, "ergo.StartNode", "the alternative")
	}
}

func logged(option string, o node.Options) func(*rig) {
	return func(r *rig) {
		r.node(o)
		expect.Eventually(r, "a log line about "+option, func() bool { return strings.Contains(r.log.String(), option) })
	}
}

func listener(l node.Listener) node.Options { return node.Options{Listeners: []node.Listener{l}} }

func protoWith(change func(*node.ProtoOptions)) node.ProtoInterface {
	o := node.DefaultProtoOptions()
	change(&o)
	return ergodist.CreateProto(o)
}

func limitsMessages(with func(node.ProtoInterface) node.Options) func(*rig) {
	return func(r *rig) {
		n, peer := r.peerOf(with(protoWith(func(o *node.ProtoOptions) { o.MaxMessageSize = 100 })))
		from, to := spawnActor(r, peer), spawnActor(r, n)
		require.NoError(r, from.Send(to.Self(), make([]byte, 200)))
		require.NoError(r, from.Send(to.Self(), make([]byte, 20)))
		require.Len(r, to.next(r), 20)
	}
}

func requiresTLS(with func(*tls.Config) node.Options) func(*rig) {
	return func(r *rig) {
		server, client := tlsConfig(r)
		n := r.node(with(server))
		_, err := r.dial(n, r.port(n.Name()), node.RouteOptions{})
		require.Error(r, err, "a peer without TLS")
		_, err = r.dial(n, r.port(n.Name()), node.RouteOptions{TLS: client})
		require.NoError(r, err)
	}
}

// flagChecks returns the checks of the fields of a node.Flags.
func flagChecks(path string, with func(node.Flags) node.Options) map[string][]func(*rig) {
	announces := func(field string, flag uint64) []func(*rig) {
		return []func(*rig){func(r *rig) {
			for _, on := range []bool{true, false} {
				f := node.DefaultFlags()
				reflect.ValueOf(&f).Elem().FieldByName(field).SetBool(on)
				_, peer := r.peerOf(with(f))
				require.Equal(r, on, wireOf(peer).Peers()[0].Flags&flag != 0)
			}
		}}
	}
	// The flag only permits the feature, which is never announced.
	neverAnnounces := func(flag uint64) []func(*rig) {
		return []func(*rig){func(r *rig) {
			_, peer := r.peerOf(with(node.DefaultFlags()))
			require.Zero(r, wireOf(peer).Peers()[0].Flags&flag)
		}}
	}
	return map[string][]func(*rig){
		path + ".EnableFragmentation":                            announces("EnableFragmentation", shake.Fragments),
		path + ".EnableAlias":                                    announces("EnableAlias", shake.Alias),
		path + ".EnableCompression":                              announces("EnableCompression", shake.Compression),
		path + ".EnableRemoteSpawn " + path + ".Enable":          announces("EnableRemoteSpawn", shake.Spawn),
		path + ".EnableHeaderAtomCache " + path + ".EnableProxy": neverAnnounces(1<<13 | 1<<62),
		path + ".EnableBigCreation":                              {logged("EnableBigCreation", with(node.Flags{Enable: true}))},
		path + ".EnableBigPidRef":                                {logged("EnableBigPidRef", with(node.Flags{Enable: true}))},
	}
}

type namedApplication struct{ gen.Application }

func (*namedApplication) Start(gen.Process, ...etf.Term) {}
func (*namedApplication) Load(...etf.Term) (gen.ApplicationSpec, error) {
	return gen.ApplicationSpec{Name: "named"}, nil
}

type customHandshake struct{ node.Handshake }

// optionChecks has the checks for the fields of node.Options. A key lists fields, and one covers
// those nested in it.
func optionChecks() map[string][]func(*rig) {
	checks := map[string][]func(*rig){
		"Applications Env": {func(r *rig) {
			n := r.node(node.Options{Applications: []gen.ApplicationBehavior{&namedApplication{}}, Env: map[gen.EnvKey]any{"k": 1}})
			info, err := n.ApplicationInfo("named")
			require.NoError(r, err)
			require.Equal(r, 1, n.ProcessByPid(info.PID).Env("k"))
		}},
		"Creation": {func(r *rig) {
			_, peer := r.peerOf(node.Options{Creation: 1234})
			require.EqualValues(r, 1234, wireOf(peer).Peers()[0].Creation)
		}},
		"Listeners.Listen Listeners.Hostname Listeners.Cookie": {func(r *rig) {
			free := ports.Free(r, 2)
			n := r.node(node.Options{Listeners: []node.Listener{
				{Listen: uint16(free[0]), Hostname: "127.0.0.2"}, {Listen: uint16(free[1]), Cookie: "other"}}})
			require.EqualValues(r, free[0], r.port(n.Name()))
			conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.2:", free[0]))
			require.NoError(r, err)
			conn.Close()
			_, err = r.dial(n, uint16(free[1]), node.RouteOptions{})
			require.Error(r, err, "the node's cookie")
			_, err = r.dial(n, uint16(free[1]), node.RouteOptions{Cookie: "other"})
			require.NoError(r, err)
		}},
		"Listeners.ListenBegin Listeners.ListenEnd": {func(r *rig) {
			free := ports.Free(r, 2)
			o := listener(node.Listener{ListenBegin: uint16(free[0]), ListenEnd: uint16(free[0] + 1)})
			require.EqualValues(r, free[0], r.port(r.node(o).Name()))
			require.EqualValues(r, free[0]+1, r.port(r.node(o).Name()))
			o.StaticRoutesOnly = true
			_, err := r.startFunc(newNodeName(), "secret", o)
			require.ErrorContains(r, err, dist.ErrPortTaken.Error())
		}},
		"Listeners.TLS": {requiresTLS(func(c *tls.Config) node.Options { return listener(node.Listener{TLS: c}) })},
		"Listeners.Handshake": {refused(listener(node.Listener{Handshake: &customHandshake{}})),
			logged("Timeout", listener(node.Listener{Handshake: ergodist.CreateHandshake(ergodist.HandshakeOptions{Timeout: time.Minute})}))},
		"Listeners.Proto": {refused(listener(node.Listener{Proto: &node.Proto{}})),
			limitsMessages(func(p node.ProtoInterface) node.Options { return listener(node.Listener{Proto: p}) })},
		"TLS": {requiresTLS(func(c *tls.Config) node.Options { return node.Options{TLS: c} }), func(r *rig) {
			server, _ := tlsConfig(r)
			n := r.node(node.Options{TLS: server})
			require.NoError(r, n.Connect(r.node(node.Options{TLS: server}).Name()))
			require.Error(r, n.Connect(r.node(node.Options{}).Name()), "a peer without TLS")
			untrusted, _ := tlsConfig(r)
			require.Error(r, n.Connect(r.node(node.Options{TLS: untrusted}).Name()))
		}},
		"Registrar StaticRoutesOnly": {func(r *rig) {
			peer := r.node(node.Options{})
			require.NoError(r, r.node(node.Options{}).Connect(peer.Name()))
			n := r.node(node.Options{StaticRoutesOnly: true})
			require.Equal(r, lib.ErrNoRoute, n.Connect(peer.Name()))
			require.NoError(r, n.AddStaticRoutePort(peer.Name(), r.port(peer.Name()), node.RouteOptions{}))
			require.NoError(r, n.Connect(peer.Name()))
		}},
		"Compression.Enable Compression.Threshold Compression.Level": {func(r *rig) {
			sent := func(c node.Compression) uint64 {
				n, peer := r.peerOf(node.Options{Compression: c})
				from, to := spawnActor(r, n), spawnActor(r, peer)
				require.NoError(r, from.Send(to.Self(), make([]byte, 1<<20)))
				to.next(r)
				stats, _ := peer.NetworkStats(n.Name())
				return stats.BytesIn
			}
			require.Less(r, sent(node.Compression{Enable: true, Level: 9}), sent(node.Compression{Enable: true, Level: 1}))
			require.Greater(r, sent(node.Compression{Enable: true, Threshold: 2 << 20}), uint64(1<<20))
		}},
		"Handshake": {refused(node.Options{Handshake: &customHandshake{}}), func(r *rig) {
			// No handshake fits in this timeout.
			n := r.node(node.Options{Handshake: ergodist.CreateHandshake(ergodist.HandshakeOptions{Timeout: time.Nanosecond})})
			_, err := r.dial(n, r.port(n.Name()), node.RouteOptions{})
			require.Error(r, err)
		}},
		"Proto": {refused(node.Options{Proto: &node.Proto{}}),
			logged("SendQueueLength", node.Options{Proto: protoWith(func(o *node.ProtoOptions) { o.SendQueueLength++ })}),
			limitsMessages(func(p node.ProtoInterface) node.Options { return node.Options{Proto: p} })},
		"Cloud":         {refused(node.Options{Cloud: node.Cloud{Enable: true}})}, // ergo reads the rest only with Enable
		"Proxy.Transit": {refused(node.Options{Proxy: node.Proxy{Transit: true}})},
		"Proxy.Accept":  {refused(node.Options{Proxy: node.Proxy{Accept: true}})},
		"Proxy.Routes":  {refused(node.Options{Proxy: node.Proxy{Routes: map[string]node.ProxyRoute{"a@b": {}}}})},
		"Proxy.Cookie":  {logged("Proxy.Cookie", node.Options{Proxy: node.Proxy{Cookie: "x"}})},
		"Proxy.Flags":   {logged("Proxy.Flags", node.Options{Proxy: node.Proxy{Flags: node.DefaultProxyFlags()}})},
		"System.DisableAnonMetrics": {func(r *rig) {
			n, err := r.startFunc(newNodeName(), "secret", node.Options{StaticRoutesOnly: true})
			require.NoError(r, err)
			defer n.Stop()
			require.Nil(r, n.ProcessByName("system_metrics"), "the process that would send them")
		}},
	}
	maps.Copy(checks, flagChecks("Flags", func(f node.Flags) node.Options { return node.Options{Flags: f} }))
	maps.Copy(checks, flagChecks("Listeners.Flags", func(f node.Flags) node.Options { return listener(node.Listener{Flags: f}) }))
	return checks
}

func TestEveryNodeOptionHasACheck(t *testing.T) {
	checked := strings.Fields(strings.Join(slices.Collect(maps.Keys(optionChecks())), " "))
	var walk func(path string, typ reflect.Type)
	walk = func(path string, typ reflect.Type) {
		if typ.Kind() == reflect.Slice {
			typ = typ.Elem()
		}
		if slices.Contains(checked, path) {
			return
		}
		require.Equal(t, reflect.Struct, typ.Kind(), "node.Options.%s is neither applied nor refused", path)
		for i := range typ.NumField() {
			walk(strings.TrimPrefix(path+"."+typ.Field(i).Name, "."), typ.Field(i).Type)
		}
	}
	walk("", reflect.TypeFor[node.Options]())
}

func TestNodeOptionsAreAppliedOrRefused(t *testing.T) {
	parts.Long(t)
	for fields, checks := range optionChecks() {
		t.Run(fields, func(t *testing.T) {
			for _, check := range checks {
				eachStart(t, check)
			}
		})
	}
}

func TestConflictingOptionsAreRefused(t *testing.T) {
	server, client := tlsConfig(t)
	server.ClientCAs = server.RootCAs
	for name, c := range map[string]struct {
		node node.Options
		dist dist.Options
	}{
		"two creations":             {node.Options{Creation: 1}, dist.Options{Creation: 2}},
		"two TLS configurations":    {node.Options{TLS: server.Clone()}, dist.Options{TLS: server}},
		"TLS without a certificate": {node.Options{TLS: client}, dist.Options{}},
		"an empty port range":       {listener(node.Listener{ListenBegin: 2, ListenEnd: 1}), dist.Options{}},
		"Plain with DropIn":         {node.Options{}, dist.Options{DropIn: true, Plain: func(dist.Raw) (any, error) { return nil, nil }}},
	} {
		c.dist.EPMD.Off = true
		_, err := startWith(c.dist)(newNodeName(), "secret", c.node)
		require.ErrorIs(t, err, dist.ErrOptions, name)
	}
}

// Released programs could repeat a setting in both options, and plug new Wires into the same
// options.
func TestRedundantOptionsAreAccepted(t *testing.T) {
	config, _ := tlsConfig(t)
	config.ClientCAs = config.RootCAs
	port := ports.One(t)
	options := node.Options{TLS: config, Listeners: []node.Listener{{Listen: port}}}
	for range 2 {
		w, err := dist.New(dist.Options{Cookie: "x", TLS: config, Listen: fmt.Sprint(":", port), EPMD: dist.EPMD{Off: true}})
		require.NoError(t, err)
		w.Plug(&options)
		n, err := node.StartWithContext(t.Context(), "again@127.0.0.1", "x", options)
		require.NoError(t, err)
		require.NoError(t, w.Attach(n))
		require.Equal(t, port, w.Port())
		n.Stop()
		w.Stop()
	}
}

// networkMethods are the network methods of node.Node, which TestNetworkMethodsWorkOrAreRefused
// calls.
var networkMethods = strings.Fields(`AddStaticRoute AddStaticRoutePort AddStaticRouteOptions RemoveStaticRoute StaticRoutes
	StaticRoute AddProxyRoute RemoveProxyRoute ProxyRoutes ProxyRoute Resolve ResolveProxy Registrar Connect Disconnect Nodes
	NodesIndirect NetworkStats ProvideRemoteSpawn RevokeRemoteSpawn Uptime Stop`)

func TestEveryNetworkMethodIsListed(t *testing.T) {
	local := []string{"Application", "Process", "Behavior", "Env", "Name", "Monitor", "Wait", "Links", "IsAlive", "IsAlias",
		"MakeRef", "Version"}
	for method := range reflect.TypeFor[node.Node]().Methods() {
		isLocal := slices.ContainsFunc(local, func(word string) bool { return strings.Contains(method.Name, word) })
		require.True(t, isLocal || method.Name == "Spawn" || method.Name == "Stats" || slices.Contains(networkMethods, method.Name), method.Name)
	}
}

func TestNetworkMethodsWorkOrAreRefused(t *testing.T) {
	parts.Long(t)
	for _, dropIn := range []bool{false, true} {
		start, d := startWith(dist.Options{DropIn: dropIn}), new(directory)
		fixed := listener(node.Listener{Listen: ports.One(t), Cookie: "other"})
		n, peer := d.start(t, start, node.Options{}), d.start(t, start, fixed)
		name, cookie := peer.Name(), node.RouteOptions{Cookie: "other"}
		require.Same(t, d, n.Registrar())
		require.InDelta(t, 0, n.Uptime(), patience.Seconds())

		require.ErrorIs(t, n.AddProxyRoute(node.ProxyRoute{Name: name, Proxy: "p@h"}), dist.ErrOptions)
		_, found := n.ProxyRoute(name)
		require.False(t, found || n.RemoveProxyRoute(name))
		require.Empty(t, n.ProxyRoutes())
		_, err := n.ResolveProxy(name)
		require.Equal(t, lib.ErrProxyNoRoute, err)
		require.ErrorIs(t, n.AddStaticRouteOptions(name, node.RouteOptions{Proto: &node.Proto{}}), dist.ErrOptions)

		route, err := n.Resolve(name)
		require.NoError(t, err)
		require.Equal(t, fixed.Listeners[0].Listen, route.Port)
		require.Equal(t, lib.ErrNoRoute, n.Connect(name), "the wrong cookie")
		for _, add := range []func() error{
			func() error { return n.AddStaticRoute(name, "127.0.0.1", route.Port, cookie) },
			func() error { return n.AddStaticRoutePort(name, route.Port, cookie) },
			func() error { return n.AddStaticRouteOptions(name, cookie) },
		} {
			require.NoError(t, add())
			static, _ := n.StaticRoute(name)
			require.Equal(t, []node.Route{static}, n.StaticRoutes())
			require.NoError(t, n.Connect(name))
			require.Equal(t, []string{name}, n.Nodes())
			require.Empty(t, n.NodesIndirect())
			require.NoError(t, wireOf(peer).Wait(t.Context(), n.Name()))
			require.NoError(t, n.Disconnect(name))
			require.Empty(t, n.Nodes())
			require.True(t, n.RemoveStaticRoute(name))
			expect.Eventually(t, "the peer to notice", func() bool { return len(peer.Nodes()) == 0 })
		}

		require.NoError(t, peer.Connect(n.Name()))
		a := spawnActor(t, peer)
		require.NoError(t, n.ProvideRemoteSpawn("actor", &actorBehavior{}))
		_, err = a.RemoteSpawn(n.Name(), "actor", gen.RemoteSpawnOptions{})
		require.NoError(t, err)
		require.NoError(t, n.RevokeRemoteSpawn("actor"))
		_, err = a.RemoteSpawn(n.Name(), "actor", gen.RemoteSpawnOptions{})
		require.Error(t, err)
		stats, err := n.NetworkStats(name)
		require.NoError(t, err)
		require.NotZero(t, stats.MessagesIn)

		peer.Stop()
		d.start(t, start, fixed) // the port is free at once
	}
}
