package peers

import (
	"context"
	"errors"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/status"
)

// Transport is the network stack of a node: package dist, or [Ergo]. The methods of dist.Wire document the details.
type Transport interface {
	// Features reports which optional methods work.
	Features() Features

	// Link returns the creation of a connected node and the serial number of the connection, or zeros if the node is
	// disconnected. It does not block.
	Link(name string) (creation uint32, serial uint64)
	// Dial makes one attempt to connect to a node, unless it is connected, and waits for the result.
	Dial(ctx context.Context, name string) error
	// Probe reports whether a connected node replies before ctx ends.
	Probe(ctx context.Context, name string) bool
	// Silence returns the silence timeout, or 0 if it is unknown.
	Silence() time.Duration
	// Ease reduces the heartbeat traffic of the connections, using how to classify each peer.
	Ease(how func(peer string) (follows, loose bool))
	// Stop closes all connections and waits for the goroutines of the transport.
	Stop()

	// HandleFrames sets the handler for received frames. more reports that another frame is already buffered.
	HandleFrames(handle func(peer string, frame []byte, more bool))
	// FrameWriter returns a non-blocking function that sends frames to a node, or nil if the node cannot receive any.
	// Each frame starts with dist.FrameHead reserved bytes.
	FrameWriter(name string) func(frame []byte) error
	// Queued returns the number of bytes that the transport has yet to write to a node.
	Queued(name string) int

	// Port returns the port on which this node listens.
	Port() uint16
	// Mapper returns the EPMD port in use, or 0.
	Mapper() uint16
	// Address returns the address on which a node listens, or "" if it is unknown.
	Address(name string) string
	// Trouble returns the last connection error for each node that should be connected and is not.
	Trouble() map[string]error
	// Contacts returns the state of each node that should be connected: status.Linked, status.Trying, the kind of
	// connection error, or "" if the kind is unknown.
	Contacts() map[string]string
	// Knocks returns the nodes whose repeated attempts to connect this node rejects, with the reasons.
	Knocks() map[string]error
	// Twins returns the names that two running nodes share, with the addresses of both.
	Twins() map[string][]string
	// Certificates returns the certificates that this node presents or trusts.
	Certificates() []status.Certificate
}

// Features lists the optional parts of a Transport.
type Features struct {
	// Links reports that Link and Dial work. Without them a node knows only the creations that other nodes of the store
	// send in their Hellos, so keys cannot be tied to plain Erlang nodes.
	Links bool
	// Frames reports that HandleFrames and FrameWriter work, so the receiver of a frame knows which connection it came
	// from. Without them a frame travels as a message to the peer's cluster service.
	Frames bool
	// Probes reports that Probe works.
	Probes bool
	// RawTerms reports that a message may contain terms that are already encoded, as term.Raw.
	RawTerms bool
}

// TransportOf returns the transport of the node on which p runs.
func TransportOf(p gen.Process) Transport {
	if w, ok := p.Env(dist.EnvKey).(*dist.Wire); ok {
		return distTransport{w}
	}
	return Ergo{}
}

// distTransport is the Transport of a node that runs on package dist.
type distTransport struct{ *dist.Wire }

func (distTransport) Features() Features {
	return Features{Links: true, Frames: true, Probes: true, RawTerms: true}
}

// Ergo is the Transport of a node that runs on ergo's own network stack. That stack only delivers messages to
// processes, so Ergo has no optional features and no diagnostics.
type Ergo struct{}

func (Ergo) Features() Features                      { return Features{} }
func (Ergo) Link(string) (uint32, uint64)            { return 0, 0 }
func (Ergo) Dial(context.Context, string) error      { return errors.ErrUnsupported }
func (Ergo) Probe(context.Context, string) bool      { return false }
func (Ergo) Silence() time.Duration                  { return 0 }
func (Ergo) Ease(func(string) (bool, bool))          {}
func (Ergo) Stop()                                   {}
func (Ergo) HandleFrames(func(string, []byte, bool)) {}
func (Ergo) FrameWriter(string) func([]byte) error   { return nil }
func (Ergo) Queued(string) int                       { return 0 }
func (Ergo) Port() uint16                            { return 0 }
func (Ergo) Mapper() uint16                          { return 0 }
func (Ergo) Address(string) string                   { return "" }
func (Ergo) Trouble() map[string]error               { return nil }
func (Ergo) Contacts() map[string]string             { return nil }
func (Ergo) Knocks() map[string]error                { return nil }
func (Ergo) Twins() map[string][]string              { return nil }
func (Ergo) Certificates() []status.Certificate      { return nil }
