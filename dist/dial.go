package dist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// dialTimeout bounds one TCP connect. After a partition heals, a peer is redialed within
// dialTimeout plus RedialMax.
const dialTimeout = 2 * time.Second

// stableAfter is how long a connection must last to reset the redial backoff.
const stableAfter = 2 * time.Second

// selfDialBackoff is the backoff after an attempt that reached this node itself.
const selfDialBackoff = time.Minute

// Connect maintains a connection to a node until Disconnect. It dials immediately, and redials with
// jittered exponential backoff whenever the connection is down. It does not block; see Wait. Before
// Attach, it only records the request.
func (w *Wire) Connect(name string) error {
	return w.request(name, func(s *peerState) { s.wanted, s.dialBlocked = true, false })
}

// Allow enables on-demand dialing of a node. A send that finds no connection starts an attempt in
// the background. The send does not wait for the attempt, so it normally fails.
func (w *Wire) Allow(name string) error {
	return w.request(name, func(s *peerState) { s.allowed, s.dialBlocked = true, false })
}

// request validates name, applies f to its state, and starts a dialer if the node is wanted.
func (w *Wire) request(name string, f func(*peerState)) error {
	if name == w.name {
		return fmt.Errorf("%w: cannot connect to %q, which is this node", ErrName, name)
	}
	if err := checkName(name, w.table.get(name).address != ""); err != nil {
		return err
	}
	w.table.change(name, func(s *peerState) {
		f(s)
		if s.wanted {
			w.startDialer(name, s)
		}
	})
	return nil
}

// Disconnect undoes Connect and Allow and closes the connection, if any. The node may be named by
// any alias of its host. This node does not dial it again until the next Connect or Allow. The peer
// can still dial this node; use Options.AllowNodes to prevent that.
func (w *Wire) Disconnect(name string) {
	for _, name := range w.allNames(name) {
		w.disconnect(name, true)
	}
}

// Forget is Disconnect for a name that is not expected to return. It keeps no record of the
// request, so Dial can connect if the name does return. If name is an alias, the node stays
// connected under its real name.
func (w *Wire) Forget(name string) { w.disconnect(name, false) }

// disconnect cancels the requests for name and closes its connection. If blockDial is set, only
// Connect and Allow can start another attempt.
func (w *Wire) disconnect(name string, blockDial bool) {
	w.table.change(name, func(s *peerState) {
		s.wanted, s.allowed, s.dialBlocked = false, false, blockDial
		if !blockDial {
			s.alias = ""
		}
		if s.dialer != nil {
			s.dialer()
			s.dialerStopping = true
		}
	})
	if c := w.table.connection(name); c != nil {
		c.close(ErrDisconnected)
	}
}

// Wait blocks until the node is connected or ctx is done.
func (w *Wire) Wait(ctx context.Context, name string) error {
	err := w.table.wait(ctx, name, func(s *peerState) bool {
		c := cmp.Or(s.connection, w.table.aliased(s))
		return c != nil && c.up && !c.isClosed()
	})
	if err != nil {
		return ctx.Err()
	}
	return nil
}

// Dial makes one attempt to connect to a node. It returns when the node is connected, the attempt
// fails, or ctx is done, and it does not maintain the connection. For a disconnected node that
// Connect was called for, Dial returns ErrNoLink immediately, because background attempts continue.
// It does the same after Disconnect.
func (w *Wire) Dial(ctx context.Context, name string) error {
	if err := w.running(); err != nil {
		return err
	}
	// Wait for teardown in progress: a closed connection that ergo has not removed yet, or a dialer
	// that Disconnect or Forget has canceled.
	err := w.table.wait(ctx, name, func(s *peerState) bool { return !s.dialerStopping && (s.connection == nil || !s.connection.isClosed()) })
	if err != nil {
		return err
	}
	refused := false
	var asked *peerState
	err = w.request(name, func(s *peerState) {
		asked = s
		refused = s.connection == nil && (s.wanted || s.dialBlocked)
		if s.connection == nil && !refused {
			w.startDialer(name, s)
		}
	})
	if err != nil {
		return err
	}
	var c *connection
	err = w.table.wait(ctx, name, func(s *peerState) bool {
		c = cmp.Or(s.connection, w.table.aliased(s))
		return c != nil || refused || s.dialer == nil
	})
	if err != nil {
		return err
	}
	if c != nil {
		return w.awaitRegistration(ctx, c)
	}
	w.table.mu.Lock()
	defer w.table.mu.Unlock()
	if asked.failed != nil && !refused {
		return fmt.Errorf("%w: %s: %w", ErrNoLink, name, asked.failed)
	}
	return fmt.Errorf("%w: %s", ErrNoLink, name)
}

