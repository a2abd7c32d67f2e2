package dist

import (
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/linkset"
	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"
)

// ergo calls the methods below with its own locks held. Each updates the link set and enqueues its signal
// under one lock, so that the peer receives changes in the order in which they were made.

func (l *link) Link(local, remote etf.Pid) error {
	l.sig.mu.Lock()
	defer l.sig.mu.Unlock()
	if l.sig.closed {
		return errNoConnection
	}
	if l.sig.links.Link(linkset.Pair{Local: local, Remote: remote}) {
		l.signal(control.Message{Op: control.Link, From: control.Who{Pid: local}, To: control.Who{Pid: remote}})
	}
	return nil
}

// Unlink implements node.ConnectionInterface. It never fails, because ergo would turn an error into an EXIT
// for the process that unlinked.
func (l *link) Unlink(local, remote etf.Pid) error {
	l.sig.mu.Lock()
	defer l.sig.mu.Unlock()
	if id, send := l.sig.links.Unlink(linkset.Pair{Local: local, Remote: remote}); send {
		l.signal(control.Message{Op: control.UnlinkID, ID: id, From: control.Who{Pid: local}, To: control.Who{Pid: remote}})
	}
	return nil
}

// LinkExit implements node.ConnectionInterface. It sends an EXIT from the local process terminated to the
// linked remote process to.
func (l *link) LinkExit(to, terminated etf.Pid, reason string) error {
	l.sig.mu.Lock()
	defer l.sig.mu.Unlock()
	if !l.sig.links.End(linkset.Pair{Local: terminated, Remote: to}) {
		return nil
	}
	return l.signal(control.Message{Op: control.Exit, From: control.Who{Pid: terminated}, To: control.Who{Pid: to},
		Reason: l.wire.endings.reason(terminated, reason), Payload: l.has(shake.ExitPayload)})
}

func (l *link) onLink(pair linkset.Pair) {
	l.sig.mu.Lock()
	added := l.sig.links.Linked(pair)
	crowded := l.sig.links.Len() > l.wire.linksMost
	l.sig.mu.Unlock()
	switch {
	case !added:
		return
	case crowded:
		l.LinkExit(pair.Remote, pair.Local, systemLimit)
		return
	case l.wire.process(pair.Local) == nil:
		l.LinkExit(pair.Remote, pair.Local, "noproc")
		return
	}
	l.wire.linking.Lock()
	l.router.RouteLink(pair.Remote, pair.Local)
	l.wire.linking.Unlock()
	if l.wire.process(pair.Local) == nil {
		l.later(func() { l.linkedToDead(pair) })
	}
}

// onUnlink handles the peer's UNLINK_ID. The lock ensures that the acknowledgement precedes any later
// signal between the two processes.
func (l *link) onUnlink(pair linkset.Pair, id uint64) {
	l.sig.mu.Lock()
	stood := l.sig.links.End(pair)
	l.signal(control.Message{Op: control.UnlinkIDAck, ID: id, From: control.Who{Pid: pair.Local}, To: control.Who{Pid: pair.Remote}})
	l.sig.mu.Unlock()
	if stood {
		// ergo removes both of its entries. It calls Unlink in turn, which finds no link and sends nothing.
		l.router.RouteUnlink(pair.Local, pair.Remote)
	}
}

func (l *link) onExit(pair linkset.Pair, reason string) {
	l.sig.mu.Lock()
	stood := l.sig.links.End(pair)
	l.sig.mu.Unlock()
	if !stood {
		return
	}
	l.unlinkCore(pair)
	l.wire.signalExit(l.router, pair.Local, pair.Remote, reason, false)
}

// onLinkedDead sends noproc for a link to a process that exited before ergo recorded the link.
func (l *link) linkedToDead(pair linkset.Pair) {
	l.LinkExit(pair.Remote, pair.Local, "noproc")
	l.unlinkCore(pair)
}

// unlinkRepeats is how many times each retry removes a link from ergo. If a process links while another of
// its links is being removed, ergo updates a stale copy of the list, which can duplicate entries. Each
// removal deletes one entry, and a leftover would cause a spurious EXIT when the node goes down.
const unlinkTimes = 16

// unlinkInErgo removes a terminated link from ergo, retrying in case ergo records it late. It must not run
// after the connection is gone, because ergo would then generate an EXIT of its own.
func (l *link) unlinkCore(pair linkset.Pair) {
	l.router.RouteUnlink(pair.Local, pair.Remote)
	again(func() bool {
		for range unlinkTimes {
			l.sig.mu.Lock()
			done := l.sig.closed || l.sig.links.Active(pair)
			l.sig.mu.Unlock()
			if done {
				return true
			}
			l.router.RouteUnlink(pair.Local, pair.Remote)
		}
		return false
	}, settleDelays[:3])
}

// signalExit delivers an exit signal to a local process. explicit is set if the signal comes from exit/2
// rather than a link; only then is "kill" untrappable.
func (w *Wire) signalExit(router node.CoreRouter, to, from etf.Pid, reason string, asked bool) {
	p := w.process(to)
	if p == nil {
		return
	}
	// ergo clears an exiting process's function fields without a lock. A call at that moment panics, which
	// only means that the process is already exiting.
	defer func() { _ = recover() }()
	switch {
	case asked && reason == "kill":
		p.Kill()
	case p.TrapExit():
		w.park.must(router, from, to, gen.MessageExit{Pid: from, Reason: reason})
	case reason == "normal":
	default:
		w.endings.ask(to, reason)
		if p.Exit(reason) == lib.ErrProcessBusy {
			p.Kill()
		}
	}
}

// exitReasons records the reasons of exit signals sent to local processes. ergo terminates such a process
// with either that reason or "kill", nondeterministically, and peers must see the original reason.
type endings struct{ reasons sync.Map } // from etf.Pid to string

// exitReasonTTL is how long a reason is kept. The process normally exits immediately.
const endingTime = 10 * time.Second

func (e *endings) ask(pid etf.Pid, reason string) {
	e.reasons.Store(pid, reason)
	time.AfterFunc(endingTime, func() { e.reasons.Delete(pid) })
}

// reason returns the exit reason to report for pid: the recorded one if ergo reported "kill", otherwise
// ergo's.
func (e *endings) reason(pid etf.Pid, core string) string {
	if asked, ok := e.reasons.Load(pid); ok && core == "kill" {
		return asked.(string)
	}
	return core
}
