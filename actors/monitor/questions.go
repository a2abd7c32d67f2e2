package monitor

import (
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/store"
)

// Monitors ask one another whether they are connected to a node, and to the start of it
// that has this creation:
//
//	{sees, Asker, Serial, Node, Creation} -> {seen, Serial, true | false}
//
// A monitor that is not connected dials the node before it answers.
//
// They also ask to be told when no entry that the other's acceptor holds is tied to a process:
//
//	{frees, Asker, Serial, Pid} -> {seen, Serial, true}
const (
	askConnected = etf.Atom("sees")
	askFree      = etf.Atom("frees")
	answerSeen   = etf.Atom("seen")
	// forgetAfter is how long to wait for an answer.
	forgetAfter = 10 * time.Second
)

// polls are the open questions to other monitors.
type polls struct {
	serial uint64
	open   map[uint64]question
}

type question struct {
	asked  time.Time
	answer func(yes bool)
}

func (s *state) ask(node string, answer func(bool), what etf.Atom, about ...etf.Term) {
	s.polls.serial++
	s.polls.open[s.polls.serial] = question{time.Now(), answer}
	s.store.Send(node, gen.ProcessID{Name: store.MonitorName, Node: node},
		append(etf.Tuple{what, s.p.Self(), s.polls.serial}, about...))
}

// peer handles a message of another monitor.
func (s *state) peer(m etf.Tuple) {
	switch {
	case len(m) == 5 && m[0] == askConnected:
		asker, ok := m[1].(etf.Pid)
		name, named := m[3].(etf.Atom)
		if !ok || !named {
			return
		}
		number, _ := request.Integer(m[4])
		creation := uint32(number)
		reply := func() {
			s.store.Send(string(asker.Node), asker, etf.Tuple{answerSeen, m[2], s.store.Creation(string(name)) == creation})
		}
		if dialed := s.store.Dial(string(name), creation); dialed != nil {
			go func() { <-dialed; reply() }()
		} else {
			reply()
		}
	case len(m) == 4 && m[0] == askFree:
		asker, ok := m[1].(etf.Pid)
		pid, known := m[3].(etf.Pid)
		if ok && known {
			s.whenFree(pid, func() { s.store.Send(string(asker.Node), asker, etf.Tuple{answerSeen, m[2], true}) })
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

// forget drops the questions that got no answer in time.
func (p *polls) forget() {
	for serial, q := range p.open {
		if time.Since(q.asked) > forgetAfter {
			delete(p.open, serial)
		}
	}
}

// fenceName is never registered.
const fenceName = "PaxosKV.Nobody"

// askAll asks all questions that have gathered. A process is asked about by a monitor: if
// it does not exist, the answer comes at once; if it runs, there is no answer. So the
// last question to each node is about a name that nobody has. Messages arrive in order,
// so when that one is answered, every process without an answer runs.
func (s *state) askAll() {
	fences := make(map[etf.Atom][]func())
	for _, a := range s.asks {
		open := true
		answer := func(alive bool) {
			if open {
				open = false
				a.reply(alive)
			}
		}
		ref, asked := etf.Ref{}, s.connected(a.pid)
		if asked {
			ref, asked = s.monitors.process(a.pid, func(reason string) { answer(noWord(reason)) })
		}
		if !asked {
			answer(true) // no answer: it runs
			continue
		}
		fences[a.pid.Node] = append(fences[a.pid.Node], func() {
			s.monitors.drop(ref)
			answer(true)
		})
	}
	s.asks = nil
	for node, ends := range fences {
		all := func(string) {
			for _, end := range ends {
				end()
			}
		}
		if _, asked := s.monitors.name(gen.ProcessID{Name: fenceName, Node: string(node)}, all); !asked {
			all("")
		}
	}
}
