package peers

import (
	"context"
	"errors"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/codec"
)

// Transport is the network stack of a node: package dist, or ergo's own. The methods of dist.Wire
// document the details.
type Transport interface {
	// Features reports which optional methods work.
	Features() Features

	// Link returns the creation of a connected node and the serial number of the connection, or
	// zeros if the node is disconnected. It does not block.
	Link(name string) (creation uint32, serial uint64)
	// IsErgo reports whether either end of the connection to a node is ergo's own network stack.
	// Such a connection reorders messages, carries no frames, and has ergo's codec.
	IsErgo(name string) bool
	// IsErlang reports whether a connected node is known to be an Erlang node, which runs no store.
	IsErlang(name string) bool
	// Dial makes one attempt to connect to a node, unless it is connected, and waits for the
	// result.
	Dial(ctx context.Context, name string) error
	// Probe reports whether a connected node replies before ctx ends.
	Probe(ctx context.Context, name string) bool
	// Silence returns the silence timeout, or 0 if it is unknown.
	Silence() time.Duration
	// Ease reduces the heartbeat traffic of the connections, using how to classify each peer.
	Ease(how func(peer string) (follows, loose bool))
	// Stop closes all connections and waits for the goroutines of the transport.
	Stop()

	// HandleFrames sets the handler for received frames. more reports that another frame is already
	// buffered.
	HandleFrames(handle func(peer string, frame []byte, more bool))
	// FrameWriter returns a non-blocking function that sends frames to a node, or nil if the node
	// cannot receive any. Each frame starts with dist.FrameHead reserved bytes.
	FrameWriter(name string) func(frame []byte) error
	// Queued returns the number of bytes that the transport has yet to write to a node.
	Queued(name string) int

	// Port returns the port on which this node listens.
	Port() uint16
	// Mapper returns the EPMD port in use, or 0.
	Mapper() uint16
	// Address returns the address on which a node listens, or "" if it is unknown.
	Address(name string) string
	// Called returns the name of the node that was reached under another name of its host, or else
	// name.
	Called(name string) string
	// Trouble returns the last connection error for each node that should be connected and is not.
	Trouble() map[string]error
	// Contacts returns the state of each node that should be connected: status.Linked,
	// status.Trying, the kind of connection error, or "" if the kind is unknown.
	Contacts() map[string]string
	// Knocks returns the nodes whose repeated attempts to connect this node rejects, with the
	// reasons.
	Knocks() map[string]error
	// Twins returns the names that two running nodes share, with the addresses of both.
	Twins() map[string][]string
	// Certificates returns the certificates that this node presents or trusts.
	Certificates() []status.Certificate
	// Files returns the state of the files that the transport reloads.
	Files() []status.File
}

// Features lists the optional parts of a Transport.
type Features struct {
	// Links reports that Link and Dial work. Without them a node knows only the creations that
	// other nodes of the store send in their Hellos, so keys cannot be tied to plain Erlang nodes.
	Links bool
	// Frames reports that HandleFrames and FrameWriter work, so the receiver of a frame knows which
	// connection it came from. Without them a frame travels as a message to the peer's cluster
	// service.
	Frames bool
	// LimitsFrames reports that a frame which the codec allows may be too long for this node, which
	// then closes the connection.
	LimitsFrames bool
	// Probes reports that Probe works.
	Probes bool
	// RawTerms reports that a message may contain terms that are already encoded, as term.Raw.
	RawTerms bool
	// Blocks reports that a send or a monitor request dials a disconnected node in the caller's
	// goroutine, and never returns if the connection closes under it. Such calls belong in Set.Run.
	Blocks bool
}

// TransportOf returns the transport of the node on which p runs.
func TransportOf(p gen.Process) Transport {
	if w, ok := p.Env(dist.EnvKey).(*dist.Wire); ok {
		maxFrame, _ := p.Env(ergoext.MaxFrameKey).(int)
		return distTransport{w, maxFrame}
	}
	if n, ok := p.Env(node.EnvKeyNode).(node.Node); ok {
		if connections, ok := ergoext.ConnectionsOf(n); ok {
			return &ergoTransport{node: n, connections: connections, attempts: make(map[string][]*attempt)}
		}
	}
	return Bare{}
}

// distTransport is the Transport of a node that runs on package dist.
type distTransport struct {
	*dist.Wire
	maxFrame int
}

func (t distTransport) Features() Features {
	return Features{Links: true, Frames: true, LimitsFrames: t.maxFrame < codec.MaxFrame, Probes: true, RawTerms: true}
}

// Bare is a Transport that only delivers messages to processes. It has no optional features and no
// diagnostics.
type Bare struct{}

func (Bare) Features() Features                      { return Features{} }
func (Bare) Link(string) (uint32, uint64)            { return 0, 0 }
func (Bare) IsErgo(string) bool                      { return false }
func (Bare) IsErlang(string) bool                    { return false }
func (Bare) Dial(context.Context, string) error      { return errors.ErrUnsupported }
func (Bare) Probe(context.Context, string) bool      { return false }
func (Bare) Silence() time.Duration                  { return 0 }
func (Bare) Ease(func(string) (bool, bool))          {}
func (Bare) Stop()                                   {}
func (Bare) HandleFrames(func(string, []byte, bool)) {}
func (Bare) FrameWriter(string) func([]byte) error   { return nil }
func (Bare) Queued(string) int                       { return 0 }
func (Bare) Port() uint16                            { return 0 }
func (Bare) Mapper() uint16                          { return 0 }
func (Bare) Address(string) string                   { return "" }
func (Bare) Called(name string) string               { return name }
func (Bare) Trouble() map[string]error               { return nil }
func (Bare) Contacts() map[string]string             { return nil }
func (Bare) Knocks() map[string]error                { return nil }
func (Bare) Twins() map[string][]string              { return nil }
func (Bare) Certificates() []status.Certificate      { return nil }
func (Bare) Files() []status.File                    { return nil }
