// Package boot starts a standalone node: an ergo node with a store, an optional HTTP server, and
// connections to the rest of its cluster.
package boot

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/web"
)

// Options configures a node.
type Options struct {
	// DataDir is the data directory; empty for an in-memory node.
	DataDir string
	Store   driver.Options
	// Application returns the ergo application for the options of the store, once its storage is
	// open.
	Application func(driver.Options) gen.ApplicationBehavior
	Links       dist.Options
	// Join lists nodes to connect to. Discover, if set, finds more.
	Join     []string
	Discover discover.Discoverer
	// HTTP is the listen address of the HTTP server; empty for none. Remote clients need Token, or
	// a certificate that Links.TLS trusts.
	HTTP, Token string
	// WriteToken enables writes and watches through the HTTP server.
	WriteToken string
	// AccessFile is the path of the file with further tokens and their rights.
	AccessFile string
	// Certificate, if set, is the HTTP server's own.
	Certificate web.KeyPair
	// Profiles, if set, serves /debug/pprof/ on the HTTP server.
	Profiles http.Handler
}

// Node starts a node. It does not wait for peers, but may wait until DNS resolves its own host
// name. ctx bounds only the startup.
func Node(ctx context.Context, name string, o Options) (*bucket.Store, *dist.Wire, error) {
	httpServer, err := web.Listen(o.HTTP, web.Access{Token: o.Token, WriteToken: o.WriteToken, File: o.AccessFile,
		TLS: o.Links.TLS, Certificate: o.Certificate})
	if err != nil {
		return nil, nil, err
	}
	peersKnown := make(chan struct{})
	o.Store.PeersKnown = peersKnown
	seeds := &seeds{join: o.Join}
	o.Store.Seeds = seeds.names
	var guard quorumGuard
	o.Links.CheckAllowFile = guard.check
	s, wire, err := startNode(ctx, name, o)
	if err != nil {
		httpServer.Close()
		return nil, nil, err
	}
	guard.store.Store(s)
	s.Driver.OnStop(httpServer.Close)
	httpServer.ServeStore(s, web.Options{Profiles: o.Profiles, WriteToken: o.WriteToken})
	if httpServer != nil {
		s.Driver.Logger().Info("see this node at " + httpServer.URL())
	}
	if err := connect(s, wire, seeds, o.Discover, peersKnown); err != nil {
		s.Stop()
		return nil, nil, err
	}
	return s, wire, nil
}

// startNode starts the ergo node and its store, without connecting to peers.
func startNode(ctx context.Context, name string, o Options) (_ *bucket.Store, _ *dist.Wire, err error) {
	if o.DataDir != "" {
		defer logSlowStart(o.Store.Logger, o.DataDir).Stop()
		o.Store.Storage, err = driver.OpenStorage(o.DataDir, name)
		if err != nil {
			return nil, nil, err
		}
	}
	nodeCtx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })()
	wire, n, err := dist.Start(nodeCtx, name, node.Options{
		Applications: []gen.ApplicationBehavior{o.Application(o.Store)},
		Env:          map[gen.EnvKey]any{driver.OwnedKey: true},
		System:       node.System{DisableAnonMetrics: true},
	}, o.Links)
	var s *bucket.Store
	if err == nil {
		if s = bucket.OfNode(n); s == nil {
			n.Stop()
			wire.Stop()
			err = fmt.Errorf("%w: the node stopped during startup; check its log for the cause", status.ErrClosed)
		}
	}
	if err != nil && o.Store.Storage != nil {
		err = errors.Join(err, o.Store.Storage.Close())
	}
	return s, wire, err
}

// slowStartTime is the duration from which a start is logged.
const slowStartTime = 5 * time.Second

// logSlowStart explains why a persistent node is silent, unless the timer is stopped in time. log
// may be nil.
func logSlowStart(log *slog.Logger, dir string) *time.Timer {
	return time.AfterFunc(slowStartTime, func() {
		if log != nil {
			log.Info("still starting; this node serves no requests until it has loaded its data", "dir", dir)
		}
	})
}

// connect dials seeds.join. While the store runs, it also dials every member and the nodes that d
// finds (d may be nil). A node therefore needs only one seed, and does not lose its quorum when
// that seed fails. connect closes peersKnown once the initial set of peers is known.
func connect(s *bucket.Store, links discover.Links, seeds *seeds, d discover.Discoverer, peersKnown chan<- struct{}) error {
	for _, name := range seeds.join {
		if name == s.Name() {
			continue
		}
		if err := links.Connect(name); err != nil {
			return err
		}
	}
	o := &peerDiscoverer{store: s, seeds: seeds, discoverer: d, markPeersKnown: sync.OnceFunc(func() { close(peersKnown) })}
	if d == nil {
		o.markPeersKnown()
	}
	go discover.Follow(s.Driver.Ended(), o, s.Name(), links, s.Driver.Logger())
	return nil
}

// peerDiscoverer is a discover.Discoverer for all nodes that this node should be connected to.
type peerDiscoverer struct {
	store      *bucket.Store
	seeds      *seeds
	discoverer discover.Discoverer
	// searched reports that Discover has run before. markPeersKnown ends the store's wait for the
	// first result.
	searched       bool
	markPeersKnown func()
}

// Discover returns the discovered nodes, the join list and the current members.
func (o *peerDiscoverer) Discover(ctx context.Context) (nodes []discover.Node, err error) {
	if o.searched {
		o.markPeersKnown() // the first result has been passed to Connect by now
	}
	o.searched = true
	if o.discoverer != nil {
		nodes, err = o.discoverer.Discover(ctx)
		nodes = slices.Clone(nodes)
		o.seeds.update(nodes, err)
	}
	var members []string
	o.store.Driver.View(func(m machine.View) { members = paxos.Names(m.Config().Members()) })
	for _, name := range slices.Concat(o.seeds.join, members) {
		if !slices.ContainsFunc(nodes, func(n discover.Node) bool { return n.Name == name }) {
			nodes = append(nodes, discover.Node{Name: name})
		}
	}
	return nodes, err
}