// awaitRegistration waits until ergo has registered c, or a connection that has replaced it. It
// fails if c closes first.
func (w *Wire) awaitRegistration(ctx context.Context, c *connection) error {
	registered := false
	err := w.table.wait(ctx, c.peer.Name, func(s *peerState) bool {
		registered = c.up || s.isUp()
		replacing := s.inbound > 0 || s.dialing != nil
		return registered || s.connection == nil && !replacing
	})
	if err != nil || registered {
		return err
	}
	return fmt.Errorf("%w: %s: %w", ErrNoLink, c.peer.Name, context.Cause(c.ctx))
}

// dialOnDemand starts a background attempt if Allow was called for the node. It runs when ergo
// finds no connection.
func (w *Wire) dialOnDemand(name string) {
	if w.running() != nil {
		return
	}
	w.table.mu.Lock()
	defer w.table.mu.Unlock()
	if s := w.table.entries[name]; s != nil && s.allowed && s.connection == nil {
		w.startDialer(name, s)
	}
}

// connectNow connects to a node for a process that needs it, and returns when ergo has the
// connection or the attempt has failed. Unlike Dial, it ignores the backoff of a dialer.
func (w *Wire) connectNow(name string) {
	ctx, cancel := context.WithTimeoutCause(w.ctx, w.opts.HandshakeTimeout, errHandshakeTimeout)
	defer cancel()
	err := w.table.wait(ctx, name, func(s *peerState) bool { return s.connection == nil || s.isUp() })
	if s := w.table.get(name); err != nil || s.dialBlocked {
		return
	}
	c, err := w.attempt(ctx, name)
	crossed := errors.Is(err, ErrCrossed) && !errors.Is(err, errSelf)
	switch {
	case err != nil && !crossed:
		w.recordDialFailure(name, err, "")
	case c != nil && w.table.get(name).dialBlocked: // Disconnect was called meanwhile
		c.close(ErrDisconnected)
	default:
		w.table.wait(ctx, name, func(s *peerState) bool { return s.isUp() || !crossed && s.connection == nil && s.inbound == 0 })
	}
}

// attempt makes one attempt to connect to a node, or joins the one in progress. Two concurrent
// handshakes would replace each other's connection.
func (w *Wire) attempt(ctx context.Context, name string) (*connection, error) {
	c, err, _ := w.attempts.Do(name, func() (any, error) {
		if c := w.table.connection(name); c != nil {
			return c, nil
		}
		return w.connectOnce(ctx, name)
	})
	return c.(*connection), err
}

// startDialer starts the peer's dialer goroutine unless it is running. The table's mutex must be
// held.
func (w *Wire) startDialer(name string, s *peerState) {
	if s.dialer != nil || w.ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithCancel(w.ctx)
	s.dialer = cancel
	w.work.Add(1)
	go func() {
		defer w.work.Done()
		defer cancel()
		w.keepConnected(ctx, name)
		w.table.change(name, func(s *peerState) {
			s.dialer, s.dialerStopping = nil, false
			if s.wanted { // Connect was called again while this goroutine was exiting
				w.startDialer(name, s)
			}
		})
	}()
}

// keepConnected dials and redials a node while it is wanted. It makes a single attempt for a node
// that is not.
func (w *Wire) keepConnected(ctx context.Context, name string) {
	select {
	case <-w.attached:
	case <-ctx.Done():
		return
	}
	var delay backoff
	logged := "" // errorKey of the last logged error, to suppress repeats
	for ctx.Err() == nil {
		c, err := w.table.connection(name), error(nil)
		if c == nil {
			c, err = w.attempt(ctx, name)
		}
		delay.min, delay.max = 20*time.Millisecond, w.opts.RedialMax
		if errors.Is(err, ErrNameTaken) {
			delay.max = max(delay.max, maxDuplicateBackoff)
		} else if errors.Is(err, errSelf) {
			delay.min = selfDialBackoff
		}
		if err != nil {
			logged = w.recordDialFailure(name, err, logged)
		} else {
			logged = ""
			w.awaitGone(ctx, c, &delay)
			if !w.wants(name) {
				return
			}
		}
		// The backoff also applies to a single attempt: it rate-limits Dial and on-demand dialing.
		if !sleep.For(ctx, delay.next(rand.Float64())) || !w.wants(name) {
			return
		}
	}
}

