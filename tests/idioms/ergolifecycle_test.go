package idioms

import (
	"errors"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

var startIdioms = []idiom{
	{
		name: "Init casts to its own pid",
		want: "[setup request]",
		run: func(s *subject) any {
			started := s.start(func(p process) error { return p.Cast(p.Self(), "setup") })
			started.cast("request")
			s.midway()
			return started.notes()
		},
	},
	{
		name:    "Init fails",
		want:    "no config",
		differs: &difference{always, "Failed `Init`", "ErrStartFailed"},
		run: func(s *subject) any {
			result := resultOf(s.tryStart(func(process) error { return errors.New("no config") }))
			s.midway()
			return result
		},
	},
	{
		name:    "the environment and a registered name",
		want:    "[true true]",
		differs: &difference{moving, "The process", "[false false]"},
		run: func(s *subject) any {
			name := "name" + s.id
			s.do(func(p process) {
				p.SetEnv("key", "value")
				s.check(p.RegisterName(name))
			})
			s.moved()
			return s.call(func(p process, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				return etf.List{p.Env("key") != nil, p.ProcessByName(name) != nil}, gen.ServerStatusOK
			})
		},
	},
}

var signalIdioms = []idiom{
	{
		name: "monitor a worker",
		want: "failure",
		run: func(s *subject) any {
			return s.call(func(p process, from gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				worker := spawnWorker(s, p).Self()
				p.MonitorProcess(worker)
				p.onInfo = func(m etf.Term) { s.check(p.SendReply(from, etf.Atom(m.(gen.MessageDown).Reason))) }
				s.check(p.Cast(worker, returning(s, errFailure)))
				return nil, gen.ServerStatusIgnore
			})
		},
	},
	{
		name: "trap the exit of a worker",
		want: "failure",
		run: func(s *subject) any {
			return s.call(func(p process, from gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				worker := spawnWorker(s, p).Self()
				p.SetTrapExit(true)
				s.check(p.Link(worker))
				p.onInfo = func(m etf.Term) { s.check(p.SendReply(from, etf.Atom(m.(gen.MessageExit).Reason))) }
				s.check(p.Cast(worker, returning(s, errFailure)))
				return nil, gen.ServerStatusIgnore
			})
		},
	},
	{
		name: "exit with a linked worker",
		want: "failure",
		run: func(s *subject) any {
			reportTerminate(s)
			s.callAndExit(func(p process, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				worker := spawnWorker(s, p).Self()
				s.check(p.Link(worker))
				s.check(p.Cast(worker, returning(s, errFailure)))
				return nil, gen.ServerStatusIgnore
			})
			return s.reported()
		},
	},
	{
		name:    "Terminate runs only when the server stops",
		want:    "normal",
		differs: &difference{moving, "The process", "shutdown"},
		run: func(s *subject) any {
			reportTerminate(s)
			s.moved()
			s.cast(func(process) gen.ServerStatus { return gen.ServerStatusStop })
			return s.reported()
		},
	},
}

var statusIdioms = []idiom{
	{
		name: "ServerStatusIgnore in a cast",
		want: "[next]",
		run: func(s *subject) any {
			s.cast(returning(s, gen.ServerStatusIgnore), "next")
			return s.notes()
		},
	},
	{
		name: "ServerStatusStop in a cast",
		want: "normal",
		run: func(s *subject) any {
			reportTerminate(s)
			s.cast(returning(s, gen.ServerStatusStop))
			return s.reported()
		},
	},
	{
		name: "ServerStatusStopWithReason in HandleInfo",
		want: "finished",
		run: func(s *subject) any {
			reportTerminate(s)
			s.send(returning(s, gen.ServerStatusStopWithReason("finished")))
			return s.reported()
		},
	},
	{
		name: "SendReply and ServerStatusStop",
		want: "[done normal]",
		run: func(s *subject) any {
			reportTerminate(s)
			reply := s.call(func(p process, from gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.midway()
				s.check(p.SendReply(from, done))
				return nil, gen.ServerStatusStop
			})
			return []any{reply, s.reported()}
		},
	},
	{
		name:    "a result with ServerStatusStop",
		want:    "timed out",
		differs: &difference{always, "Reply with a stop", "done"},
		run: func(s *subject) any {
			return s.callAndExit(func(process, gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.midway()
				return done, gen.ServerStatusStop
			})
		},
	},
	{
		name:    "an error in a call",
		want:    "[timed out failure]",
		differs: &difference{always, "Failed call", "[ErrIndeterminate failure]"},
		run: func(s *subject) any {
			reportTerminate(s)
			result := s.callAndExit(func(process, gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.midway()
				return nil, errFailure
			})
			return []any{result, s.reported()}
		},
	},
	{
		name: "a panic",
		want: "panic",
		run: func(s *subject) any {
			reportTerminate(s)
			s.cast(func(process) gen.ServerStatus {
				s.midway()
				panic("part of the idiom")
			})
			return s.reported()
		},
	},
	{
		name:    "a call after a stop",
		want:    "false",
		differs: &difference{always, "After an exit", "true"},
		run: func(s *subject) any {
			reportTerminate(s)
			s.cast(returning(s, gen.ServerStatusStop))
			s.reported()
			return s.callAndExit(func(process, gen.ServerFrom) (etf.Term, gen.ServerStatus) { return done, gen.ServerStatusOK }) == done
		},
	},
}

var errFailure = errors.New("failure")

// returning returns a message whose callback begins the move, and returns a status.
func returning(s *subject, status gen.ServerStatus) onMessage {
	return func(process) gen.ServerStatus {
		s.midway()
		return status
	}
}

// reportTerminate makes Terminate report its reason.
func reportTerminate(s *subject) {
	s.do(func(p process) {
		p.onTerminate = func(reason string) { s.report(reason) }
	})
}
