package dist

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/neterr"
)

var errHandshakeTimeout = fmt.Errorf("%w: timed out", ErrHandshake)

// handshake is the state of one distribution handshake.
type handshake struct {
	wire    *Wire
	conn    net.Conn
	lenSize int
	own     shake.Name // the identity that this node sends
	policy  policy
}

// runHandshake calls run, closing conn and returning the context's cause if ctx is done first. The
// context is the only deadline, so a peer gains no time by trickling bytes.
func runHandshake(ctx context.Context, conn net.Conn, run func() (*connection, error)) (*connection, error) {
	defer context.AfterFunc(ctx, func() { closeNow(conn) })()
	c, err := run()
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return c, err
}

// protocolError marks a handshake that failed above the transport: TLS rejected it, or the peer
// sent a malformed message. Most errors of crypto/tls and of its callbacks have no type of their
// own.
type protocolError struct{ error }

func (e protocolError) Unwrap() error { return e.error }

// handshakeError wraps the error of a read, a write or the TLS handshake in ErrHandshake. It strips
// the addresses from a socket error, so that the same fault always has the same text; the log line
// names the peer.
func handshakeError(err error) error {
	var op *net.OpError
	switch {
	case errors.As(err, &op) && op.Op != tlsAlertReceived && op.Op != tlsAlertSent:
		err = op.Err
	case !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF):
		err = protocolError{err}
	}
	return fmt.Errorf("%w: %w", ErrHandshake, err)
}

func (h handshake) send(message []byte) error {
	if err := shake.Write(h.conn, h.lenSize, message); err != nil {
		return handshakeError(err)
	}
	return nil
}

func (h handshake) receive() ([]byte, error) {
	b, err := shake.Read(h.conn, h.lenSize)
	if err != nil {
		return nil, handshakeError(err)
	}
	return b, nil
}

