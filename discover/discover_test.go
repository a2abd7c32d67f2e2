package discover_test

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
	"github.com/paxoskv/paxoskv/tests/support/zone"
)

func startZone(t *testing.T, records ...string) *zone.Zone {
	return zone.Start(t, spawn.Main(), "127.0.0.1:0", records...)
}

// links is a fake discover.Links.
type links struct {
	mu     sync.Mutex
	wanted map[string]string
	up     []string
}

func (l *links) Connect(node string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wanted[node] += ""
	return nil
}

func (l *links) Disconnect(node string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.wanted, node)
}

func (l *links) SetAddress(node, address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wanted[node] = address
}

func (l *links) Link(node string) (uint32, uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.Contains(l.up, node) {
		return 1, 1
	}
	return 0, 0
}

// Called resolves the host db to its address.
func (l *links) Called(node string) string { return strings.Replace(node, "@10.0.0.9", "@db", 1) }

func (l *links) connect(nodes ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.up = nodes
}

// comes waits until Follow has requested connections to exactly these nodes and addresses.
func (l *links) comes(t *testing.T, want map[string]string) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		l.mu.Lock()
		defer l.mu.Unlock()
		require.Equal(c, want, l.wanted)
	}, 20*time.Second, 5*time.Millisecond)
}

func parse(t *testing.T, text string) discover.Discoverer {
	t.Helper()
	d, err := discover.Parse(text)
	require.NoError(t, err, text)
	return d
}

func follow(t *testing.T, d discover.Discoverer) *links {
	l := &links{wanted: make(map[string]string)}
	ended := make(chan struct{})
	var done sync.WaitGroup
	done.Go(func() { discover.Follow(ended, d, "n@10.0.0.1", l, slog.New(slog.DiscardHandler)) })
	t.Cleanup(func() { close(ended); done.Wait() })
	return l
}

// Nodes are added and dropped with the addresses of a name. A connected node is kept even if DNS
// omits it, and a failed lookup drops none.
func TestFollowTracksDNSAddresses(t *testing.T) {
	z := startZone(t, "kv.test. 0 A 10.0.0.1", "kv.test. 0 A 10.0.0.2")
	l := follow(t, parse(t, "dns://"+z.Address+"/n@kv.test."))
	l.comes(t, map[string]string{"n@10.0.0.2": ""})
	z.Set(t, "kv.test. 0 A 10.0.0.2", "kv.test. 0 A 10.0.0.3")
	l.comes(t, map[string]string{"n@10.0.0.2": "", "n@10.0.0.3": ""})
	l.connect("n@10.0.0.2")
	z.Set(t, "kv.test. 0 A 10.0.0.4")
	l.comes(t, map[string]string{"n@10.0.0.2": "", "n@10.0.0.4": ""})
	l.connect()
	l.comes(t, map[string]string{"n@10.0.0.4": ""})
	z.Set(t, "kv.test. 0 A 10.0.0.4", "kv.test. 0 A 10.0.0.9")
	l.comes(t, map[string]string{"n@10.0.0.4": "", "n@10.0.0.9": ""})
	l.connect("n@db") // the name that the node itself has
	z.Set(t, "kv.test. 0 A 10.0.0.5")
	l.comes(t, map[string]string{"n@10.0.0.5": "", "n@10.0.0.9": ""})
	l.connect()
	z.Set(t, "kv.test. 0 A 10.0.0.4")
	l.comes(t, map[string]string{"n@10.0.0.4": ""})

	z.Set(t) // the name is not known now
	before := z.Queries()
	require.Eventually(t, func() bool { return z.Queries() > before+1 }, 30*time.Second, 5*time.Millisecond)
	l.comes(t, map[string]string{"n@10.0.0.4": ""})
	z.Set(t, "kv.test. 0 A 10.0.0.5")
	l.comes(t, map[string]string{"n@10.0.0.5": ""})
}

// SRV records also give the ports, which may change.
func TestFollowTracksSRVPorts(t *testing.T) {
	z := startZone(t, "_kv._tcp.test. 0 SRV 0 0 9100 a.test.", "_kv._tcp.test. 0 SRV 0 0 9100 b.test.")
	l := follow(t, parse(t, "dns://"+z.Address+"/n@_kv._tcp.test."))
	l.comes(t, map[string]string{"n@a.test": "a.test:9100", "n@b.test": "b.test:9100"})
	z.Set(t, "_kv._tcp.test. 0 SRV 0 0 9200 a.test.")
	l.comes(t, map[string]string{"n@a.test": "a.test:9200"})
}

