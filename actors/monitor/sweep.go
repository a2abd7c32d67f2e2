package monitor

// maxRechecks is the number of remote processes that one sweep rechecks. Sweeps only repair lost
// messages, so a full round may be slow.
const maxRechecks = 1000

// sweep finds process exits whose DOWN message was lost.
func (s *state) sweep() {
	away := make(map[string]bool) // the nodes of processes, and whether they are disconnected
	for pid, w := range s.pids {
		name := string(pid.Node)
		switch {
		case name == s.store.Name():
			if !s.isRunning(pid) {
				s.recordExit(w)
			}
			continue
		case w.monitored || w.refused || w.gone:
			continue
		}
		if _, known := away[name]; !known {
			away[name] = s.store.Driver.Creation(name) == 0
		}
		if !away[name] {
			s.monitor(pid, w)
		}
	}
	s.bursts.reset()
	s.recheckRemote()
	s.reportExits()
	s.polls.dropExpired()
}

// recheckRemote renews the monitors of the next remote processes, in rotation.
func (s *state) recheckRemote() {
	if len(s.pidRound) == 0 {
		s.pidRound = nil
		for pid := range s.pids {
			if string(pid.Node) != s.store.Name() {
				s.pidRound = append(s.pidRound, pid)
			}
		}
	}
	n := min(maxRechecks, len(s.pidRound))
	for _, pid := range s.pidRound[:n] {
		if w := s.pids[pid]; w != nil {
			s.monitor(pid, w)
		}
	}
	s.pidRound = s.pidRound[n:]
}