// receiveParsed reads one handshake message and parses it.
func receiveParsed[T any](h handshake, parse func([]byte) (T, error)) (T, error) {
	var none T
	b, err := h.receive()
	if err != nil {
		return none, err
	}
	v, err := parse(b)
	if err != nil {
		return none, fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	return v, nil
}

// newIdentity returns this node's identity for one handshake, with a fresh nonce.
func (w *Wire) newIdentity(flags uint64) shake.Name {
	own := shake.Name{Flags: flags, Creation: w.opts.Creation, Name: w.name,
		Start: shake.Start{Time: uint64(w.started.UnixMicro()), Port: w.port}}
	rand.Read(own.Nonce[:])
	return own
}

// acceptHandshake runs the handshake as the accepting side (B). It stores the peer's claimed
// identity in claimed, even if the handshake then fails.
func (w *Wire) acceptHandshake(ctx context.Context, conn net.Conn, p policy, claimed *shake.Name) (*connection, error) {
	h, err := w.newHandshake(ctx, w.serverTLS(conn, p), p)
	if err != nil {
		return nil, err
	}
	them, err := receiveParsed(h, shake.ParseName)
	if err != nil {
		return nil, err
	}
	*claimed = them
	if them.Name == w.name && w.dials.markIfOwn(conn) {
		h.send(shake.AppendStatus(nil, shake.NotAllowed))
		return nil, errSelf
	}
	if err := cmp.Or(w.checkPeer(them), h.verifyClientHost(them.Name)); err != nil {
		h.send(shake.AppendStatus(nil, shake.NotAllowed))
		return nil, err
	}
	answer := w.table.beginInbound(w.name, them)
	defer w.table.endInbound(them.Name)
	if err := h.sendStatus(answer, them.Name); err != nil {
		return nil, err
	}
	ack, err := h.challengePeer(&them)
	if err != nil {
		return nil, err
	}
	c := newConnection(w, h.conn, them, false).apply(p)
	if err := w.table.install(ctx, w.name, c, answer); err != nil {
		var rival duplicateNameError
		switch {
		case errors.Is(err, errRedundant): // the peer's sender then continues on the existing connection
			h.send(shake.AppendAck(nil, shake.Ack{Digest: ack}))
		case errors.As(err, &rival) && !c.isErgoPeer: // ergo would read the address as a frame
			h.send(shake.AppendAck(nil, shake.Ack{Digest: ack, Rival: rival.address}))
		}
		return nil, err
	}
	if err := h.send(shake.AppendAck(nil, shake.Ack{Digest: ack})); err != nil {
		c.close(err)
		c.markGone()
		return nil, err
	}
	return c, nil
}

// sendStatus sends the handshake status. After "alive", it reads whether the peer wants to replace
// its existing connection.
func (h handshake) sendStatus(status shake.Status, peer string) error {
	if err := h.send(shake.AppendStatus(nil, status)); err != nil {
		return err
	}
	switch status {
	case shake.NOK:
		return fmt.Errorf("%w: %s", ErrCrossed, peer)
	case shake.Alive, shake.AliveAsked:
		again, err := receiveParsed(h, shake.ParseStatus)
		if err != nil {
			return err
		}
		if again != shake.True {
			return fmt.Errorf("%w: %s keeps its existing connection", ErrCrossed, peer)
		}
	}
	return nil
}

// initiateHandshake runs the handshake as the initiating side (A). It returns ErrCrossed if an
// inbound handshake from the peer completes first.
func (w *Wire) initiateHandshake(ctx context.Context, conn net.Conn, p policy, peer string) (*connection, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	return runHandshake(ctx, conn, func() (*connection, error) {
		h, err := w.newHandshake(ctx, w.clientTLS(conn, p, peer), p)
		if err != nil {
			return nil, err
		}
		if err := w.table.beginOutbound(ctx, peer, cancel); err != nil {
			return nil, err
		}
		defer w.table.endOutbound(peer)
		them, err := h.exchangeNames(peer)
		if err == nil {
			err = h.answerChallenge(them)
		}
		if err != nil {
			return nil, markIfErlang(them.Name, err)
		}
		c := newConnection(w, h.conn, them.Name, true).apply(p)
		if err := w.table.install(ctx, w.name, c, ""); err != nil {
			return nil, err
		}
		return c, nil
	})
}

// exchangeNames sends this node's name, then reads and checks the peer's status and challenge.
func (h handshake) exchangeNames(peer string) (them shake.Challenge, err error) {
	if err := h.send(shake.AppendName(nil, h.own)); err != nil {
		return them, err
	}
	status, err := receiveParsed(h, shake.ParseStatus)
	if err != nil {
		return them, err
	}
	if err := h.handleStatus(status, peer); err != nil {
		return them, err
	}
	if them, err = receiveParsed(h, shake.ParseChallenge); err != nil {
		return them, err
	}
	if them.Name.Name != peer {
		return them, misnamedError{peer, them.Name.Name, h.conn.RemoteAddr()}
	}
	return them, h.wire.checkPeer(them.Name)
}

// handleStatus acts on the peer's status. On "alive" (the peer has a connection for this name), it
// requests the peer to continue: this node would not dial if its end were open. It backs off
// instead with Options.GiveWay, or if this node is a known duplicate and the peer does not probe
// the existing connection itself.
func (h handshake) handleStatus(status shake.Status, peer string) error {
	switch status {
	case shake.OK, shake.OKSimultaneous:
		return nil
	case shake.Alive, shake.AliveAsked:
		if h.wire.opts.GiveWay || status == shake.Alive && h.wire.isDuplicate() {
			h.send(shake.AppendStatus(nil, shake.False))
			return fmt.Errorf("%w: %s is already connected to another node named %s", ErrNameTaken, peer, h.own.Name)
		}
		return h.send(shake.AppendStatus(nil, shake.True))
	case shake.NOK:
		return fmt.Errorf("%w: %s", ErrCrossed, peer)
	case shake.NotAllowed:
		return fmt.Errorf("%w: rejected by %s", ErrNotAllowed, peer)
	}
	return fmt.Errorf("%w: %s sent the unexpected status %q", ErrHandshake, peer, status)
}

// isClosedByPeer reports whether err means that the peer closed or reset the connection.
func isClosedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || neterr.Reset.Matches(err)
}
