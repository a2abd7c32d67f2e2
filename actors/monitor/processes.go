package monitor

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// watchedPID is a process that keys are tied to. It is monitored while its node is
// connected, until it is known to be gone.
type watchedPID struct {
	tie       paxos.Tie
	gone      bool
	monitored bool
	// refused reports that the process's node is at its monitor limit. The sweeps then recheck it
	// in rotation.
	refused bool
	// deferred reports that its monitor waits for the end of a period: see bursts.
	deferred bool
	ref      etf.Ref
	// free are called when no key is tied to it any more.
	free []func()
}

func (s *state) watch(g paxos.Tie) {
	if pid, ok := term.PID(g.Subject); ok && s.pids[pid] == nil {
		s.pids[pid] = &watchedPID{tie: g}
		s.monitorSoon(pid, s.pids[pid])
	}
}

func (s *state) unwatch(g paxos.Tie) {
	if pid, ok := term.PID(g.Subject); ok && s.pids[pid] != nil {
		w := s.pids[pid]
		s.monitors.drop(w.ref)
		delete(s.pids, pid)
		for _, free := range w.free {
			free()
		}
	}
}

// connected reports whether the node of a process is connected and has the pid's creation.
// Otherwise nothing may be sent to it: ergo's own network stack would dial in this goroutine, which
// must not block.
func (s *state) connected(pid etf.Pid) bool {
	return s.store.Driver.Creation(string(pid.Node)) == pid.Creation
}

// monitor monitors a process, again if it is monitored already. The old monitor is
// removed only after that, so that there is always one.
func (s *state) monitor(pid etf.Pid, w *watchedPID) {
	w.deferred = false
	if w.gone || !s.connected(pid) || s.reportsOwnExit(pid) {
		return
	}
	old := w.ref
	w.refused = false
	w.ref, w.monitored = s.monitors.process(pid, func(reason string) {
		w.monitored, w.refused = false, reason == reasonMonitorLimit
		if !inconclusive(reason) {
			s.recordExit(w)
		}
	})
	s.monitors.drop(old)
	if string(pid.Node) == s.store.Name() && !s.isRunning(pid) {
		s.recordExit(w) // it may have exited before ergo registered the monitor
	}
}

// reportsOwnExit reports whether a local process will call Ended, as that of a Session does. Such
// exits are batched, and cost less than a monitor each. A process that has already called Ended
// needs a monitor, because no key may have been tied to it then.
func (s *state) reportsOwnExit(pid etf.Pid) bool {
	if string(pid.Node) != s.store.Name() {
		return false
	}
	p := s.p.ProcessByPid(pid)
	if p == nil {
		return false
	}
	idle, ok := p.Behavior().(*ergoext.Idle)
	return ok && idle.WillNotify()
}

// recordExit adds the exit of a process to the batch for the store, once.
func (s *state) recordExit(w *watchedPID) {
	if !w.gone {
		w.gone = true
		s.countExit(etf.Atom(w.tie.Node))
		s.exits = append(s.exits, w.tie)
	}
}

// reportExits reports the batch of exits to the store.
func (s *state) reportExits() {
	if gs := s.exits; len(gs) > 0 {
		s.exits = nil
		s.store.Driver.Gone(gs...)
	}
}

// isRunning reports whether a local process is running.
func (s *state) isRunning(pid etf.Pid) bool {
	return pid.Creation == s.p.Self().Creation && s.p.ProcessByPid(pid) != nil
}

// endProcess stops a local process and calls r.notified when all its monitors have fired. The ergo
// runtime fires monitors in the order of their creation, so the one created here is the last.
func (s *state) endProcess(r endProcess) {
	ref, monitored := s.monitors.process(r.pid, func(string) { r.notified() })
	wasRunning := s.isRunning(r.pid)
	r.stop()
	if !monitored || !wasRunning { // it had already exited, so the monitor may never fire
		s.monitors.drop(ref)
		r.notified()
	}
}

// whenFree calls free when no key in the local acceptor is tied to a process. If one is, monitoring
// the process may have been left to another member, so Observe starts it here too.
func (s *state) whenFree(pid etf.Pid, free func()) {
	tie, err := bucket.TieToPID(pid)
	if err != nil {
		return
	}
	s.store.Driver.Observe(tie)
	s.inbox.Post(awaitUntied{pid, free}) // behind the changeWatches that Observe has caused
}

func (s *state) awaitUntied(r awaitUntied) {
	w := s.pids[r.pid]
	if w == nil {
		r.free()
		return
	}
	w.free = append(w.free, r.free)
	if w.refused || w.deferred {
		s.monitor(r.pid, w) // it has exited by now, and the sweep may not reach it soon
	}
}