// awaitGone blocks until the connection is gone, and resets the backoff if the connection was
// stable.
func (w *Wire) awaitGone(ctx context.Context, c *connection, delay *backoff) {
	start := time.Now()
	select {
	case <-c.gone:
	case <-ctx.Done():
	}
	if time.Since(start) > stableAfter {
		delay.reset()
	}
}

func (w *Wire) wants(name string) bool { return w.table.get(name).wanted }

// isRequested reports whether Connect or Allow was called for a node.
func (w *Wire) isRequested(name string) bool {
	s := w.table.get(name)
	return s.wanted || s.allowed
}

// recordDialFailure records and logs a failed attempt. It takes and returns the key of the last
// logged error, and logs a repeat at debug level. A rejection is a warning; a node that is merely
// down is not.
func (w *Wire) recordDialFailure(name string, err error, logged string) string {
	if w.ctx.Err() != nil || errors.Is(err, ErrCrossed) || w.table.connection(name) != nil {
		return logged // the peer's own attempt won
	}
	w.stats.failedDials.Add(1)
	w.table.change(name, func(s *peerState) { s.failed = err })
	level := slog.LevelWarn
	var absent *net.OpError
	switch {
	case errors.Is(err, ErrCookie):
	case errors.As(err, &absent), errors.Is(err, ErrNoAddress), isClosedByPeer(err):
		level = slog.LevelInfo
	}
	key := errorKey(err)
	if cause := ReachOf(err).Cause(); cause == status.Absent || cause == status.Silent {
		key = cause // "no route" and "timeout" alternate during a partition
	}
	if logged == key || level == slog.LevelInfo && !w.isRequested(name) || errors.Is(err, ErrNameTaken) && w.isDuplicate() {
		level = slog.LevelDebug // Dial returns the error to its caller, and duplicate names are logged separately
	}
	w.limited.Log(context.Background(), level, "cannot connect to peer", "peer", name, "error", err)
	return key
}

// maxStolenChallenges is how many consecutive challenges may look relayed before the attempt fails.
// One in 256 of Erlang's challenges looks relayed by chance, and redialing yields a new one.
const maxStolenChallenges = 3

// connectAt makes one attempt to connect to a node at an address. It redials to try each cookie,
// and after a challenge that looks relayed.
func (w *Wire) connectAt(ctx context.Context, name string, to target) (c *connection, err error) {
	for stolen, refused := 0, 0; ; {
		c, err = w.dial(ctx, name, to)
		switch {
		case errors.Is(err, ErrStolen):
			stolen++
		case errors.Is(err, ErrCookie) && isClosedByPeer(err): // the peer may accept another cookie
			w.tryNextCookie(name)
			refused++
		default:
			return c, err
		}
		if stolen == maxStolenChallenges || refused == len(w.cookies) || !sleep.For(ctx, 20*time.Millisecond) {
			return c, err
		}
	}
}

// dial opens one TCP connection, runs the handshake, and hands the result over to ergo.
func (w *Wire) dial(ctx context.Context, name string, to target) (*connection, error) {
	d := net.Dialer{Timeout: min(dialTimeout, w.opts.HandshakeTimeout)}
	conn, err := d.DialContext(ctx, "tcp", to.address)
	if err != nil {
		return nil, err
	}
	defer w.dials.begin(conn)()
	var c *connection
	if err = w.checkNotConnectedAt(conn.RemoteAddr(), name); err == nil {
		c, err = w.initiateHandshake(ctx, conn, to.policy, name)
	}
	if w.dials.reachedSelf(conn) {
		err = errSelf
	}
	if err != nil {
		closeNow(conn)
		return nil, err
	}
	return c, w.handOver(c)
}

// backoff generates exponentially growing delays.
type backoff struct{ min, max, last time.Duration }

// next returns the next delay. Delays double from min to max, and jitter shortens each by up to
// half. draw is a random number in [0, 1).
func (b *backoff) next(draw float64) time.Duration {
	b.last = max(b.min, min(2*b.last, b.max))
	return b.last - time.Duration(draw*float64(b.last)/2)
}

func (b *backoff) reset() { b.last = 0 }
