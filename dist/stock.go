package dist

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// This file has the rules for peers that run ergo's own network stack, as started by
// ergo.StartNode. Such a peer differs from an Erlang node in these ways:
//
//   - It opens with version 5 of the handshake by default, and understands only the status "ok".
//   - It uses one challenge for all its handshakes.
//   - It dials from every goroutine that finds no connection, accepts every handshake, keeps the
//     connection that it registered first, and closes the others.
//   - Whatever its own flags, it reads and writes only frames with a distribution header, and
//     reassembles fragments.
//   - It unlinks with UNLINK, which has no acknowledgement.
//   - It closes the connection if it cannot decode a term.
//   - It sends a tick only every 15 s, but it replies to probes like an Erlang node.

// IsErgo reports whether a connected node runs ergo's own network stack. Such a node does not keep
// the order of messages, cannot receive application frames, and is not sent terms that package etf
// cannot decode.
func (w *Wire) IsErgo(name string) bool {
	c := w.table.connection(name)
	return c != nil && c.isErgoPeer
}

// IsErlang reports whether a connected node is neither on this package nor on ergo's own network
// stack.
func (w *Wire) IsErlang(name string) bool {
	c := w.table.connection(name)
	return c != nil && !c.isGoPeer && !c.isErgoPeer
}

// markedChallengeError explains why the marked challenge of an ergo peer is not answered. One in
// 256 such peers has one by chance, and redialing yields the same. The response would let an
// impostor authenticate to a Go node.
func markedChallengeError(name string) error {
	return fmt.Errorf("%w: %s; if ergo.StartNode started that node, its challenge only looks relayed: restart it, or connect from it",
		ErrStolen, name)
}

// errRedundant reports an authenticated inbound connection from an ergo peer that already has a
// working one.
var errRedundant = fmt.Errorf("%w: the peer is already connected", ErrCrossed)

// followsOutbound reports whether c must wait for the outcome of this node's own handshake with the
// peer. An ergo peer completes both handshakes of a simultaneous connect. If they overlapped, each
// side could keep a different connection, and both connections would close.
func (c *connection) followsOutbound(s *peerState) bool {
	return c.isErgoPeer && !c.peer.Dialed && s.dialing != nil
}

// resolveRedial returns nil if c may replace an existing connection to the same incarnation of an
// ergo peer. A reply to a probe proves that the peer has registered the existing connection, and so
// would close c.
func (c *connection) resolveRedial(ctx context.Context, existing *connection) error {
	brief, cancel := context.WithTimeout(ctx, c.wire.opts.HandshakeTimeout/2)
	defer cancel()
	if existing.respondsToProbe(brief) {
		return errRedundant
	}
	return context.Cause(ctx)
}

// receiveComplement reads the flags and the creation that an opening message of version 5 lacks.
func (h handshake) receiveComplement(them *shake.Name) (err error) {
	if them.Incomplete {
		var whole shake.Name
		if whole, err = receiveParsed(h, them.Complete); err == nil {
			*them = whole
		}
	}
	return err
}

var errUndecodable = errors.New("dist: message not sent: the peer runs ergo's network stack, which cannot decode it")

// checkDecodable returns an error if an ergo peer would close the connection on an encoded message,
// for example on a map with a binary as a key. The message has no version byte.
func (c *connection) checkDecodable(message []byte) (err error) {
	if !c.isErgoPeer || message[0] == termfmt.TagBinary {
		return nil
	}
	defer func() {
		if r := recover(); r != nil { // with ergo's flag -ergo.norecover
			err = fmt.Errorf("%w: %v", errUndecodable, r)
		}
	}()
	// etf.Decode reverses the digits of large integers in place.
	if _, rest, err := etf.Decode(bytes.Clone(message), nil, etf.DecodeOptions{FlagBigPidRef: true}); err != nil || len(rest) > 0 {
		return errors.Join(errUndecodable, err)
	}
	return nil
}
