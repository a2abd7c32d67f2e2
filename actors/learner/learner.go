// Package learner implements the gen_server BUCKET.Learner, the entry point for reads, watches and
// loss notifications. It is not the Paxos learner: chosen entries are kept in the node's store, and
// a read from Go passes through no mailbox.
//
// docs/reference/requests.md describes its requests and events.
package learner

import (
	"errors"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// WatchMost is the number of events that are queued for a watch before they are dropped.
const WatchMost = bucket.MaxQueuedEvents

// Learner is the gen_server behaviour. Its only argument is the bucket's name.
type Learner struct{ ergoext.Server }

// state is the state of the actor. Only its callbacks access it.
type state struct {
	process *gen.ServerProcess
	bucket  *bucket.Bucket
	// inbox receives a message from each subscription's goroutine when it returns.
	inbox    *ergoext.Inbox[*subscription]
	watchers map[etf.Pid]*watcher
	budget   *budget
}

// New returns the behaviour of the actor, which is started with the bucket's name. A restart
// cancels the subscriptions, and each subscriber is notified. Nothing else is lost: the cached
// entries are in the store.
func New() gen.ServerBehavior { return &Learner{} }

// Init opens the bucket's learner role.
func (*Learner) Init(p *gen.ServerProcess, args ...etf.Term) error {
	b, err := bucket.OpenRole(p, bucket.Learner, args)
	if err != nil {
		return err
	}
	p.State = &state{process: p, bucket: b, inbox: ergoext.NewInbox[*subscription](p), watchers: make(map[etf.Pid]*watcher),
		budget: bucket.Shared[budget](b.Store())}
	return nil
}

// Terminate closes the role. The subscriptions stop with the context of the process.
func (*Learner) Terminate(p *gen.ServerProcess, _ string) {
	if st, ok := p.State.(*state); ok {
		st.inbox.Close()
		st.bucket.Close(bucket.Learner)
	}
}

// SystemState implements ergoext.Inspectable.
func (st *state) SystemState() etf.Map {
	return etf.Map{etf.Atom("bucket"): etf.Atom(st.bucket.Name()), etf.Atom("watchers"): len(st.watchers)}
}

// HandleCall serves reads and subscription requests.
func (*Learner) HandleCall(p *gen.ServerProcess, from gen.ServerFrom, message etf.Term) (etf.Term, gen.ServerStatus) {
	st := p.State.(*state)
	return request.ServeAdmitted(st.bucket.Store(), p, from, message, st.serve)
}

// HandleCast serves subscription requests, for a process that cannot wait for a reply. It ignores
// other messages.
func (*Learner) HandleCast(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	st := p.State.(*state)
	st.removeFinished()
	message, _ = request.Opened(message)
	var err error
	switch r, _ := request.ParseSubscription(message); r := r.(type) {
	case request.Watch:
		err = st.watch(r, st.plainEncoding(r.PID))
		st.reportOverload(err, r.PID, request.ClosedMessage(st.bucket.Name()))
	case request.WatchAbsence:
		err = st.watchAbsence(r, st.plainEncoding(r.PID))
		st.reportOverload(err, r.PID, request.ClosedMessage(st.bucket.Name()))
	case request.Unwatch:
		err = st.unwatch(r)
	case request.Lost:
		err = st.notifyOfLoss(r, st.plainEncoding(r.PID), func() {})
		st.reportOverload(err, r.PID, r.Message(st.bucket.Name(), status.ErrClosed))
	}
	if err != nil {
		st.bucket.Store().Driver.Logger().Warn("cannot serve a cast to a learner", "bucket", st.bucket.Name(), "err", err)
	}
	return gen.ServerStatusOK
}

// reportOverload sends the last message of a subscription if err has rejected its cast, because the
// process would otherwise rely on it. It makes one attempt, since retries would need the memory
// that is lacking.
func (st *state) reportOverload(err error, pid etf.Pid, last etf.Term) {
	if errors.Is(err, status.ErrBusy) {
		st.bucket.Store().Driver.Deliver(pid, last, 0)
	}
}

// plainEncoding returns the encoding for a process that is subscribed by a cast. The cast may
// precede the node-up event.
func (st *state) plainEncoding(pid etf.Pid) request.Encoding {
	st.bucket.Store().Driver.OnPeerMessage(string(pid.Node))
	return request.Encoding{Raw: st.bucket.Store().Driver.TakesEncoded(string(pid.Node))}
}

func (st *state) serve(caller request.Caller, message etf.Term) (etf.Term, gen.ServerStatus) {
	st.removeFinished()
	if opened, err := request.Opened(message); err == nil {
		message = opened // otherwise request.Accept returns the error
	}
	r, err := request.ParseSubscription(message)
	var b *bucket.Bucket
	if r == nil && err == nil {
		r, b, err = request.Accept[request.ToLearner](caller, st.bucket, message)
	}
	if err != nil {
		return request.Error(err), gen.ServerStatusOK
	}
	switch r := r.(type) {
	case request.Get:
		get(caller, b, r)
		return nil, gen.ServerStatusIgnore
	case request.TimeLeft:
		timeLeft(caller, b, r)
		return nil, gen.ServerStatusIgnore
	case request.Watch:
		err = st.watch(r, caller.EncodingFor(r.PID))
	case request.WatchAbsence:
		err = st.watchAbsence(r, caller.EncodingFor(r.PID))
	case request.Unwatch:
		err = st.unwatch(r)
	case request.Lost:
		if encoding := caller.EncodingFor(r.PID); string(r.PID.Node) == st.bucket.Store().Name() {
			err = st.notifyOfLoss(r, encoding, func() {})
		} else if err = st.notifyOfLoss(r, encoding, func() { caller.Reply(etf.Atom("ok")) }); err == nil {
			// A remote holder relies on its entry from the reply on, so the reply waits for the
			// members' confirmation.
			return nil, gen.ServerStatusIgnore
		}
	}
	return request.Result(err), gen.ServerStatusOK
}

// HandleInfo removes finished subscriptions, and those of a process that has exited.
func (*Learner) HandleInfo(p *gen.ServerProcess, message etf.Term) gen.ServerStatus {
	st := p.State.(*state)
	st.removeFinished()
	if down, ok := message.(gen.MessageDown); ok {
		st.removeWatcher(down.Pid)
	}
	return gen.ServerStatusOK
}

// get admits a read before it starts a goroutine, so that the limit on requests in flight also
// bounds the goroutines.
func get(caller request.Caller, b *bucket.Bucket, r request.Get) {
	ctx, cancel := r.Context(b.ProposerContext())
	read := bucket.BeginRead(ctx, b, r.Query)
	finish := func() {
		a, err := read.Wait(ctx)
		cancel()
		caller.ReplyWith(len(a.Value), func() etf.Term { return r.Reply(a, err) })
	}
	if read.Done() {
		finish()
	} else {
		go finish()
	}
}

// timeLeft admits a request before it starts a goroutine, like get.
func timeLeft(caller request.Caller, b *bucket.Bucket, r request.TimeLeft) {
	ctx, reservation, err := b.Reserve(b.ProposerContext(), r.Query.Key, 0)
	if err != nil {
		caller.Reply(request.Error(err))
		return
	}
	ctx, cancel := r.Context(ctx)
	go func() {
		reply := r.Reply(bucket.TimeLeft(ctx, b, r.Query, r.Rev))
		cancel()
		reservation.End()
		caller.Reply(reply)
	}()
}
