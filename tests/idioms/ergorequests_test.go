package idioms

import (
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

var callIdioms = []idiom{
	{
		name: "reply",
		want: "[done [called again]]",
		run: func(s *subject) any {
			s.do(func(p process) {
				s.midway()
				p.note("called")
			})
			return []any{s.call("again"), s.notes()}
		},
	},
	{
		name: "a nil reply",
		want: "nil",
		run: func(s *subject) any {
			return s.call(func(process, gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.midway()
				return nil, gen.ServerStatusOK
			})
		},
	},
	{
		name:    "Go values in a reply",
		want:    "struct { N int }",
		differs: &difference{always, "Types", "term.Map"},
		run: func(s *subject) any {
			return fmt.Sprintf("%T", s.call(func(process, gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.midway()
				return struct{ N int }{1}, gen.ServerStatusOK
			}))
		},
	},
	{
		name: "SendReply before the callback returns",
		want: "[done [finished]]",
		run: func(s *subject) any {
			reply := s.call(func(p process, from gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.check(p.SendReply(from, done))
				s.midway()
				p.note("finished")
				return nil, gen.ServerStatusIgnore
			})
			return []any{reply, s.notes()}
		},
	},
	{
		name: "SendReply from a later cast",
		want: "done",
		run: func(s *subject) any {
			await := async(func() any { return s.call(deferring(s)) })
			from := s.reported().(gen.ServerFrom)
			s.midway()
			s.cast(replying(from))
			return await()
		},
	},
	{
		name: "SendReply from a later call",
		want: "done",
		run: func(s *subject) any {
			await := async(func() any { return s.call(deferring(s)) })
			from := s.reported().(gen.ServerFrom)
			s.midway()
			s.do(func(p process) { s.check(p.SendReply(from, done)) })
			return await()
		},
	},
	{
		name: "SendReply from a worker",
		want: "done",
		run: func(s *subject) any {
			return s.call(func(p process, from gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.check(p.Cast(spawnWorker(s, p).Self(), func(worker process) gen.ServerStatus {
					s.midway()
					return worker.SendReply(from, done)
				}))
				return nil, gen.ServerStatusIgnore
			})
		},
	},
	{
		name: "Call in a callback",
		want: "done",
		run: func(s *subject) any {
			return s.call(func(p process, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				return p.CallWithTimeout(spawnWorker(s, p).Self(), func(process, gen.ServerFrom) (etf.Term, gen.ServerStatus) {
					s.midway()
					return done, gen.ServerStatusOK
				}, int(patience.Seconds()))
			})
		},
	},
	{
		name: "a callee casts back to its caller",
		want: "[progress]",
		run: func(s *subject) any {
			callee := s.start(nil)
			s.do(func(process) {
				callee.call(func(process, gen.ServerFrom) (etf.Term, gen.ServerStatus) {
					s.midway()
					s.cast("progress")
					return done, gen.ServerStatusOK
				})
			})
			return s.notes()
		},
	},
	{
		name:    "the pid in ServerFrom is the caller",
		want:    "true",
		differs: &difference{always, "The caller's pid", "false"},
		run: func(s *subject) any {
			return s.call(func(p process, from gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.midway()
				caller := p.ProcessByPid(from.Pid)
				return caller != nil && caller.Behavior() == s.server, gen.ServerStatusOK
			})
		},
	},
}

var directIdioms = []idiom{
	{
		name: "Call by pid",
		want: "[done [called]]",
		run: func(s *subject) any {
			reply := s.callPid(patience, func(p process, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.midway()
				return done, p.note("called")
			})
			return []any{reply, s.notes()}
		},
	},
	{
		name: "Direct casts to its own server and returns an error",
		want: "[refused [next]]",
		run: func(s *subject) any {
			result := s.direct(func(process, etf.Ref) (any, gen.DirectStatus) {
				s.midway()
				s.cast("next")
				return nil, errors.New("refused")
			})
			return []any{result, s.notes()}
		},
	},
	{
		name: "Direct with a deferred Reply",
		want: "done",
		run: func(s *subject) any {
			return s.direct(func(_ process, ref etf.Ref) (any, gen.DirectStatus) {
				s.cast(func(p process) gen.ServerStatus {
					s.midway()
					return p.Reply(ref, done, nil)
				})
				return nil, gen.DirectStatusIgnore
			})
		},
	},
	{
		name:    "a process that a client keeps",
		want:    "true",
		differs: &difference{moving, "Direct messages", "false"},
		run: func(s *subject) any {
			s.moved()
			return s.direct(func(process, etf.Ref) (any, gen.DirectStatus) { return done, gen.DirectStatusOK }) == done
		},
	},
	{
		name: "HandleInfo casts to its own server",
		want: "[next]",
		run: func(s *subject) any {
			s.send(func(process) gen.ServerStatus {
				s.midway()
				s.cast("next")
				s.report(done)
				return gen.ServerStatusOK
			})
			s.reported()
			return s.notes()
		},
	},
	{
		name: "a message to itself precedes the next call",
		want: "[info cast call]",
		run: func(s *subject) any {
			s.do(func(p process) {
				s.midway()
				s.check(p.Send(p.Self(), "info"))
				s.check(p.Cast(p.Self(), "cast"))
			})
			s.call("call")
			return s.notes()
		},
	},
}

var timerIdioms = []idiom{
	{
		name: "CastAfter ends a call",
		want: "done",
		run: func(s *subject) any {
			return s.call(func(p process, from gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.midway()
				p.CastAfter(p.Self(), replying(from), 20*time.Millisecond)
				return nil, gen.ServerStatusIgnore
			})
		},
	},
	{
		name: "SendAfter ends a call",
		want: "done",
		run: func(s *subject) any {
			return s.call(func(p process, from gen.ServerFrom) (etf.Term, gen.ServerStatus) {
				s.midway()
				p.SendAfter(p.Self(), replying(from), 20*time.Millisecond)
				return nil, gen.ServerStatusIgnore
			})
		},
	},
	{
		name:    "a periodic timer outlasts its request",
		want:    "true",
		differs: &difference{moving, "Timers", "false"},
		run: func(s *subject) any {
			ticks := make(chan bool)
			var tick onMessage
			tick = func(p process) gen.ServerStatus {
				p.CastAfter(p.Self(), tick, 20*time.Millisecond)
				select {
				case ticks <- true:
				default:
				}
				return gen.ServerStatusOK
			}
			s.cast(tick)
			s.moved()
			select {
			case <-ticks:
				return true
			case <-s.first.Context().Done():
				return false
			case <-time.After(patience):
				return "no tick"
			}
		},
	},
}

// deferring returns a call that reports its ServerFrom, and does not reply.
func deferring(s *subject) onCall {
	return func(_ process, from gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		s.report(from)
		return nil, gen.ServerStatusIgnore
	}
}

// replying returns a message that makes the server reply to a deferred call.
func replying(from gen.ServerFrom) onMessage {
	return func(p process) gen.ServerStatus { return p.SendReply(from, done) }
}

// spawnWorker starts a plain server as a child of p.
func spawnWorker(s *subject, p process) gen.Process {
	worker, err := p.Spawn("", gen.ProcessOptions{}, s.server, "worker")
	s.check(err)
	return worker
}
