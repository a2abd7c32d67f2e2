package idioms

import (
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

const (
	// jobs is the size of a burst. At the pace of workSlowly it would take over half of the
	// shutdown time.
	jobs = 400
	// steps is the number of steps of a job.
	steps = 20
)

var orderIdioms = []idiom{
	{
		name: "casts and a call keep their order",
		want: "[1 2 3 4 5]",
		run: func(s *subject) any {
			s.queue(func() { s.cast(1, 2, 3) })
			s.cast(4)
			s.call(5)
			return s.notes()
		},
	},
	{
		name: "queued casts wait for a Call in a callback",
		want: "[done 1 2 3]",
		run: func(s *subject) any {
			calling := func(p process) gen.ServerStatus {
				return p.note(resultOf(p.CallWithTimeout(spawnWorker(s, p).Self(), "work", int(patience.Seconds()))))
			}
			s.queue(func() { s.cast(calling, 1, 2, 3) })
			return s.notes()
		},
	},
	{
		name:    "a direct message follows earlier casts",
		want:    "[1 2 3 direct]",
		differs: &difference{always, "Order of direct messages", "[direct 1 2 3]"},
		run: func(s *subject) any {
			s.queue(func() {
				s.cast(1, 2, 3)
				s.send("direct")
			})
			return s.notes()
		},
	},
	{
		name:    "casts are batched with a message to itself",
		want:    "[1 2 3 4 flush]",
		differs: &difference{always, "Order of direct messages", "[1 flush 2 3 4]"},
		run: func(s *subject) any {
			first := func(p process) gen.ServerStatus {
				s.check(p.Send(p.Self(), "flush"))
				s.report("scheduled")
				return p.note(1)
			}
			s.queue(func() { s.cast(first, 2, 3, 4) })
			s.reported()
			return s.notes()
		},
	},
	{
		name: "casts are batched with a cast to its own server",
		want: "[1 2 3 4 flush]",
		run: func(s *subject) any {
			first := func(p process) gen.ServerStatus {
				s.cast("flush")
				s.report("scheduled")
				return p.note(1)
			}
			s.queue(func() { s.cast(first, 2, 3, 4) })
			s.reported()
			return s.notes()
		},
	},
	{
		name:    "a call is handled after its timeout",
		want:    "[expired next]",
		differs: &difference{always, "Expired call", "[next]"},
		run: func(s *subject) any {
			s.queue(func() {
				const timeout = 20 * time.Millisecond
				s.callWithin(timeout, "expired")
				s.cast("next")      // the call has arrived
				time.Sleep(timeout) // its time has run out on the host too
			})
			return s.notes()
		},
	},
}

var burstIdioms = []idiom{
	{
		name: "instant reads behind a slow call",
		want: fmt.Sprint(map[string]int{"[]": jobs}),
		run: func(s *subject) any {
			workSlowly(s)
			var reads []func() any
			s.queue(func() {
				for range jobs {
					reads = append(reads, async(func() any { return s.call(readNotes) }))
				}
				time.Sleep(100 * time.Millisecond) // the slow call
			})
			results := make(map[string]int)
			for _, await := range reads {
				results[fmt.Sprint(await())]++
			}
			return results
		},
	},
	{
		name: "a burst of gen_server casts",
		want: fmt.Sprint(numbers(jobs)),
		run: func(s *subject) any {
			workSlowly(s)
			s.queue(func() { castWithoutClient(s, numbers(jobs)) })
			return s.notes()
		},
	},
	{
		name: "a server casts jobs to itself",
		want: fmt.Sprint(numbers(jobs)),
		run: func(s *subject) any {
			workSlowly(s)
			s.do(func(process) {
				s.midway()
				s.cast(numbers(jobs)...)
			})
			return s.notes()
		},
	},
	{
		name: "a job casts its next step",
		want: fmt.Sprint(numbers(steps)),
		run: func(s *subject) any {
			return runJob(s, func(_ process, step onMessage) { s.cast(step) })
		},
	},
	{
		name: "a job sends its next step to its own pid",
		want: fmt.Sprint(numbers(steps)),
		run: func(s *subject) any {
			return runJob(s, func(p process, step onMessage) { s.check(p.Cast(p.Self(), step)) })
		},
	},
}

// numbers returns the integers from 0 up to n.
func numbers(n int) (all []any) {
	for i := range n {
		all = append(all, i)
	}
	return all
}

// workSlowly makes slow calls, from which a host must not conclude that later requests are slow.
func workSlowly(s *subject) {
	for range 5 {
		s.do(func(process) { time.Sleep(100 * time.Millisecond) })
	}
}

// castWithoutClient sends casts that have no acknowledgement, and waits until they have arrived.
func castWithoutClient(s *subject, messages []any) {
	if s.mode == plain {
		s.cast(messages...)
		return
	}
	s.asClient(func(p *gen.ServerProcess) (etf.Term, error) {
		for _, message := range messages {
			s.check(p.Cast(s.kind.Name, etf.Tuple{etf.Atom("cast"), []byte(s.id), message}))
		}
		return p.CallWithTimeout(s.kind.Name, etf.Tuple{etf.Atom("start"), []byte(s.id)}, int(patience.Seconds()))
	})
}

// runJob runs a job whose steps each pass the next step to send.
func runJob(s *subject, send func(process, onMessage)) any {
	var step onMessage
	step = func(p process) gen.ServerStatus {
		switch len(p.notes) {
		case 0:
			s.midway()
		case steps:
			s.report("finished")
			return gen.ServerStatusOK
		}
		send(p, step)
		return p.note(len(p.notes))
	}
	s.cast(step)
	s.reported()
	return s.notes()
}
