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
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/lib"
)

// read is the reader loop. It dispatches each frame before it reads the next, which preserves
// order.
func (c *connection) read() error {
	scanner := frame.NewScanner(countingReader{reader(c.conn), &c.bytesIn}, c.wire.opts.MaxFrame)
	joiner := frame.NewJoiner(c.wire.opts.MaxFrame)
	joiner.Shed(&c.wire.overflow.fragmentBytes, c.substituteFor)
	defer joiner.Close()
	more := false // the frame handler was last called with more set
	for {
		if more && !scanner.More() {
			more = false
			(*c.wire.frameHandler.Load())(c.peer.Name, nil, false)
		}
		b, owned, err := c.next(scanner, joiner)
		switch {
		case errors.Is(err, io.EOF):
			return ErrPeerClosed
		case errors.Is(err, frame.ErrTooLarge), errors.Is(err, frame.ErrFragments):
			c.wire.stats.garbled.Add(1)
			return fmt.Errorf("%w: %v", ErrGarbled, err)
		case err != nil:
			return err
		case len(b) == 0:
			continue
		}
		if b[0] == appFrameTag && c.isGoPeer {
			if handle := c.wire.frameHandler.Load(); handle != nil {
				c.messagesIn.Add(1)
				more = scanner.More()
				(*handle)(c.peer.Name, b[1:], more)
			}
			continue
		}
		if err := c.handle(b, owned); err != nil {
			c.wire.stats.garbled.Add(1)
			return fmt.Errorf("%w: %v", ErrGarbled, err)
		}
	}
}

// next returns the next frame, reassembling fragments. The result is empty for a tick and for a
// non-final fragment.
func (c *connection) next(scanner *frame.Scanner, joiner *frame.Joiner) (b []byte, owned bool, err error) {
	b, owned, err = scanner.Next()
	if err != nil || !c.queue.canFragment || !frame.IsFragment(b) {
		return b, owned, err
	}
	b, err = joiner.Join(b)
	if head := len(frame.Header); bytes.HasPrefix(b, frame.Header) && b[head] == appFrameTag {
		b = b[head:]
	}
	return b, true, err
}

// countingReader counts received bytes, so that the heartbeat sees a live peer while a large frame
// is arriving.
type countingReader struct {
	read  func([]byte) (int, error)
	bytes *atomic.Uint64
}

func (m countingReader) Read(b []byte) (int, error) {
	n, err := m.read(b)
	m.bytes.Add(uint64(n))
	return n, err
}

// handle parses and dispatches one frame. It returns an error only if the connection must be
// closed; lesser faults drop the message.
func (c *connection) handle(b []byte, owned bool) error {
	if c.policy.flags&shake.Compression != 0 && c.queue.canFragment && bytes.HasPrefix(b, frame.CompressedHeader) {
		whole, err := frame.Decompress(b, c.wire.opts.MaxFrame)
		if err != nil {
			return err
		}
		b, owned = whole, true
	}
	headed := c.queue.canFragment && bytes.HasPrefix(b, frame.Header)
	if !headed && (len(b) < 2 || b[0] != passThrough || b[1] != ext.Version) {
		return fmt.Errorf("frame starts with % x", b[:min(len(b), 4)])
	}
	tuple := b[2:]
	if headed {
		tuple = b[len(frame.Header):]
	}
	m, rest, err := control.Parse(tuple, &c.intern)
	if errors.Is(err, control.ErrUnknownOp) {
		c.wire.stats.unknownOps.Add(1)
		c.wire.limited.Warn("unknown operation", "peer", c.peer.Name, "error", err)
		return nil
	}
	if err != nil {
		return err
	}
	c.messagesIn.Add(1)
	if headed && m.Payload {
		// After a distribution header, the payload has no version byte. Write one over the control
		// tuple's last byte.
		rest = b[len(b)-len(rest)-1:]
		rest[0] = ext.Version
	}
	p := payload{b: rest, owned: owned}
	if m.Payload && !m.IsMessage() && m.Op != control.SpawnRequest {
		if err := checkIncoming(rest); err != nil {
			c.dropPayload(err)
			return nil
		}
		m.Reason = ext.Reason(rest[1:])
	}
	c.dispatch(m, p)
	return nil
}

