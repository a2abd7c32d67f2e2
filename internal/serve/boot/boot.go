// Package boot starts a standalone node: an ergo node with a store, an optional HTTP server, and
// connections to the rest of its cluster. It also adds discovery and metrics to the store on a
// program's own node.
package boot

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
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
	// Plaintext permits listeners beyond loopback without TLS, for other nodes and for HTTP.
	Plaintext bool
	// Join lists nodes to connect to. Discover, if set, finds more.
	Join     []string
	Discover discover.Discoverer
	// Registry, if set, gets the metrics.
	Registry prometheus.Registerer
	// HTTP is the listen address of the HTTP server; empty for none. Reads of keys need a token, or
	// a certificate that Links.TLS trusts.
	HTTP, Token string
	// WriteToken enables writes and watches through the HTTP server.
	WriteToken string
	// PageToken is that of web.Access.
	PageToken string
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
		TLS: o.Links.TLS, Certificate: o.Certificate, PageToken: o.PageToken, Plaintext: o.Plaintext})
	if err != nil {
		return nil, nil, err
	}
	peers := newDiscovery(o.Join, o.Discover, &o.Store)
	o.Links.Plaintext = o.Plaintext
	s, wire, err := startNode(ctx, name, o, httpServer)
	if err != nil {
		httpServer.Close()
		return nil, nil, err
	}
	s.Driver.OnStop(httpServer.Close)
	httpServer.ServeStore(s, web.Options{Profiles: o.Profiles, WriteToken: o.WriteToken})
	if httpServer != nil {
		s.Driver.Logger().Info("see this node at " + httpServer.URL())
	}
	if err := peers.start(s, wire); err != nil {
		s.Stop()
		return nil, nil, err
	}
	registerMetrics(s, o.Registry)
	return s, wire, nil
}

// startNode starts the ergo node and its store, without connecting to peers.
func startNode(ctx context.Context, name string, o Options, httpServer *web.Server) (_ *bucket.Store, _ *dist.Wire, err error) {
	if o.DataDir != "" {
		defer logSlowStart(o.Store.Logger, o.DataDir).Stop()
		o.Store.Storage, err = driver.OpenStorage(o.DataDir, name)
		if err != nil {
			return nil, nil, err
		}
	}
	httpServer.DescribeStart(o.Store.Storage)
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
	if loadErr := driver.LoadError(o.Store.Storage); loadErr != nil {
		if s != nil {
			s.Stop()
		}
		s, err = nil, loadErr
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
