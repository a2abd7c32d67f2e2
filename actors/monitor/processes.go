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

// Watch takes the processes to observe from the store; see store.Monitor.
func (s *state) Watch(ws []paxos.MonitorChange) {
	ws = append([]paxos.MonitorChange(nil), ws...)
	s.later(func() {
		for _, w := range ws {
			if w.Off {
				s.unwatch(w.Tie)
			} else {
				s.watch(w.Tie)
			}
		}
	})
}

// Up: see store.Monitor. The monitors over an old connection ended with it; their DOWNs
// are in the mailbox before this task runs.
func (s *state) Up(name string) {
	s.later(func() {
		for pid, w := range s.pids {
			if string(pid.Node) == name && !w.monitored {
				s.monitor(pid, w)
			}
		}
	})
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

// Ended: see store.Monitor.
func (s *state) Ended(pid etf.Pid) {
	s.later(func() {
		if w := s.pids[pid]; w != nil {
			s.gone(w)
		}
	})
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

// End: see store.Monitor. Core tells those who monitor a process in the order in which they
// began, so when this monitor fires, all others have been sent word.
func (s *state) End(pid etf.Pid, end, told func()) {
	s.later(func() {
		ref, asked := s.monitors.process(pid, func(string) { told() })
		ran := s.runs(pid)
		end()
		if !asked || !ran { // it had ended before, so perhaps there is no word of it
			s.monitors.drop(ref)
			told()
		}
	})
}

// Free: see store.Monitor.
func (s *state) Free(nodes []string, pid etf.Pid, free func()) {
	s.later(func() {
		for _, n := range nodes {
			if n == s.store.Name() {
				s.whenFree(pid, free)
			} else {
				s.ask(n, func(bool) { free() }, askFree, pid)
			}
		}
	})
}

// whenFree calls free when no key here is tied to a process. If there is one, the process may have
// been left to another member so far. It is watched from now on.
func (s *state) whenFree(pid etf.Pid, free func()) {
	g, err := store.TieToPID(pid)
	if err != nil {
		return
	}
	s.store.Observe(g)
	s.later(func() { // after what the store has asked for
		if w := s.pids[pid]; w != nil {
			w.free = append(w.free, free)
			if w.refused {
				s.monitor(pid, w) // it has ended by now, and its turn may be far
			}
			return
		}
		free()
	})
}
