package dist

import (
	"errors"
	"fmt"
)

var (
	// ErrOptions reports invalid Options.
	ErrOptions = errors.New("dist: invalid options")
	// ErrPlaintext reports a listener beyond loopback with neither TLS nor Options.Plaintext. It
	// wraps ErrOptions.
	ErrPlaintext = fmt.Errorf("%w: a listener beyond loopback has no TLS", ErrOptions)
	// ErrName reports a malformed node name, or an attempt to connect to this node's own name.
	ErrName = errors.New("dist: invalid node name")
	// ErrNameTaken reports that another running node with this name is registered with EPMD or
	// connected to the peer.
	ErrNameTaken = errors.New("dist: node name is taken")
	// ErrPortTaken reports that the listen address is in use.
	ErrPortTaken = errors.New("dist: port is in use")
	// ErrStopped reports that the Wire has not started yet, or has stopped.
	ErrStopped = errors.New("dist: not running")

	// ErrCookie reports that the two nodes have different cookies.
	ErrCookie = errors.New("dist: wrong cookie")
	// ErrStolen reports a relay or reflection attack: the peer sent a challenge issued by this node
	// or by a third one, in order to authenticate with the response without knowing the cookie.
	ErrStolen = errors.New("dist: peer relayed another node's challenge")
	// ErrNotAllowed reports that one node is missing from the other's Options.AllowNodes, or has no
	// certificate for its host.
	ErrNotAllowed = errors.New("dist: node is not allowed")
	// ErrMissingFlags reports that the peer lacks a mandatory distribution flag.
	ErrMissingFlags = errors.New("dist: peer lacks mandatory flags")
	// ErrWrongName reports that the peer's name is not the dialed one, is malformed, or is this
	// node's own.
	ErrWrongName = errors.New("dist: wrong node name")
	// ErrHandshake reports a handshake that was aborted, timed out or violated the protocol.
	ErrHandshake = errors.New("dist: handshake failed")
	// ErrNoAddress reports that neither the configuration nor EPMD has an address for the node.
	ErrNoAddress = errors.New("dist: no address for node")
	// ErrNoLink reports that Dial could not connect.
	ErrNoLink = errors.New("dist: cannot connect to node")
	// ErrCrossed reports a simultaneous connect in which the peer's attempt won.
	ErrCrossed = errors.New("dist: simultaneous connect")

	// ErrSilent reports that a connection was closed because the peer sent nothing for
	// Options.Silence.
	ErrSilent = errors.New("dist: peer stopped responding")
	// ErrStalled reports that a connection was closed because the peer stopped reading: its send
	// queue overflowed, or a write made no progress for Options.Silence.
	ErrStalled = errors.New("dist: peer stopped reading")
	// ErrGarbled reports that a connection was closed because the peer sent a malformed frame.
	ErrGarbled = errors.New("dist: malformed frame")
	// ErrReplaced reports that a connection was closed in favor of a newer one to the same node
	// name.
	ErrReplaced = errors.New("dist: replaced by a newer connection")
	// ErrDisconnected reports that this node closed the connection deliberately.
	ErrDisconnected = errors.New("dist: disconnected")
	// ErrPeerClosed reports that the peer closed the connection.
	ErrPeerClosed = errors.New("dist: peer closed the connection")

	// ErrTooLarge reports that a message exceeds Options.MaxFrame. The message is not sent, and the
	// connection stays up.
	ErrTooLarge = errors.New("dist: message too large")

	// errNoConnection is returned to ergo, which uses the text as the reason of an EXIT signal. The
	// text must therefore be Erlang's reason, noconnection.
	errNoConnection = errors.New("noconnection")
)
