package agent

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"

	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
	"github.com/paxoskv/paxoskv/tests/support/writes"
)

// ConfigEnv is the environment variable that passes the node's Config as JSON.
const ConfigEnv = "PAXOSKV_TEST_NODE"

// Main runs a node and never returns if ConfigEnv is set. Otherwise it does nothing.
func Main() {
	served := spawn.Serve(ConfigEnv, func(config Config) (any, error) {
		n := &Node{config: config, log: slog.New(slog.NewTextHandler(os.Stderr, nil))}
		err := n.start()
		n.writer = writes.NewWriter(n.node)
		return n, err
	})
	if served {
		os.Exit(0)
	}
}

// Node is the RPC service of a node under test. net/rpc calls each exported method in its own
// goroutine.
type Node struct {
	wire   *dist.Wire
	node   ergo.Node
	log    *slog.Logger
	watch  watch
	config Config
	writer *writes.Writer
}

func (n *Node) start() (err error) {
	c := n.config
	o := driver.Options{Size: c.Size, Timing: c.Timing, Limits: c.Limits, Logger: n.log}
	o.Guesses = c.Connect // every node that the test might start
	if c.Disk != "" {
		o.Storage, err = driver.OpenStorage(c.Disk, c.Name)
		if err != nil {
			return err
		}
	}
	if c.Stock {
		o.Join = c.Connect
	}
	var buckets []bucket.Spec
	for _, name := range c.Buckets {
		buckets = append(buckets, bucket.Spec{Name: name})
	}
	for _, name := range c.Emptiable {
		buckets = append(buckets, bucket.Spec{Name: name, Options: bucket.Options{Emptiable: true}})
	}
	options := ergo.Options{System: ergo.System{DisableAnonMetrics: true},
		Applications: []gen.ApplicationBehavior{actors.Application(actors.Cluster(o), buckets...)}}
	if c.Stock {
		return n.startStock(options)
	}
	n.wire, n.node, err = dist.Start(context.Background(), c.Name, options, dist.Options{
		Cookie: c.Cookie, Listen: c.Listen, Addresses: c.Addresses,
		EPMD: dist.EPMD{Off: c.EPMD == 0, Port: c.EPMD, NoServe: true}, Log: n.log,
		Silence: c.Silence, Plaintext: true,
	})
	if err != nil {
		return err
	}
	if c.Disk != "" {
		go exitWithStore()
	}
	for _, peer := range c.Connect {
		if err := n.wire.Connect(peer); err != nil {
			return fmt.Errorf("connect %s: %w", peer, err)
		}
	}
	return n.serveHTTP()
}

// serveHTTP starts the server of the flag --http, if the configuration has an address.
func (n *Node) serveHTTP() error {
	server, err := web.Listen(n.config.HTTP, web.Access{WriteToken: n.config.WriteToken, Plaintext: true})
	if server != nil {
		server.Serve(web.Handler(bucket.OfNode(n.node), web.Options{WriteToken: n.config.WriteToken}), n.log)
	}
	return err
}

// exitWithStore exits the process when its store stops, as cmd/node does.
func exitWithStore() {
	<-paxoskv.Default().Done()
	log.Fatalf("the store has ended: %v", paxoskv.Default().Err())
}
