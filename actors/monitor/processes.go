package monitor

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// watchedPID is a process that keys are tied to. It is monitored while its node is
// connected, until it is known to be gone.
type watchedPID struct {
	tie       paxos.Tie
	gone      bool
	monitored bool
	// refused says that its node had no room for the monitor. Then it is asked about in its turn.
	refused bool
	ref     etf.Ref
	// free are called when no key is tied to it any more.
	free []func()
}

func (s *state) watch(g paxos.Tie) {
	if pid, ok := term.PID(g.Subject); ok && s.pids[pid] == nil {
		s.pids[pid] = &watchedPID{tie: g}
		s.monitor(pid, s.pids[pid])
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

// connected says whether the node of a process is connected, and has not restarted since
// the process began. If not, nothing may be sent: ergo's own network code would dial in
// this goroutine, which must not wait.
func (s *state) connected(pid etf.Pid) bool {
	return s.store.Creation(string(pid.Node)) == pid.Creation
}

// monitor monitors a process, again if it is monitored already. The old monitor is
// removed only after that, so that there is always one.
func (s *state) monitor(pid etf.Pid, w *watchedPID) {
	if w.gone || !s.connected(pid) || s.tells(pid) {
		return
	}
	old := w.ref
	w.refused = false
	w.ref, w.monitored = s.monitors.process(pid, func(reason string) {
		w.monitored, w.refused = false, reason == noRoom
		if !noWord(reason) {
			s.gone(w)
		}
	})
	s.monitors.drop(old)
	if string(pid.Node) == s.store.Name() && !s.runs(pid) {
		s.gone(w) // perhaps before ergo entered the monitor
	}
}

// tells says whether a process of this node will call Ended, as those of sessions do: many ends are told
// at once then, and cost less than a monitor each. One that has called it needs a monitor, because at that time
// perhaps no key was known to be tied to it.
func (s *state) tells(pid etf.Pid) bool {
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

// gone notes that a process has ended. Those that end together are told to the store together.
func (s *state) gone(w *watchedPID) {
	if !w.gone {
		w.gone = true
		s.ended = append(s.ended, w.tie)
	}
}

// tell tells the store which processes have ended.
func (s *state) tell() {
	if gs := s.ended; len(gs) > 0 {
		s.ended = nil
		s.store.Gone(gs...)
	}
}

// runs says whether a process of this node is running.
func (s *state) runs(pid etf.Pid) bool {
	return pid.Creation == s.p.Self().Creation && s.p.ProcessByPid(pid) != nil
}

// endProcess stops a local process and calls r.notified when all its monitors have fired. The ergo runtime fires
// monitors in the order of their creation, so the one created here is the last.
func (s *state) endProcess(r endProcess) {
	ref, monitored := s.monitors.process(r.pid, func(string) { r.notified() })
	wasRunning := s.runs(r.pid)
	r.stop()
	if !monitored || !wasRunning { // it had already exited, so the monitor may never fire
		s.monitors.drop(ref)
		r.notified()
	}
}

// whenFree calls free when no key in the local acceptor is tied to a process. If one is, monitoring the process may have
// been left to another member, so the store is told to monitor it here too.
func (s *state) whenFree(pid etf.Pid, free func()) {
	tie, err := store.TieToPID(pid)
	if err != nil {
		return
	}
	s.store.Observe(tie)
	s.inbox.Post(awaitUntied{pid, free}) // behind the changeWatches that Observe has caused
}

func (s *state) awaitUntied(r awaitUntied) {
	w := s.pids[r.pid]
	if w == nil {
		r.free()
		return
	}
	w.free = append(w.free, r.free)
	if w.refused {
		s.monitor(r.pid, w) // it has exited by now, and the sweep may not reach it soon
	}
}
