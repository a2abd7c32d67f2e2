package idioms

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const (
	// patience is how long a step waits for something that must happen.
	patience = 20 * time.Second
	// shutdown is the time for a drain. An idiom ends within its first third.
	shutdown = 3 * patience
	// done is the usual reply.
	done = etf.Atom("done")
)

// processOptions give each server room for a burst, which a plain process would otherwise drop.
var processOptions = gen.ProcessOptions{MailboxSize: 2 * jobs}

// serial makes the names of kinds and ids unique.
var serial atomic.Int64

// run is one idiom in one mode. It has a kind of its own, so that it decides when its move begins.
type run struct {
	t    *testing.T
	mode mode
	// local is the caller's node, and other the one whose host joins or stops.
	local, other node.Node
	otherHost    gen.Process
	server       *scriptedServer
	kind         entity.Kind
	// witness is an entity without work. Once it has moved, its old host has begun all moves.
	witness *subject
	reports chan any
}

// subject is a server, with the steps that work alike for a plain process and an entity.
type subject struct {
	*run
	id string
	// first is its process until the move.
	first gen.Process
}

func newSubject(t *testing.T, m mode, local, other node.Node) *subject {
	r := &run{t: t, mode: m, local: local, other: other, server: new(scriptedServer), reports: make(chan any, jobs)}
	r.kind = entity.Kind{Name: fmt.Sprint("kind", serial.Add(1)), Actor: r.server, Options: processOptions, Shutdown: shutdown}
	if m != plain {
		r.startHost(local)
	}
	if m == cleanStop {
		r.otherHost = r.startHost(other)
		expect.Eventually(t, "both hosts serve", func() bool { return len(r.kind.Hosts(local)) == 2 && len(r.kind.Hosts(other)) == 2 })
	}
	r.witness = r.start(nil)
	return r.start(nil)
}

// check fails the test after an error. A callback may call it, even after its test.
func (r *run) check(err error) {
	if r.t.Context().Err() == nil {
		assert.NoError(r.t, err)
	}
}

// startHost returns the supervisor of a new host.
func (r *run) startHost(n node.Node) gen.Process {
	supervisor, err := n.Spawn("", gen.ProcessOptions{}, apptest.Supervisor(r.kind.Host()))
	r.check(err)
	return supervisor
}

// start starts a further server. init may be nil.
func (r *run) start(init onInit) *subject {
	s, err := r.tryStart(init)
	require.NoError(r.t, err)
	return s
}

func (r *run) tryStart(init onInit) (s *subject, err error) {
	s = &subject{run: r, id: r.newID()}
	if init != nil {
		r.server.values.Store(s.id, init)
	}
	if r.mode == plain {
		s.first, err = r.local.Spawn("", processOptions, r.server, s.id)
		return s, err
	}
	home := r.local
	if r.mode == cleanStop {
		home = r.other
	}
	pid, err := r.kind.Start(r.context(patience), r.local, s.id)
	s.first = home.ProcessByPid(pid)
	return s, err
}

// newID returns an id that belongs on the other node while that has a host.
func (r *run) newID() string {
	for {
		id := fmt.Sprint(serial.Add(1))
		local, other := md5.Sum([]byte(r.local.Name()+"\x00"+id)), md5.Sum([]byte(r.other.Name()+"\x00"+id))
		if bytes.Compare(other[:], local[:]) > 0 {
			return id
		}
	}
}

func (r *run) context(timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(r.t.Context(), timeout)
	context.AfterFunc(ctx, cancel)
	return ctx
}

// midway begins the move or the clean stop, if the mode has one. Each idiom calls it once, from any
// goroutine.
func (r *run) midway() {
	switch r.mode {
	case move:
		r.startHost(r.other)
	case cleanStop:
		r.check(r.otherHost.Exit("shutdown"))
	}
	r.witness.awaitMove()
}

// moved is like midway, but also waits for the end of the move.
func (s *subject) moved() {
	s.midway()
	s.awaitMove()
}

