// Package learner has the reads of a bucket, its watches, and the notices of loss for the
// owners of keys. Callers in Go and gen_server requests both arrive here.
//
// The package also has the gen_server for them, under the name BUCKET.Learner:
//
//	{get, Key, Opts}  -> {ok, Value} | {error, Reason}
//	{pid, Key, Opts}  -> {ok, Pid} | {error, Reason}
//	{node, Key, Opts} -> {ok, Node} | {error, Reason}
//
// It also sends processes messages about changes of keys (package request describes
// them):
//
//	{watch, Pid, Key}     -> ok | {error, Reason}    the key's value, then each change
//	{watch, Pid}          -> ok | {error, Reason}    the same for all keys of the bucket
//	{lost, Pid, Key, Rev} -> ok | {error, Reason}    once, when ownership of Rev is uncertain
//	{unwatch, Pid, Key}   -> ok                      ends both for a key
//	{unwatch, Pid}        -> ok
//
// For a Pid on another node, the reply ok to lost is sent when the members have confirmed that
// node, or else after the message that reports the loss.
//
// See package request for Opts and Reason.
package learner

import (
	"context"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/server"
	"github.com/paxoskv/paxoskv/internal/store"
)

// Learner is the behaviour of the actor.
type Learner struct{ server.Actor }

// New returns the behaviour of the actor, which is started with the bucket's name. A
// restart loses the watches, and the watching processes get a message about that. Nothing
// else is lost: what was learned is in the store.
func New() gen.ServerBehavior {
	return &Learner{server.Actor{Role: store.Learner, Names: []string{"get", "pid", "node"}, Serve: serve}}
}

// Init opens the role.
func (l *Learner) Init(p *gen.ServerProcess, args ...etf.Term) error {
	if err := l.Actor.Init(p, args...); err != nil {
		return err
	}
	s := p.State.(*server.State)
	s.Own = newWatchers(p.Context(), s)
	return nil
}

// HandleCall handles the requests for watches, and the others as every Actor does.
func (l *Learner) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	if opened, err := request.Opened(message); err == nil {
		message = opened // if this failed, Actor.HandleCall returns the error
	}
	w, ours, err := request.ParseWatching(message)
	switch {
	case !ours:
		return l.Actor.HandleCall(p, from, message)
	case err != nil:
		return request.Error(err), gen.ServerStatusOK
	}
	s := p.State.(*server.State)
	s.Store.Heard(string(from.Pid.Node))
	w.Encoded = s.Store.TakesEncoded(string(w.PID.Node))
	// A client on another node relies on its entry from the reply on, so that waits for the members' confirmation.
	deferred, confirmed := w.Name == "lost" && string(w.PID.Node) != s.Store.Name(), func() {}
	if deferred {
		confirmed = func() { server.Reply(s.Store, p, from, etf.Atom("ok"), 0) }
	}
	if err := s.Own.(*watchers).serve(p, w, confirmed); err != nil {
		return request.Error(err), gen.ServerStatusOK
	}
	if deferred {
		return nil, gen.ServerStatusIgnore
	}
	return etf.Atom("ok"), gen.ServerStatusOK
}

// HandleInfo handles the ends of watching processes.
func (l *Learner) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	if down, ok := message.(gen.MessageDown); ok {
		p.State.(*server.State).Own.(*watchers).forget(down.Pid)
	}
	return gen.ServerStatusOK
}

func serve(ctx context.Context, b *store.Bucket, r request.Request, _ etf.Pid, end func(store.Answer, error)) {
	if read := bucket.BeginRead(ctx, b, r.Query); read.Done() {
		end(read.Wait(ctx))
	} else {
		go func() { end(read.Wait(ctx)) }()
	}
}

// WatchMost is how many events are queued for a watch before they are dropped.
const WatchMost = bucket.MaxQueuedEvents
