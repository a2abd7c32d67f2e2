package dist

import (
	"sync"
	"time"
	"unsafe"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/linkset"
	"github.com/paxoskv/paxoskv/dist/internal/shake"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
)

// ergo calls the methods below with its own locks held. Each updates the link set and enqueues its
// signal under one lock, so that the peer receives changes in the order in which they were made.

func (c *connection) Link(local, remote etf.Pid) error {
	if c.wire.opts.DropIn && c.isStale(remote.Creation) {
		return lib.ErrProcessIncarnation
	}
	c.sig.mu.Lock()
	defer c.sig.mu.Unlock()
	if c.sig.closed {
		return errNoConnection
	}
	if c.sig.links.Link(linkset.Pair{Local: local, Remote: remote}) {
		c.signal(control.Message{Op: control.Link, From: control.Who{Pid: local}, To: control.Who{Pid: remote}})
	}
	return nil
}

// Unlink implements node.ConnectionInterface. It never fails, because ergo would turn an error into
// an EXIT for the process that unlinked.
func (c *connection) Unlink(local, remote etf.Pid) error {
	c.sig.mu.Lock()
	defer c.sig.mu.Unlock()
	pair, from, to := linkset.Pair{Local: local, Remote: remote}, control.Who{Pid: local}, control.Who{Pid: remote}
	if c.isErgoPeer {
		if c.sig.links.End(pair) {
			c.signal(control.Message{Op: control.Unlink, From: from, To: to})
		}
	} else if id, send := c.sig.links.Unlink(pair); send {
		c.signal(control.Message{Op: control.UnlinkID, ID: id, From: from, To: to})
	}
	return nil
}

// LinkExit implements node.ConnectionInterface. It sends an EXIT from the local process terminated
// to the linked remote process to.
func (c *connection) LinkExit(to, terminated etf.Pid, reason string) error {
	c.sig.mu.Lock()
	defer c.sig.mu.Unlock()
	if !c.sig.links.End(linkset.Pair{Local: terminated, Remote: to}) {
		return nil
	}
	return c.signal(control.Message{Op: control.Exit, From: control.Who{Pid: terminated}, To: control.Who{Pid: to},
		Reason: c.wire.exitReasons.reason(terminated, reason), Payload: c.has(shake.ExitPayload), AtomReason: c.reasonsAreAtoms()})
}

// reasonsAreAtoms reports whether exit reasons are sent as ergo sends them.
func (c *connection) reasonsAreAtoms() bool { return c.isErgoPeer || c.wire.opts.DropIn }

func (c *connection) onLink(pair linkset.Pair) {
	c.sig.mu.Lock()
	added := c.sig.links.Linked(pair)
	overLimit := c.sig.links.Len() > c.wire.maxLinks
	c.sig.mu.Unlock()
	switch {
	case !added:
		return
	case overLimit:
		c.LinkExit(pair.Remote, pair.Local, systemLimit)
		return
	case c.wire.process(pair.Local) == nil:
		c.LinkExit(pair.Remote, pair.Local, "noproc")
		return
	}
	c.wire.linkMu.Lock()
	c.router.RouteLink(pair.Remote, pair.Local)
	c.wire.linkMu.Unlock()
	if c.wire.process(pair.Local) == nil {
		c.afterExitSettles(func() { c.onLinkedDead(pair) })
	}
}

// onUnlink handles the peer's UNLINK_ID, or the UNLINK of an ergo peer. The lock ensures that the
// acknowledgement precedes any later signal between the two processes.
func (c *connection) onUnlink(pair linkset.Pair, id uint64) {
	c.sig.mu.Lock()
	existed := c.sig.links.End(pair)
	if !c.isErgoPeer {
		c.signal(control.Message{Op: control.UnlinkIDAck, ID: id, From: control.Who{Pid: pair.Local}, To: control.Who{Pid: pair.Remote}})
	}
	c.sig.mu.Unlock()
	if existed {
		// ergo removes both of its entries. It calls Unlink in turn, which finds no link and sends
		// nothing.
		c.router.RouteUnlink(pair.Local, pair.Remote)
	}
}