func (s *subject) awaitMove() {
	hasMoved := func() bool {
		if s.first.Context().Err() == nil {
			return false
		}
		pid, err := s.kind.Start(s.context(patience), s.local, s.id)
		return err == nil && pid.Node != s.first.Self().Node
	}
	if s.mode.moves() && !expect.Within(patience, hasMoved) {
		s.check(errors.New("the entity has not moved"))
	}
}

// report passes a value to the idiom, which receives it with reported.
func (r *run) report(v any) { r.reports <- v }

func (r *run) reported() any {
	select {
	case v := <-r.reports:
		return v
	case <-time.After(patience):
		require.FailNow(r.t, "nothing was reported")
		return nil
	}
}

// asClient runs f in a new actor, and returns its result or its error.
func (r *run) asClient(f func(p *gen.ServerProcess) (etf.Term, error)) any {
	results := make(chan any, 1)
	client, err := r.local.Spawn("", gen.ProcessOptions{}, r.server, "client")
	if err != nil {
		return err
	}
	r.check(client.Send(client.Self(), func(p process) gen.ServerStatus {
		results <- resultOf(f(p.ServerProcess))
		return gen.ServerStatusStop
	}))
	return <-results
}

// resultOf returns a value or an error, without the details of an entity's error.
func resultOf(v any, err error) any {
	switch {
	case errors.Is(err, paxoskv.ErrIndeterminate):
		return "ErrIndeterminate"
	case errors.Is(err, entity.ErrStartFailed):
		return "ErrStartFailed"
	case err != nil:
		return err
	}
	return v
}

// call returns the reply or the error.
func (s *subject) call(request any) any { return s.callWithin(patience, request) }

func (s *subject) callWithin(timeout time.Duration, request any) any {
	if s.mode == plain {
		return s.callPid(timeout, request)
	}
	var reply any
	err := s.kind.Call(s.context(timeout), s.local, s.id, s.server.pack(request), &reply)
	return resultOf(reply, err)
}

// callPid calls the first process. ergo has no timeout below a second.
func (s *subject) callPid(timeout time.Duration, request any) any {
	return s.asClient(func(p *gen.ServerProcess) (etf.Term, error) {
		return p.CallWithTimeout(s.first.Self(), s.server.pack(request), max(1, int(timeout.Seconds())))
	})
}

// callAndExit is call for a request that makes the server exit. ergo does not monitor a callee, so
// the call to a plain process has the shortest timeout.
func (s *subject) callAndExit(request onCall) any {
	if s.mode == plain {
		return s.callWithin(time.Second, request)
	}
	return s.call(request)
}

// async runs f in a goroutine, and returns a function that awaits its result.
func async(f func() any) (await func() any) {
	results := make(chan any, 1)
	go func() { results <- f() }()
	return func() any { return <-results }
}

func (s *subject) cast(messages ...any) {
	for _, message := range messages {
		if s.mode == plain {
			s.send(etf.Tuple{etf.Atom("$gen_cast"), message})
		} else {
			s.check(s.kind.Cast(s.context(patience), s.local, s.id, s.server.pack(message)))
		}
	}
}

// send sends a message to the first process, on its own node.
func (s *subject) send(message any) { s.check(s.first.Send(s.first.Self(), message)) }

func (s *subject) direct(request onDirect) any {
	return resultOf(s.first.DirectWithTimeout(request, int(patience.Seconds())))
}

// do runs f in a call.
func (s *subject) do(f func(p process)) {
	require.Equal(s.t, done, s.call(func(p process, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		f(p)
		return done, gen.ServerStatusOK
	}))
}

// queue blocks the server in a cast while f sends requests, and while the move begins.
func (s *subject) queue(f func()) {
	gate := make(chan struct{})
	defer close(gate)
	s.cast(func(process) gen.ServerStatus {
		s.report("blocked")
		<-gate
		return gen.ServerStatusOK
	})
	s.reported()
	f()
	s.midway()
}

// notes returns the notes of the server, after the end of its move.
func (s *subject) notes() any {
	s.awaitMove()
	return s.call(readNotes)
}

func readNotes(p process, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
	return fmt.Sprint(p.notes), gen.ServerStatusOK
}
