package paxoskv

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// This file runs the requests of Servers that consist of several ordinary requests.

// exchange is one run of such a request.
type exchange struct {
	actor gen.Process
	// losses are the notices that Send must deliver after the reply.
	losses []etf.Term
	// intent is nil unless a later request of the actor can withdraw this one.
	intent *intent
}

// inSteps returns a request whose result is that of run.
func inSteps[T any](run func(*exchange) (T, error)) Request[T] {
	return Request[T]{steps: func(x *exchange) func() (T, error) {
		return func() (T, error) { return run(x) }
	}}
}

// sendSteps is Send for a request with steps.
func (r Request[T]) sendSteps(p gen.Process, tag any) {
	x := &exchange{actor: p}
	finish := r.steps(x)
	go func() {
		value, err := finish()
		ergoext.Deliver(p, MessageReply[T]{Tag: tag, Value: value, Err: err})
		for _, loss := range x.losses {
			ergoext.Deliver(p, loss)
		}
	}()
}

// begin starts a step of x, and returns the function that waits for its result.
func (r Request[T]) begin(x *exchange) (finish func() (T, error)) {
	if r.steps != nil {
		return r.steps(x)
	}
	pending, relay, err := x.start(r.call)
	return func() (none T, _ error) {
		if err != nil {
			return none, err
		}
		wait := pending.Await
		if x.intent != nil && !r.form.Changes && !r.subscribes { // the server cancels the others
			wait = x.intent.interrupting(wait)
		}
		value, err := r.result(x.actor, wait)
		relay.begin(err)
		x.losses = append(x.losses, pending.Finish()...)
		if x.intent != nil && errors.Is(err, errWithdrawn) {
			err = errWithdrawn
		}
		return value, err
	}
}

// start sends a step, unless the request has been withdrawn.
func (x *exchange) start(c call) (*ergoext.Monitored, *lossRelay, error) {
	if x.intent != nil {
		x.intent.mu.Lock()
		defer x.intent.mu.Unlock()
		if errors.Is(context.Cause(x.intent.ctx), errWithdrawn) {
			return nil, nil, errWithdrawn
		}
	}
	return c.start(x.actor)
}

// within is Call for a step of x.
func (r Request[T]) within(x *exchange) (T, error) { return r.begin(x)() }

// errorWithin is within for a step whose result is not needed.
func (r Request[T]) errorWithin(x *exchange) error {
	_, err := r.within(x)
	return err
}

// both returns a request that sends two requests at once, so that they precede the actor's next.
func both(first, second Request[struct{}]) Request[struct{}] {
	return Request[struct{}]{steps: func(x *exchange) func() (struct{}, error) {
		finishFirst, finishSecond := first.begin(x), second.begin(x)
		return func() (struct{}, error) {
			_, firstErr := finishFirst()
			_, secondErr := finishSecond()
			return struct{}{}, errors.Join(firstErr, secondErr)
		}
	}}
}

// errWithdrawn is the error of a withdrawn request. A server that cancels one returns the same.
var errWithdrawn = status.ErrCanceled

// An intent is a lock or a subscription that the server does not know yet, because reads precede
// it. So the server cannot cancel it, and the actor's Unlock or Unwatch withdraws it here.
type intent struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	// mu orders the withdrawal against the start of a step. The request that withdraws therefore
	// follows each step that was sent.
	mu sync.Mutex
}

// A topic is what an Unlock, Unwatch, UnwatchPrefix or UnwatchPresence names.
type topic struct {
	kind topicKind
	key  string
}

type topicKind uint8

const (
	lockTopic topicKind = iota
	keyTopic
	prefixTopic
	presenceTopic
	// These are the checks of the list form that a watch postpones until there is a quorum.
	keyCheckTopic
	prefixCheckTopic
)

// actorTopic is a topic of an actor, which is identified by its context, at one bucket and node.
type actorTopic struct {
	topic
	actor        context.Context
	node, bucket string
}

func (s Servers) topicOf(p gen.Process, about topic) actorTopic {
	return actorTopic{about, p.Context(), cmp.Or(s.Node, p.NodeName()), s.bucket()}
}

// intents has the intents that have not ended.
var intents = struct {
	sync.Mutex
	of map[actorTopic]map[*intent]bool
}{of: make(map[actorTopic]map[*intent]bool)}

// intend records an intent of the actor p, until its cancel is called or p exits.
func (s Servers) intend(p gen.Process, about topic) *intent {
	i, at := new(intent), s.topicOf(p, about)
	i.ctx, i.cancel = context.WithCancelCause(p.Context())
	intents.Lock()
	defer intents.Unlock()
	if intents.of[at] == nil {
		intents.of[at] = make(map[*intent]bool)
	}
	intents.of[at][i] = true
	context.AfterFunc(i.ctx, func() {
		intents.Lock()
		defer intents.Unlock()
		delete(intents.of[at], i)
		if len(intents.of[at]) == 0 {
			delete(intents.of, at)
		}
	})
	return i
}

// intentsOf returns the intents of the actor p for a topic.
func (s Servers) intentsOf(p gen.Process, about topic) []*intent {
	at := s.topicOf(p, about)
	intents.Lock()
	defer intents.Unlock()
	return slices.Collect(maps.Keys(intents.of[at]))
}

// withdraw ends the intents of the actor p for a topic.
func (s Servers) withdraw(p gen.Process, about topic) {
	at := s.topicOf(p, about)
	intents.Lock()
	all := intents.of[at]
	delete(intents.of, at)
	intents.Unlock()
	for i := range all {
		i.mu.Lock()
		i.cancel(errWithdrawn)
		i.mu.Unlock()
	}
}

// interrupting returns a variant of wait that also ends with the intent.
func (i *intent) interrupting(wait func(context.Context) (etf.Term, error)) func(context.Context) (etf.Term, error) {
	return func(ctx context.Context) (etf.Term, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		defer context.AfterFunc(i.ctx, func() { cancel(context.Cause(i.ctx)) })()
		return wait(ctx)
	}
}

// withdrawable is inSteps for a request that the result of withdrawing can end.
func withdrawable[T any](s Servers, about topic, run func(*exchange) (T, error)) Request[T] {
	return Request[T]{steps: func(x *exchange) func() (T, error) {
		x.intent = s.intend(x.actor, about)
		return func() (T, error) {
			defer x.intent.cancel(nil)
			return run(x)
		}
	}}
}

// withdrawing returns a request that withdraws the actor's intents for a topic, and then sends r.
func (s Servers) withdrawing(about topic, r Request[struct{}]) Request[struct{}] {
	return Request[struct{}]{steps: func(x *exchange) func() (struct{}, error) {
		s.withdraw(x.actor, about)
		return r.begin(x)
	}}
}