func (c *connection) onExit(pair linkset.Pair, reason string) {
	c.sig.mu.Lock()
	existed := c.sig.links.End(pair)
	c.sig.mu.Unlock()
	if !existed {
		return
	}
	deliver := func() {
		c.unlinkInErgo(pair)
		c.wire.signalExit(c.router, pair.Local, pair.Remote, reason, false)
	}
	recorded := func() bool { return len(c.wire.node.Links(pair.Remote)) > 0 || c.isClosed() }
	if reason == "noproc" && c.wire.usesErgoCodec(c.wire.process(pair.Local)) && !recorded() {
		whenSettled(recorded, deliver)
	} else {
		deliver()
	}
}

// onLinkedDead sends noproc for a link to a process that exited before ergo recorded the link.
func (c *connection) onLinkedDead(pair linkset.Pair) {
	c.LinkExit(pair.Remote, pair.Local, "noproc")
	c.unlinkInErgo(pair)
}

// unlinkRepeats is how many times each retry removes a link from ergo. If a process links while
// another of its links is being removed, ergo updates a stale copy of the list, which can duplicate
// entries. Each removal deletes one entry, and a leftover would cause a spurious EXIT when the node
// goes down.
const unlinkRepeats = 16

// unlinkInErgo removes a terminated link from ergo, retrying in case ergo records it late. It must
// not run after the connection is gone, because ergo would then generate an EXIT of its own.
func (c *connection) unlinkInErgo(pair linkset.Pair) {
	c.router.RouteUnlink(pair.Local, pair.Remote)
	retryAfter(func() bool {
		for range unlinkRepeats {
			c.sig.mu.Lock()
			done := c.sig.closed || c.sig.links.Active(pair)
			c.sig.mu.Unlock()
			if done {
				return true
			}
			c.router.RouteUnlink(pair.Local, pair.Remote)
		}
		return false
	}, settleDelays[:3])
}

// signalExit delivers an exit signal to a local process. explicit is set if the signal comes from
// exit/2 rather than a link; only then is "kill" untrappable. A process that uses ergo's codec gets
// ergo's rule that a linked process's normal exit ends it too.
func (w *Wire) signalExit(router node.CoreRouter, to, from etf.Pid, reason string, explicit bool) {
	p := w.process(to)
	if p == nil {
		return
	}
	// ergo clears an exiting process's function fields without a lock. A call at that moment
	// panics, which only means that the process is already exiting.
	defer func() { _ = recover() }()
	asErgo := w.usesErgoCodec(p)
	switch {
	case explicit && reason == "kill":
		p.Kill()
	case p.TrapExit() && asErgo && sendExitRequest(p, from, reason):
	case p.TrapExit():
		w.overflow.sendSignal(router, from, to, gen.MessageExit{Pid: from, Reason: reason})
	case reason == "normal" && (explicit || !asErgo):
	default:
		w.exitReasons.record(to, reason)
		if p.Exit(reason) == lib.ErrProcessBusy {
			p.Kill()
		}
	}
}

// sendExitRequest delivers a trapped exit signal as ergo does, on the process's GracefulExit
// channel, and reports whether it did. It skips a gen.Server, which would move the signal to its
// mailbox, or drop it if that is full. Process.Exit cannot be used, because it names the process
// itself as the sender.
func sendExitRequest(p gen.Process, from etf.Pid, reason string) (sent bool) {
	if _, isServer := p.Behavior().(gen.ServerBehavior); isServer {
		return false
	}
	ergoext.While(p, func() {
		requests := p.ProcessChannels().GracefulExit // ergo exposes only the receiving direction
		select {
		case *(*chan gen.ProcessGracefulExitRequest)(unsafe.Pointer(&requests)) <- gen.ProcessGracefulExitRequest{From: from, Reason: reason}:
			sent = true
		default:
		}
	})
	return sent
}

// exitReasons records the reasons of exit signals sent to local processes. ergo terminates such a
// process with either that reason or "kill", nondeterministically, and peers must see the original
// reason.
type exitReasons struct{ reasons sync.Map } // from etf.Pid to string

// exitReasonTTL is how long a reason is kept. The process normally exits immediately.
const exitReasonTTL = 10 * time.Second

func (e *exitReasons) record(pid etf.Pid, reason string) {
	e.reasons.Store(pid, reason)
	time.AfterFunc(exitReasonTTL, func() { e.reasons.Delete(pid) })
}

// reason returns the exit reason to report for pid: the recorded one if ergo reported "kill",
// otherwise ergo's.
func (e *exitReasons) reason(pid etf.Pid, reported string) string {
	if recorded, ok := e.reasons.Load(pid); ok && reported == "kill" {
		return recorded.(string)
	}
	return reported
}
