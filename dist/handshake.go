package dist

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"

	"github.com/paxoskv/paxoskv/dist/internal/shake"
)

var errHandshakeTimeout = fmt.Errorf("%w: took too long", ErrHandshake)

// handshake is the state of one distribution handshake.
type handshake struct {
	wire    *Wire
	conn    net.Conn
	lenSize int
	own     shake.Name // the identity that this node sends
}

// runHandshake calls run, closing conn and returning the context's cause if ctx is done first. The context
// is the only deadline, so a peer gains no time by trickling bytes.
func bounded(ctx context.Context, conn net.Conn, run func() (*link, error)) (*link, error) {
	defer context.AfterFunc(ctx, func() { closeNow(conn) })()
	l, err := run()
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return l, err
}

// handshakeError wraps an I/O error in ErrHandshake. It strips the socket addresses so that the same fault
// always has the same text; the log line names the peer.
func broken(err error) error {
	var op *net.OpError
	if errors.As(err, &op) && op.Op != "remote error" {
		err = op.Err
	}
	return fmt.Errorf("%w: %w", ErrHandshake, err)
}

func (t handshake) send(message []byte) error {
	if err := shake.Write(t.conn, t.lenSize, message); err != nil {
		return broken(err)
	}
	return nil
}

func (t handshake) receive() ([]byte, error) {
	b, err := shake.Read(t.conn, t.lenSize)
	if err != nil {
		return nil, broken(err)
	}
	return b, nil
}

// receiveParsed reads one handshake message and parses it.
func parsed[T any](t handshake, parse func([]byte) (T, error)) (T, error) {
	var none T
	b, err := t.receive()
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
func (w *Wire) own() shake.Name {
	own := shake.Name{Flags: shake.Announced, Creation: w.opts.Creation, Name: w.name,
		Start: shake.Start{Time: uint64(w.started.UnixMicro()), Port: w.port}}
	rand.Read(own.Nonce[:])
	return own
}

// acceptHandshake runs the handshake as the accepting side (B). It stores the peer's claimed identity in
// claimed, even if the handshake then fails.
func (w *Wire) receive(ctx context.Context, conn net.Conn, said *shake.Name) (*link, error) {
	t, err := w.secure(ctx, conn, w.serverTLS)
	if err != nil {
		return nil, err
	}
	them, err := parsed(t, shake.ParseName)
	if err != nil {
		return nil, err
	}
	*said = them
	if them.Name == w.name && w.dials.arrived(conn) {
		t.send(shake.AppendStatus(nil, shake.NotAllowed))
		return nil, errSelf
	}
	if err := cmp.Or(w.vet(them), t.certified(them.Name)); err != nil {
		t.send(shake.AppendStatus(nil, shake.NotAllowed))
		return nil, err
	}
	answer := w.table.open(w.name, them)
	defer w.table.shut(them.Name)
	if err := t.answer(answer, them.Name); err != nil {
		return nil, err
	}
	ack, err := t.challengePeer(them)
	if err != nil {
		return nil, err
	}
	l := newLink(w, t.conn, them, false)
	if err := w.table.install(ctx, w.name, l, answer); err != nil {
		var rival rivalError
		if errors.As(err, &rival) {
			t.send(shake.AppendAck(nil, shake.Ack{Digest: ack, Rival: rival.address}))
		}
		return nil, err
	}
	if err := t.send(shake.AppendAck(nil, shake.Ack{Digest: ack})); err != nil {
		l.close(err)
		l.markGone()
		return nil, err
	}
	return l, nil
}

// sendStatus sends the handshake status. After "alive", it reads whether the peer wants to replace its
// existing connection.
func (t handshake) answer(status shake.Status, peer string) error {
	if err := t.send(shake.AppendStatus(nil, status)); err != nil {
		return err
	}
	switch status {
	case shake.NOK:
		return fmt.Errorf("%w: %s", ErrCrossed, peer)
	case shake.Alive, shake.AliveAsked:
		again, err := parsed(t, shake.ParseStatus)
		if err != nil {
			return err
		}
		if again != shake.True {
			return fmt.Errorf("%w: %s keeps its old connection", ErrCrossed, peer)
		}
	}
	return nil
}

// initiateHandshake runs the handshake as the initiating side (A). It returns ErrCrossed if an inbound
// handshake from the peer completes first.
func (w *Wire) call(ctx context.Context, conn net.Conn, peer string) (*link, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	return bounded(ctx, conn, func() (*link, error) {
		t, err := w.secure(ctx, conn, w.clientTLS(peer))
		if err != nil {
			return nil, err
		}
		if err := w.table.dial(ctx, peer, cancel); err != nil {
			return nil, err
		}
		defer w.table.dialed(peer)
		them, err := t.introduce(peer)
		if err == nil {
			err = t.answerChallenge(them)
		}
		if err != nil {
			return nil, storelessIf(them.Name, err)
		}
		l := newLink(w, t.conn, them.Name, true)
		if err := w.table.install(ctx, w.name, l, ""); err != nil {
			return nil, err
		}
		return l, nil
	})
}

// exchangeNames sends this node's name, then reads and checks the peer's status and challenge.
func (t handshake) introduce(peer string) (them shake.Challenge, err error) {
	if err := t.send(shake.AppendName(nil, t.own)); err != nil {
		return them, err
	}
	status, err := parsed(t, shake.ParseStatus)
	if err != nil {
		return them, err
	}
	if err := t.heed(status, peer); err != nil {
		return them, err
	}
	if them, err = parsed(t, shake.ParseChallenge); err != nil {
		return them, err
	}
	if them.Name.Name != peer {
		return them, misnamedError{peer, them.Name.Name, t.conn.RemoteAddr()}
	}
	return them, t.wire.vet(them.Name)
}

// handleStatus acts on the peer's status. On "alive" (the peer has a connection for this name), it tells
// the peer to continue: this node would not dial if its end were open. It backs off instead with
// Options.GiveWay, or if this node is a known duplicate and the peer does not probe the existing connection
// itself.
func (t handshake) heed(status shake.Status, peer string) error {
	switch status {
	case shake.OK, shake.OKSimultaneous:
		return nil
	case shake.Alive, shake.AliveAsked:
		if t.wire.opts.GiveWay || status == shake.Alive && t.wire.outdone() {
			t.send(shake.AppendStatus(nil, shake.False))
			return fmt.Errorf("%w: %s is connected with another %s", ErrNameTaken, peer, t.own.Name)
		}
		return t.send(shake.AppendStatus(nil, shake.True))
	case shake.NOK:
		return fmt.Errorf("%w: %s", ErrCrossed, peer)
	case shake.NotAllowed:
		return fmt.Errorf("%w: by %s", ErrNotAllowed, peer)
	}
	return fmt.Errorf("%w: %s answered %q", ErrHandshake, peer, status)
}

// isClosedByPeer reports whether err means that the peer closed or reset the connection.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
}