// An unusable target neither hides nor drops other nodes. The target "." is ignored.
func TestBadSRVTargetDoesNotAffectOthers(t *testing.T) {
	const a, b = "_kv._tcp.test. 0 SRV 0 0 9100 a.test.", "_kv._tcp.test. 0 SRV 0 0 9100 b.test."
	z := startZone(t, a, "_kv._tcp.test. 0 SRV 0 0 9100 .")
	l := follow(t, parse(t, "dns://"+z.Address+"/n@_kv._tcp.test."))
	l.comes(t, map[string]string{"n@a.test": "a.test:9100"})
	z.Set(t, b, `_kv._tcp.test. 0 SRV 0 0 9100 not\032a\032host.test.`)
	l.comes(t, map[string]string{"n@a.test": "a.test:9100", "n@b.test": "b.test:9100"})
	z.Set(t, b)
	l.comes(t, map[string]string{"n@b.test": "b.test:9100"})
}

func TestDNSServerAddressMayBeIPv6(t *testing.T) {
	z := zone.Start(t, spawn.Main(), "[::1]:0", "kv.test. 0 A 10.0.0.2")
	nodes, err := parse(t, "dns://"+z.Address+"/n@kv.test.").Discover(t.Context())
	require.NoError(t, err)
	require.Equal(t, []discover.Node{{Name: "n@10.0.0.2"}}, nodes)
}

// An EPMD that does not reply does not affect the nodes of other hosts.
func TestMappersListNodesOfEachHost(t *testing.T) {
	port := ports.One(t)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for _, name := range []string{"kv1@127.0.0.1", "kv2@127.0.0.1", "other@127.0.0.1"} {
		keeper, err := epmd.NewKeeper(name, "127.0.0.1:9", port)
		require.NoError(t, err)
		require.NoError(t, keeper.Start(ctx))
	}
	m := parse(t, "epmd://kv*@127.0.0.1,127.0.0.9").(discover.Mappers)
	m.Port = port
	nodes, err := m.Discover(ctx)
	require.NoError(t, err)
	require.ElementsMatch(t, []discover.Node{{Name: "kv1@127.0.0.1"}, {Name: "kv2@127.0.0.1"}}, nodes)
	m.Hosts = []string{"127.0.0.9"}
	_, err = m.Discover(ctx)
	require.Error(t, err)
}

func TestFollowConnectsStaticNodes(t *testing.T) {
	l := follow(t, discover.Static{{Name: "a@h"}, {Name: "b@h", Address: "h:1"}, {Name: "n@10.0.0.1"}})
	l.comes(t, map[string]string{"a@h": "", "b@h": "h:1"})
}

func TestParseAcceptsOnlyValidURLs(t *testing.T) {
	require.Equal(t, discover.DNS{Node: "n", Name: "kv.test"}, parse(t, "dns://n@kv.test"))
	require.Equal(t, discover.Mappers{Node: "n*", Hosts: []string{"a", "b"}}, parse(t, "epmd://n*@a,b"))
	for server, address := range map[string]string{"[::1]": "[::1]:53", "::1": "[::1]:53", "[::1]:54": "[::1]:54", "s": "s:53", "10.0.0.2:54": "10.0.0.2:54"} {
		got, ok := discover.ServerAddress(server)
		require.True(t, ok, server)
		require.Equal(t, address, got)
	}
	for _, wrong := range []string{"", "n@h", "dns://", "dns://h", "dns://@h", "dns://n@", "dns:///n@h", "dns://s/n@a/b",
		"dns://[::1/n@h", "dns://[::1]x/n@h", "dns://s:port/n@h", "dns://:53/n@h",
		"epmd://h", "epmd://s/n@h", "http://n@h", "dns://n@h@i"} {
		_, err := discover.Parse(wrong)
		require.Error(t, err, wrong)
		require.True(t, strings.HasPrefix(err.Error(), `"`+wrong+`" is not`), err)
	}
}

func TestDNSUsesGivenResolver(t *testing.T) {
	z := startZone(t, "kv.test. 0 A 10.0.0.1")
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, z.Address)
	}}
	nodes, err := discover.DNS{Node: "n", Name: "kv.test.", Resolver: resolver}.Discover(t.Context())
	require.NoError(t, err)
	require.Equal(t, []discover.Node{{Name: "n@10.0.0.1"}}, nodes)
}