// dropPayload counts and logs a message that cannot be decoded.
func (c *connection) dropPayload(err error) {
	c.wire.stats.badPayloads.Add(1)
	c.wire.limited.Warn("message dropped", "peer", c.peer.Name, "error", err)
}

// dispatch routes one incoming message or signal.
func (c *connection) dispatch(m control.Message, p payload) {
	if m.IsMessage() {
		c.onMessage(m, p)
		return
	}
	if !c.fromPeer(m) {
		c.wire.stats.badPayloads.Add(1)
		return
	}
	pair := linkset.Pair{Local: m.To.Pid, Remote: m.From.Pid}
	switch m.Op {
	case control.Link:
		c.onLink(pair)
	case control.UnlinkID, control.Unlink:
		c.onUnlink(pair, m.ID)
	case control.UnlinkIDAck:
		c.sig.mu.Lock()
		c.sig.links.Acked(pair, m.ID)
		c.sig.mu.Unlock()
	case control.Exit:
		c.onExit(pair, m.Reason)
	case control.Exit2:
		c.wire.signalExit(c.router, pair.Local, pair.Remote, m.Reason, true)
	case control.Monitor:
		c.onMonitor(m)
	case control.Demonitor:
		c.removePeerMonitor(m.Ref)
	case control.MonitorExit:
		c.onDown(m.Ref, m.Reason)
	case control.SpawnRequest:
		c.onSpawnRequest(m, p)
	case control.SpawnReply:
		c.onSpawnReply(m)
	}
}

// fromPeer reports whether a signal is supported and originates on the peer. A peer may not send
// signals on behalf of processes on other nodes.
func (c *connection) fromPeer(m control.Message) bool {
	switch m.Op {
	case control.GroupLeader, control.NodeLink:
		return false
	case control.SpawnReply:
		return m.Spawn.Result.Pid.Node == "" || string(m.Spawn.Result.Pid.Node) == c.peer.Name
	case control.Unlink:
		return c.isErgoPeer && string(m.From.Pid.Node) == c.peer.Name
	case control.MonitorExit:
		return m.From.Name != "" || string(m.From.Pid.Node) == c.peer.Name
	}
	return string(m.From.Pid.Node) == c.peer.Name
}

// onMessage decodes a message and delivers it to a local pid, alias or registered name.
func (c *connection) onMessage(m control.Message, content payload) {
	w, from, size := c.wire, m.From.Pid, len(content.b)
	asErgo := false
	if tooLarge := c.policy.maxMessage > 0 && size > c.policy.maxMessage; w.opts.DropIn || tooLarge {
		p := w.receiver(&m)
		switch {
		case p == nil:
			w.stats.undelivered.Add(1)
			return
		case ergoext.IsOwn(p.Behavior()):
		case tooLarge:
			c.dropPayload(fmt.Errorf("%w: %d bytes exceed ProtoOptions.MaxMessageSize", ErrTooLarge, size))
			return
		default:
			asErgo = true
		}
		m.Op, m.To.Pid = control.Send, p.Self() // the name may pass to another kind of process
	}
	var message etf.Term
	var err error
	if asErgo {
		message, err = c.decodeForErgo(&m, content)
	} else {
		message, err = c.decode(content)
	}
	if err != nil {
		c.dropPayload(err)
		return
	}
	switch {
	case m.Op == control.Send:
		err = c.sendPid(from, m.To.Pid, message, size)
	case m.Op == control.AliasSend:
		err = lib.ErrProcessUnknown
		if p := w.node.ProcessByAlias(etf.Alias(m.Ref)); p != nil {
			err = c.sendPid(from, p.Self(), message, size)
		}
	case w.overflow.busy():
		err = c.sendParked(from, string(m.To.Name), message, size)
	default:
		err = c.sendName(from, string(m.To.Name), message, size)
	}
	if err != nil {
		w.stats.undelivered.Add(1)
	}
}
