// Package client is a node that asks others but is not a member of their cluster: it is
// hidden, gets no seat, is registered with no port mapper, and ends with its program.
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
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	ergo "github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/internal/ergofix"
	"github.com/paxoskv/paxoskv/internal/remote"
)

// Names is how many names the clients share. It is bounded because a member remembers the
// name of each node that it ever met.
var Names = 1000

// ownName is the start of a client's name, before a number.
const namePrefix = "client"

var namePattern = regexp.MustCompile("^" + namePrefix + "[0-9]+@")

// Is says whether a name is that of a client.
func Is(node string) bool { return namePattern.MatchString(node) }

// Options say how a client connects to nodes.
type Options struct {
	Host   string // The host in its name; with TLS that of the certificate.
	Cookie string
	// FormerCookies are shown to nodes that refuse Cookie.
	FormerCookies []string
	TLS           *tls.Config
	// Patience bounds each step of a handshake.
	Patience time.Duration
}

// Client is a running client.
type Client struct {
	Wire *dist.Wire
	node ergo.Node
	// member says that the node is one of the cluster, and ends without the client.
	borrowed bool
}

// Of is a client for the program of a member, which asks that and others.
func Of(wire *dist.Wire, node ergo.Node) *Client {
	return &Client{Wire: wire, node: node, borrowed: true}
}

// silence switches off ergo's warnings. A process of a client ends with its answer, and if
// another message comes at that moment, ergo writes to standard error that a mailbox is full.
var disableErgoWarnings = sync.OnceValue(func() error { return flag.Set("ergo.warning", "false") })

// Start starts a client, under a name by chance. Call Stop in the end. Connect returns
// dist.ErrNameTaken if another client has the name at that node: then start another one.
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
	return &Client{Wire: wire, node: n}, nil
}

// Stop ends the client.
func (c *Client) Stop() {
	if !c.borrowed {
		c.node.Stop()
		c.Wire.Stop()
	}
}

// Reaches says whether a node can be asked without a new connection.
func (c *Client) Reaches(node string) bool {
	_, serial := c.Wire.Link(node)
	return serial != 0 || node == c.node.Name()
}

// Connect connects to a node, unless it is connected already, and returns when it can be asked.
func (c *Client) Connect(ctx context.Context, node string) error {
	if c.Reaches(node) {
		return nil
	}
	if err := c.Wire.Dial(ctx, node); err != nil {
		return err
	}
	return c.Wire.Wait(ctx, node)
}

// ErrLost is returned if the connection to a node ends before its reply comes.
var ErrLost = errors.New("the connection was lost")

// Call calls a gen_server of a connected node, and waits for the reply until the connection or
// ctx ends. ctx must have a deadline.
func (c *Client) Call(ctx context.Context, node, server string, request etf.Term) (remote.Answer, error) {
	node = c.Wire.Called(node)
	ctx, lost := context.WithCancelCause(ctx)
	defer lost(nil)
	links := c.Wire.Subscribe()
	defer links.Close()
	if !c.Reaches(node) {
		return remote.Answer{}, ErrLost
	}
	go func() {
		for e := range links.C {
			if !e.Up && e.Peer.Name == node {
				lost(ErrLost)
			}
		}
	}()
	return remote.Call(ctx, c.node, gen.ProcessID{Name: server, Node: node}, request)
}

// Listen starts a process. It returns its pid, and a channel with its messages until ctx
// ends.
func (c *Client) Listen(ctx context.Context) (etf.Pid, <-chan etf.Term, error) {
	messages := make(chan etf.Term)
	p, err := c.node.Spawn("", gen.ProcessOptions{}, &listener{ctx: ctx, messages: messages})
	if err != nil {
		return etf.Pid{}, nil, err
	}
	context.AfterFunc(ctx, func() { ergofix.Kill(p) })
	return p.Self(), messages, nil
}

// listener is a process that passes on its messages.
type listener struct {
	gen.Server
	ctx      context.Context
	messages chan<- etf.Term
}

// ProcessLoop lets others end the process while it ends.
func (l *listener) ProcessLoop(p gen.ProcessState, started chan<- bool) string {
	defer ergofix.Ending(p)
	return l.Server.ProcessLoop(p, started)
}

// HandleInfo passes a message on.
func (l *listener) HandleInfo(_ *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	select {
	case l.messages <- message:
		return gen.ServerStatusOK
	case <-l.ctx.Done():
		return gen.ServerStatusStop
	}
}
