package dist

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/dist/internal/frame"
	"github.com/paxoskv/paxoskv/dist/internal/linkset"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/lib"
)

// read is the reader loop. It dispatches each frame before it reads the next, which preserves order.
func (l *link) read() error {
	scanner := frame.NewScanner(meter{reader(l.conn), &l.bytesIn}, l.wire.opts.MaxFrame)
	joiner := frame.NewJoiner(l.wire.opts.MaxFrame)
	more := false // the frame handler was last called with more set
	for {
		if more && !scanner.More() {
			more = false
			(*l.wire.frames.Load())(l.peer.Name, nil, false)
		}
		b, owned, err := l.next(scanner, joiner)
		switch {
		case errors.Is(err, io.EOF):
			return ErrPeerClosed
		case errors.Is(err, frame.ErrTooLarge), errors.Is(err, frame.ErrFragments):
			l.wire.stats.garbled.Add(1)
			return fmt.Errorf("%w: %v", ErrGarbled, err)
		case err != nil:
			return err
		case len(b) == 0:
			continue
		}
		if b[0] == ownFrame && l.ours {
			if handle := l.wire.frames.Load(); handle != nil {
				l.messagesIn.Add(1)
				more = scanner.More()
				(*handle)(l.peer.Name, b[1:], more)
			}
			continue
		}
		if err := l.handle(b, owned); err != nil {
			l.wire.stats.garbled.Add(1)
			return fmt.Errorf("%w: %v", ErrGarbled, err)
		}
	}
}

// next returns the next frame, reassembling fragments. The result is empty for a tick and for a non-final
// fragment.
func (l *link) next(scanner *frame.Scanner, joiner *frame.Joiner) (b []byte, owned bool, err error) {
	b, owned, err = scanner.Next()
	if err != nil || !l.queue.cuts || !frame.IsFragment(b) {
		return b, owned, err
	}
	b, err = joiner.Join(b)
	if head := len(frame.Header); len(b) > 0 && b[head] == ownFrame {
		b = b[head:]
	}
	return b, true, err
}

// countingReader counts received bytes, so that the heartbeat sees a live peer while a large frame is
// arriving.
type meter struct {
	read  func([]byte) (int, error)
	bytes *atomic.Uint64
}

func (m meter) Read(b []byte) (int, error) {
	n, err := m.read(b)
	m.bytes.Add(uint64(n))
	return n, err
}

// handle parses and dispatches one frame. It returns an error only if the connection must be closed; lesser
// faults drop the message.
func (l *link) handle(b []byte, owned bool) error {
	headed := l.queue.cuts && bytes.HasPrefix(b, frame.Header)
	if !headed && (len(b) < 2 || b[0] != passThrough || b[1] != ext.Version) {
		return fmt.Errorf("frame starts with % x", b[:min(len(b), 4)])
	}
	tuple := b[2:]
	if headed {
		tuple = b[len(frame.Header):]
	}
	m, rest, err := control.Parse(tuple, &l.intern)
	if errors.Is(err, control.ErrUnknownOp) {
		l.wire.stats.unknownOps.Add(1)
		l.wire.limited.Warn("unknown operation", "peer", l.peer.Name, "error", err)
		return nil
	}
	if err != nil {
		return err
	}
	l.messagesIn.Add(1)
	if headed && m.Payload {
		// After a distribution header, the payload has no version byte. Write one over the control tuple's
		// last byte.
		rest = b[len(b)-len(rest)-1:]
		rest[0] = ext.Version
	}
	p := payload{b: rest, owned: owned}
	if m.Payload && !m.IsMessage() {
		if err := received(rest); err != nil {
			l.badPayload(err)
			return nil
		}
		m.Reason = ext.Reason(rest[1:])
	}
	l.dispatch(m, p)
	return nil
}

// dropPayload counts and logs a message that cannot be decoded.
func (l *link) badPayload(err error) {
	l.wire.stats.badPayloads.Add(1)
	l.wire.limited.Warn("message dropped", "peer", l.peer.Name, "error", err)
}

// dispatch routes one incoming message or signal.
func (l *link) dispatch(m control.Message, p payload) {
	if m.IsMessage() {
		l.onMessage(m, p)
		return
	}
	if !l.fromPeer(m) {
		l.wire.stats.badPayloads.Add(1)
		return
	}
	pair := linkset.Pair{Local: m.To.Pid, Remote: m.From.Pid}
	switch m.Op {
	case control.Link:
		l.onLink(pair)
	case control.UnlinkID:
		l.onUnlink(pair, m.ID)
	case control.UnlinkIDAck:
		l.sig.mu.Lock()
		l.sig.links.Acked(pair, m.ID)
		l.sig.mu.Unlock()
	case control.Exit:
		l.onExit(pair, m.Reason)
	case control.Exit2:
		l.wire.signalExit(l.router, pair.Local, pair.Remote, m.Reason, true)
	case control.Monitor:
		l.onMonitor(m)
	case control.Demonitor:
		l.unmonitor(m.Ref)
	case control.MonitorExit:
		l.onDown(m.Ref, m.Reason)
	}
}

// fromPeer reports whether a signal is supported and originates on the peer. A peer may not send signals on
// behalf of processes on other nodes.
func (l *link) fromPeer(m control.Message) bool {
	switch m.Op {
	case control.SpawnReply, control.GroupLeader, control.NodeLink, control.Unlink:
		return false
	case control.MonitorExit:
		return m.From.Name != "" || string(m.From.Pid.Node) == l.peer.Name
	}
	return string(m.From.Pid.Node) == l.peer.Name
}

// onMessage decodes a message and delivers it to a local pid, alias or registered name.
func (l *link) onMessage(m control.Message, content payload) {
	message, err := l.decode(content)
	if err != nil {
		l.badPayload(err)
		return
	}
	w, from, size := l.wire, m.From.Pid, len(content.b)
	switch {
	case m.Op == control.Send:
		err = l.sendPid(from, m.To.Pid, message, size)
	case m.Op == control.AliasSend:
		err = lib.ErrProcessUnknown
		if p := w.node.ProcessByAlias(etf.Alias(m.Ref)); p != nil {
			err = l.sendPid(from, p.Self(), message, size)
		}
	case w.park.busy():
		err = l.sendParked(from, string(m.To.Name), message, size)
	default:
		err = l.sendName(from, string(m.To.Name), message, size)
	}
	if err != nil {
		w.stats.undelivered.Add(1)
	}
}
