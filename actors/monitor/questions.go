package monitor

import (
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// Monitors query each other whether they are connected to the incarnation of a node that has this
// creation:
//
//	{sees, Asker, Serial, Node, Creation} -> {seen, Serial, true | false}
//
// A monitor that is not connected dials the node before it answers. It first creates the monitors
// that earlier messages have requested, and reports the exits that they have revealed, because
// Store.EndProcess relies on that.
//
// They also request a reply once no entry in the peer's acceptor is tied to a process:
//
//	{frees, Asker, Serial, Pid} -> {seen, Serial, true}
const (
	askConnected = etf.Atom("sees")
	askFree      = etf.Atom("frees")
	answerSeen   = etf.Atom("seen")
	// queryTimeout is how long a query waits for its reply.
	queryTimeout = 10 * time.Second
)

// polls are the unanswered queries to other monitors, by serial number.
type polls struct {
	serial uint64
	open   map[uint64]peerQuery
}

type peerQuery struct {
	asked  time.Time
	answer func(yes bool)
}

func (s *state) queryPeer(node string, answer func(bool), what etf.Atom, about ...etf.Term) {
	s.polls.serial++
	s.polls.open[s.polls.serial] = peerQuery{time.Now(), answer}
	s.store.Driver.Send(node, gen.ProcessID{Name: driver.MonitorName, Node: node},
		append(etf.Tuple{what, s.p.Self(), s.polls.serial}, about...))
}

// onPeerMessage handles a query or reply from the monitor of another node.
func (s *state) onPeerMessage(m etf.Tuple) {
	switch {
	case len(m) == 5 && m[0] == askConnected:
		asker, ok := m[1].(etf.Pid)
		name, named := m[3].(etf.Atom)
		if !ok || !named {
			return
		}
		s.drainInbox()
		number, _ := request.Integer(m[4])
		creation := uint32(number)
		reply := func() {
			s.store.Driver.Send(string(asker.Node), asker, etf.Tuple{answerSeen, m[2], s.store.Driver.Creation(string(name)) == creation})
		}
		if dialed := s.store.Driver.Dial(string(name), creation); dialed != nil {
			go func() { <-dialed; reply() }()
		} else {
			reply()
		}
	case len(m) == 4 && m[0] == askFree:
		asker, ok := m[1].(etf.Pid)
		pid, known := m[3].(etf.Pid)
		if ok && known {
			s.whenFree(pid, func() { s.store.Driver.Send(string(asker.Node), asker, etf.Tuple{answerSeen, m[2], true}) })
		}
	case len(m) == 3 && m[0] == answerSeen:
		serial, _ := request.Integer(m[1])
		if q, open := s.polls.open[uint64(serial)]; open {
			delete(s.polls.open, uint64(serial))
			yes, _ := m[2].(bool)
			q.answer(yes)
		}
	}
}

// dropExpired drops the queries that have timed out.
func (p *polls) dropExpired() {
	for serial, q := range p.open {
		if time.Since(q.asked) > queryTimeout {
			delete(p.open, serial)
		}
	}
}

// fenceName is never registered.
const fenceName = "PaxosKV.Nobody"

// sendAliveChecks sends the batched liveness checks. A monitor on a process that does not exist
// fires immediately, and one on a running process does not. The batch for each node therefore ends
// with a fence: a monitor on an unregistered name. Signals arrive in order, so when the fence
// fires, every process without a DOWN is running.
func (s *state) sendAliveChecks() {
	fences := make(map[etf.Atom][]func())
	for _, a := range s.aliveChecks {
		open := true
		answer := func(alive bool) {
			if open {
				open = false
				a.reply(alive)
			}
		}
		ref, asked := etf.Ref{}, s.connected(a.pid)
		if asked {
			ref, asked = s.monitors.process(a.pid, func(reason string) { answer(inconclusive(reason)) })
		}
		if !asked {
			answer(true) // unknown counts as running
			continue
		}
		fences[a.pid.Node] = append(fences[a.pid.Node], func() {
			s.monitors.drop(ref)
			answer(true)
		})
	}
	s.aliveChecks = nil
	for node, ends := range fences {
		all := func() {
			for _, end := range ends {
				end()
			}
		}
		if s.store.Driver.Peers().KeepsOrder(string(node)) {
			s.fence(node, all)
		} else { // a second round trip leaves time for a DOWN that the first fence has overtaken
			s.fence(node, func() { s.fence(node, all) })
		}
	}
}

// fence calls passed after a round trip to a node, or if there can be none.
func (s *state) fence(node etf.Atom, passed func()) {
	if _, asked := s.monitors.name(gen.ProcessID{Name: fenceName, Node: string(node)}, func(string) { passed() }); !asked {
		passed()
	}
}
