package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/rpc"
	"os"

	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/store"
)

// ConfigEnv holds the Config of the node, as JSON, in the environment of its
// process.
const ConfigEnv = "PAXOSKV_TEST_NODE"

// Service is the name under which the methods of Node are called.
const Service = "Node"

// pipe joins the two standard streams.
type pipe struct {
	io.Reader
	io.WriteCloser
}

// Main runs a node and never returns, if ConfigEnv is set.
func Main() {
	text := os.Getenv(ConfigEnv)
	if text == "" {
		return
	}
	_ = os.Unsetenv(ConfigEnv) // it is for this process only
	out := os.Stdout
	os.Stdout = os.Stderr // standard output carries only answers
	log.SetFlags(log.Ltime | log.Lmicroseconds)
	n := &Node{log: slog.New(slog.NewTextHandler(os.Stderr, nil))}
	if err := json.Unmarshal([]byte(text), &n.config); err != nil {
		log.Fatalf("configuration: %v", err)
	}
	if err := n.start(); err != nil {
		log.Fatalf("node does not start: %v", err)
	}
	server := rpc.NewServer()
	if err := server.RegisterName(Service, n); err != nil {
		log.Fatalf("service: %v", err)
	}
	server.ServeConn(pipe{os.Stdin, out})
	os.Exit(0)
}

// Node has everything that a test can do with a node. net/rpc calls its exported methods,
// each in a goroutine of its own.
type Node struct {
	wire   *dist.Wire
	node   ergo.Node
	log    *slog.Logger
	watch  watch
	config Config
}

func (n *Node) start() (err error) {
	c := n.config
	o := store.Options{Size: c.Size, Timing: c.Timing, Limits: c.Limits, Logger: n.log}
	if c.Disk != "" {
		if o.Storage, err = store.OpenStorage(c.Disk, c.Name); err != nil {
			return err
		}
	}
	var buckets []actors.ExtraBucket
	for _, name := range c.Emptiable {
		buckets = append(buckets, actors.ExtraBucket{Name: name, BucketOptions: actors.BucketOptions{Emptiable: true}})
	}
	options := ergo.Options{System: ergo.System{DisableAnonMetrics: true},
		Applications: []gen.ApplicationBehavior{actors.Application(actors.Cluster(o), buckets...)}}
	if c.Stock {
		return n.startStock(options)
	}
	n.wire, n.node, err = dist.Start(context.Background(), c.Name, options, dist.Options{
		Cookie: c.Cookie, Listen: c.Listen, Addresses: c.Addresses,
		EPMD: dist.EPMD{Off: c.EPMD == 0, Port: c.EPMD, NoServe: true}, Log: n.log,
		Silence: c.Silence,
	})
	if err != nil {
		return err
	}
	if c.Disk != "" {
		go endWithStore()
	}
	for _, peer := range c.Connect {
		if err := n.wire.Connect(peer); err != nil {
			return fmt.Errorf("connect %s: %w", peer, err)
		}
	}
	return nil
}

// endWithStore ends the program when its store ends, as cmd/node does.
func endWithStore() {
	<-paxoskv.Default().Done()
	log.Fatalf("the store has ended: %v", paxoskv.Default().Err())
}
