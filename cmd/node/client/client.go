// Package client sends requests to a cluster from a temporary hidden node. That node never becomes
// a member and does not register with EPMD.
package client

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// Names is the size of the pool of client node names. The pool is bounded because a member
// remembers the name of every node that has ever connected to it.
var Names = 1000

// namePrefix is the start of a client's node name. A number follows it.
const namePrefix = "client"

var namePattern = regexp.MustCompile("^" + namePrefix + "[0-9]+@")

// Is reports whether node is a client's node name.
func Is(node string) bool { return namePattern.MatchString(node) }

// Options configures how a client connects to nodes.
type Options struct {
	Host   string // The host part of the client's name. With TLS it must match the certificate.
	Cookie string
	// FormerCookies are tried with nodes that reject Cookie.
	FormerCookies []string
	TLS           *tls.Config
	// Patience is the timeout for each step of a handshake.
	Patience time.Duration
}

// Client sends requests to the nodes of a cluster. Create one with Start or Of.
type Client struct {
	Wire *dist.Wire
	node ergo.Node
	// borrowed reports that the node belongs to the caller of Of, so Stop must leave it running.
	borrowed bool
	// found has a serverOn for each success of Find. The pointer keeps Client comparable.
	found *sync.Map
}

// Of returns a client that sends requests from an existing node, to that node or to others. Stop
// leaves the node running.
func Of(wire *dist.Wire, node ergo.Node) *Client {
	return &Client{Wire: wire, node: node, borrowed: true, found: new(sync.Map)}
}

// disableErgoWarnings turns off ergo's warnings. A client's process exits on its reply, and if
// another message arrives at that moment, ergo prints a spurious "mailbox is full" warning to
// standard error.
var disableErgoWarnings = sync.OnceValue(func() error { return flag.Set("ergo.warning", "false") })

// Start starts a client with a random name. The caller must call Stop. If another client already
// uses the name at a node, Connect returns dist.ErrNameTaken; start a new client in that case.
func Start(ctx context.Context, o Options) (*Client, error) {
	if err := disableErgoWarnings(); err != nil {
		return nil, err
	}
	name := fmt.Sprintf("%s%d@%s", namePrefix, rand.IntN(Names), o.Host)
	wire, n, err := dist.Start(context.WithoutCancel(ctx), name, ergo.Options{System: ergo.System{DisableAnonMetrics: true}},
		dist.Options{Cookie: o.Cookie, FormerCookies: o.FormerCookies, TLS: o.TLS, Listen: "127.0.0.1:0", GiveWay: true, EPMD: dist.EPMD{Port: epmd.Port(), NoServe: true, Unlisted: true},
			HandshakeTimeout: o.Patience, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	return &Client{Wire: wire, node: n, found: new(sync.Map)}, nil
}

// Stop stops the node that Start created. It does nothing for a client from Of.
func (c *Client) Stop() {
	if !c.borrowed {
		c.node.Stop()
		c.Wire.Stop()
	}
}

// Reaches reports whether node is connected or is the client's own node.
func (c *Client) Reaches(node string) bool {
	_, serial := c.Wire.Link(node)
	return serial != 0 || node == c.node.Name()
}

// Connect connects to node, if necessary, and waits until the connection is up.
func (c *Client) Connect(ctx context.Context, node string) error {
	// Reaches is true from the handshake on, but ergo routes only to the nodes that it lists.
	if node == c.node.Name() || c.Reaches(node) && slices.Contains(c.node.Nodes(), node) {
		return nil
	}
	return c.Wire.Dial(ctx, node)
}

// ErrLost is returned if the connection to a node closes before the reply arrives.
var ErrLost = errors.New("the connection was lost")

// Call calls a gen_server on a connected node. It waits until the reply arrives, the connection
// closes or ctx is done. ctx must have a deadline.
func (c *Client) Call(ctx context.Context, node, server string, request etf.Term) (ergoext.Reply, error) {
	node = c.Wire.Called(node)
	ctx, lost := context.WithCancelCause(ctx)
	defer lost(nil)
	links := c.Wire.Subscribe()
	defer links.Close()
	if !c.Reaches(node) {
		return ergoext.Reply{}, ErrLost
	}
	go func() {
		for e := range links.C {
			if !e.Up && e.Peer.Name == node {
				lost(ErrLost)
			}
		}
	}()
	return ergoext.Call(ctx, c.node, gen.ProcessID{Name: server, Node: node}, request)
}

// The errors of Find, besides ErrLost and context.Canceled.
var (
	ErrNoServer   = errors.New("the server is not running")
	ErrMuteServer = errors.New("the server did not reply in time")
)

// serverOn identifies a server, and the connection to its node.
type serverOn struct {
	server gen.ProcessID
	serial uint64
}

// Find checks, once for each connection, that a connected node runs a gen_server, which may reply
// anything to ping. A Call of a missing server would wait until its deadline.
func (c *Client) Find(ctx context.Context, node, server string) error {
	node = c.Wire.Called(node)
	_, serial := c.Wire.Link(node)
	key := serverOn{gen.ProcessID{Name: server, Node: node}, serial}
	if _, found := c.found.Load(key); found || node == c.node.Name() {
		return nil
	}
	pending, err := ergoext.Monitor(c.node, key.server, etf.Atom("ping"))
	if err == nil {
		_, err = pending.Wait(ctx)
	}
	switch {
	case err == nil:
		c.found.Store(key, nil)
		return nil
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	case ctx.Err() != nil:
		return ErrMuteServer
	case c.Reaches(node):
		return ErrNoServer
	}
	return ErrLost
}

// Listen spawns a process and returns its pid and a channel of the messages that it receives. The
// process exits when ctx is done.
func (c *Client) Listen(ctx context.Context) (etf.Pid, <-chan etf.Term, error) {
	messages := make(chan etf.Term)
	p, err := c.node.Spawn("", gen.ProcessOptions{}, &listener{ctx: ctx, messages: messages})
	if err != nil {
		return etf.Pid{}, nil, err
	}
	context.AfterFunc(ctx, func() { ergoext.Kill(p) })
	return p.Self(), messages, nil
}

// listener is a process that forwards its messages to a channel. It does not use ergo's own loop,
// which can deadlock when several callbacks in a row return a stop status.
type listener struct {
	ergoext.Server
	ctx      context.Context
	messages chan<- etf.Term
}

// HandleInfo forwards a message to the channel.
func (l *listener) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	select {
	case l.messages <- message:
		return gen.ServerStatusOK
	case <-l.ctx.Done():
		return gen.ServerStatusStop
	}
}
