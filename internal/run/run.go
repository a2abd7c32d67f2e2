// Package run runs a node with a store and nothing else: with its page, and connected to the
// others of its cluster.
package run

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/actors/cluster/seats"
	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/internal/tree"
	"github.com/paxoskv/paxoskv/internal/web"
)

// Options say how to start a node.
type Options struct {
	// DataDir is where the store keeps its records; empty if only in memory.
	DataDir string
	Store   store.Options
	// Buckets are started beside the default one, and so are those of Emptiable, which can be emptied.
	Buckets, Emptiable []string
	Links              dist.Options
	// Join are nodes to connect to, and Discover finds more of them; it may be nil.
	Join     []string
	Discover discover.Discoverer
	// HTTP is the address of the page; empty for none. Other machines can read it only with
	// Token, or with a certificate for Links.
	HTTP, Token string
	Pprof       bool
}

// Node starts a node. It does not wait for the others, but it may have to for its own name, to
// which DNS does not know an address yet. ctx bounds only the start.
func Node(ctx context.Context, name string, o Options) (*store.Store, *dist.Wire, error) {
	httpServer, err := web.Listen(o.HTTP, web.Access{Token: o.Token, TLS: o.Links.TLS})
	if err != nil {
		return nil, nil, err
	}
	peersKnown := make(chan struct{})
	o.Store.Told = peersKnown
	s, wire, err := startNode(ctx, name, o)
	if err != nil {
		httpServer.Close()
		return nil, nil, err
	}
	s.AtEnd(httpServer.Close)
	httpServer.Serve(web.Handler(s, o.Pprof))
	if httpServer != nil {
		s.Logger().Info("see this node at " + httpServer.URL())
	}
	if err := connect(s, wire, o.Join, o.Discover, peersKnown); err != nil {
		s.Stop()
		return nil, nil, err
	}
	return s, wire, nil
}

// alone starts the node and its store.
func startNode(ctx context.Context, name string, o Options) (_ *store.Store, _ *dist.Wire, err error) {
	if o.DataDir != "" {
		if o.Store.Storage, err = store.OpenStorage(o.DataDir, name); err != nil {
			return nil, nil, err
		}
	}
	var buckets []tree.ExtraBucket
	for _, name := range o.Emptiable {
		buckets = append(buckets, tree.ExtraBucket{Name: name, BucketOptions: tree.BucketOptions{Emptiable: true}})
	}
	for _, name := range o.Buckets {
		buckets = append(buckets, tree.ExtraBucket{Name: name})
	}
	nodeCtx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })()
	wire, n, err := dist.Start(nodeCtx, name, node.Options{
		Applications: []gen.ApplicationBehavior{tree.Application(tree.Cluster(o.Store), buckets...)},
		System:       node.System{DisableAnonMetrics: true},
	}, o.Links)
	s := store.Any(name)
	if err == nil && s == nil {
		n.Stop()
		wire.Stop()
		err = fmt.Errorf("%w: the node has ended; its log says why", store.ErrClosed)
	}
	if err != nil && o.Store.Storage != nil {
		err = errors.Join(err, o.Store.Storage.Close())
	}
	return s, wire, err
}

// connect connects a node to the nodes in join. While its store runs, it also connects it to
// those that d finds (d may be nil) and to all members of the cluster. So a node only has
// to know one member. It must not stay connected to that one alone, because it would lose
// its quorum with it. It closes told as soon as the node has the names of all that exist now.
func connect(s *store.Store, links discover.Links, join []string, d discover.Discoverer, peersKnown chan<- struct{}) error {
	for _, name := range join {
		if name == s.Name() {
			continue
		}
		if err := links.Connect(name); err != nil {
			return err
		}
	}
	o := &peerDiscoverer{store: s, join: join, discoverer: d, markPeersKnown: sync.OnceFunc(func() { close(peersKnown) })}
	if d == nil {
		o.markPeersKnown()
	}
	go discover.Follow(s.Ended(), o, s.Name(), links, s.Logger())
	return nil
}

// others are all nodes to which a node should be connected.
type peerDiscoverer struct {
	store      *store.Store
	join       []string
	discoverer discover.Discoverer
	// searched says that there was a search, told ends the wait for its result.
	searched       bool
	markPeersKnown func()
}

// Discover lists them.
func (o *peerDiscoverer) Discover(ctx context.Context) (nodes []discover.Node, err error) {
	if o.searched {
		o.markPeersKnown() // by now the node is to be connected to what the first search found
	}
	o.searched = true
	if o.discoverer != nil {
		nodes, err = o.discoverer.Discover(ctx)
		nodes = slices.Clone(nodes)
	}
	var members []string
	o.store.View(func(m *seats.Member) { members = paxos.Names(m.Config().Members()) })
	for _, name := range slices.Concat(o.join, members) {
		if !slices.ContainsFunc(nodes, func(n discover.Node) bool { return n.Name == name }) {
			nodes = append(nodes, discover.Node{Name: name})
		}
	}
	return nodes, err
}
