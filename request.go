package paxoskv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Request is a gen_server request whose result has type T. The methods of [Servers] build one, and
// it can be sent any number of times, by any actor.
//
// The server is monitored during a request. If it is not running the error is ErrUnknownBucket, or
// ErrClosed for the cluster service. If it exits or its node is disconnected, the error is
// ErrClosed, and after the timeout it is context.DeadlineExceeded. If the server may have received
// a change by then, the error is also ErrIndeterminate. A reply to a change that this version does
// not know is [ErrIndeterminate] too.
type Request[T any] struct {
	call
	// read converts the reply to the result.
	read func(request.Reply, error) (T, error)
	// steps, if set, replaces the other fields. It starts the request, and returns the function
	// that completes it: see serversteps.go.
	steps func(*exchange) func() (T, error)
}

// Call sends the request for the actor p, and waits for the result. p handles no messages
// meanwhile. Unlike ergo's Call it also works in Init.
func (r Request[T]) Call(p gen.Process) (none T, _ error) {
	if r.steps != nil {
		return r.within(&exchange{actor: p})
	}
	pending, relay, err := r.start(p)
	if err != nil {
		return none, err
	}
	value, err := r.result(p, pending.Wait)
	relay.begin(err)
	return value, err
}

// Send sends the request for the actor p, and waits only if its node has to connect first. Unless p
// exits, its HandleInfo later receives exactly one [MessageReply] of type T with the given tag,
// which may be any value. Requests that are in flight at the same time may take effect in any
// order.
func (r Request[T]) Send(p gen.Process, tag any) {
	if r.steps != nil {
		r.sendSteps(p, tag)
		return
	}
	pending, relay, err := r.start(p)
	if err != nil {
		go ergoext.Deliver(p, MessageReply[T]{Tag: tag, Err: err})
		return
	}
	go func() {
		value, err := r.result(p, pending.Await)
		relay.begin(err)
		ergoext.Deliver(p, MessageReply[T]{Tag: tag, Value: value, Err: err})
		for _, loss := range pending.Finish() { // the server's own notice may have overtaken the reply
			ergoext.Deliver(p, loss)
		}
	}()
}

// result awaits the reply to the request of the actor p, and decodes it.
func (r Request[T]) result(p gen.Process, wait func(context.Context) (etf.Term, error)) (none T, _ error) {
	reply, err := r.await(p, wait)
	if err != nil {
		return none, err
	}
	content, sealed := request.Unseal(reply)
	if !sealed {
		return none, r.unsealedError(reply)
	}
	value, err := r.read(r.form.Read(r.server, content))
	err = storeError(err)
	if r.form.Changes && errors.Is(err, request.ErrUnexpectedReply) {
		err = status.Indeterminate(err)
	}
	if errors.Is(err, request.ErrBadRequest) {
		err = cmp.Or(r.checkCapability(p), err)
	}
	return value, err
}

// checkCapability returns errors.ErrUnsupported if the servers' node reports that it lacks the
// capability of the request.
func (c call) checkCapability(p gen.Process) error {
	needed := c.form.Capability()
	if needed == "" {
		return nil
	}
	ask := Request[[]etf.Atom]{call: c.to.fixed(request.CapabilitiesCall()), read: request.ValueOf[[]etf.Atom]}
	names, err := ask.Call(p)
	if err != nil || slices.Contains(names, etf.Atom(needed)) {
		return nil
	}
	return fmt.Errorf("%w: the version of %s lacks the capability %s; upgrade that node", errors.ErrUnsupported, c.address(p).Node, needed)
}

// unsealedError returns the error for a reply without an envelope. Only a known rejection, such as
// that of releases 0.1 and 0.2, shows that a change had no effect.
func (c call) unsealedError(reply etf.Term) error {
	err := fmt.Errorf("%w: %s on %s runs a version without typed requests; upgrade that node", errors.ErrUnsupported, c.server, c.to.Node)
	_, rejection := c.form.Read(c.server, reply)
	if c.form.Changes && (rejection == nil || errors.Is(storeError(rejection), request.ErrUnexpectedReply)) {
		return status.Indeterminate(err)
	}
	return err
}

// storeError converts an error reply to the error of the API, and returns any other unchanged.
func storeError(err error) error {
	if failure, ok := errors.AsType[*request.Failure](err); ok {
		return failure.StoreError()
	}
	return err
}

// call is the part of a Request that does not depend on the type of its result.
type call struct {
	to Servers
	// server is the registered name of the server.
	server string
	// build returns the request of an actor. form is that of no actor, which has the same kind of
	// reply.
	build func(actor etf.Pid) request.Call
	form  request.Call
	// subscribes reports that the request starts a subscription.
	subscribes bool
	// unlimited reports that the request has no timeout.
	unlimited bool
	// expiring is the entry of a WatchLoss if it has a deadline, and unwatches is the subject of an
	// Unwatch: see lossRelay.
	expiring  *Entry
	unwatches *lossSubject
	// err is why the request cannot be sent.
	err error
}

// replyAllowance is how much longer than the server's timeout a caller waits, so that it gets the
// server's more precise error.
const replyAllowance = 500 * time.Millisecond

// address returns the server of an actor's request.
func (c call) address(p gen.Process) gen.ProcessID {
	return gen.ProcessID{Name: c.server, Node: cmp.Or(c.to.Node, p.NodeName())}
}

// await waits for the reply to a request that has been sent.
func (c call) await(p gen.Process, wait func(context.Context) (etf.Term, error)) (etf.Term, error) {
	ctx := p.Context()
	if !c.unlimited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.to.timeout()+replyAllowance)
		defer cancel()
	}
	reply, err := wait(ctx)
	if err != nil {
		if err = unanswered(c.address(p), err); c.form.Changes {
			err = status.Indeterminate(err)
		}
	}
	return reply, err
}

// start sends the request of an actor. relay is nil unless the request needs one; the caller must
// call its begin.
func (c call) start(p gen.Process) (pending *ergoext.Monitored, relay *lossRelay, err error) {
	subscriber := p.Self()
	switch {
	case c.unwatches != nil:
		stopLossRelays(subscribedNode{p.Context(), c.to.Node}, c.unwatches)
	case c.expiring != nil && c.address(p).Node != p.NodeName():
		relay, err = startLossRelay(p, c)
		if err != nil {
			return nil, nil, err
		}
		subscriber = relay.process.Self()
	}
	pending, err = c.send(p, subscriber)
	if err != nil {
		relay.stop()
	}
	return pending, relay, err
}

func (c call) send(p gen.Process, subscriber etf.Pid) (*ergoext.Monitored, error) {
	server := c.address(p)
	if c.err != nil {
		return nil, c.err
	}
	if c.build == nil {
		return nil, errors.New("the request is empty; build it with a method of Servers")
	}
	timeout := request.OptTimeout((c.to.timeout() + time.Millisecond - 1).Milliseconds())
	if c.unlimited {
		timeout = request.OptNoTimeout
	}
	envelope, err := request.Seal(c.build(subscriber).Term(timeout))
	if err != nil {
		return nil, err
	}
	if n, ok := p.Env(node.EnvKeyNode).(node.Node); ok && server.Node != p.NodeName() {
		if err := n.Connect(server.Node); err != nil {
			return nil, fmt.Errorf("%w: cannot connect to %s: %w", ErrClosed, server.Node, err)
		}
	}
	pending, err := ergoext.Monitor(p, server, envelope)
	if err != nil {
		return nil, c.withNextStep(p, unanswered(server, err))
	}
	if c.subscribes && server.Node != p.NodeName() {
		reportDisconnection(p, server.Node)
	}
	return pending, nil
}

// withNextStep adds the remedy to the error for a bucket that is missing on the actor's node.
func (c call) withNextStep(p gen.Process, err error) error {
	n, _ := p.Env(node.EnvKeyNode).(node.Node)
	if n == nil || !errors.Is(err, ErrUnknownBucket) || c.address(p).Node != p.NodeName() {
		return err
	}
	if on := bucket.OfNode(n); on != nil {
		return on.ErrUnknownBucket(c.to.bucket())
	}
	return fmt.Errorf("%w; this node runs no store, so set Servers.Node, or add app.New or sup.Cluster and the bucket", err)
}

// unanswered converts the reason why a server sent no reply to an error of the store.
func unanswered(server gen.ProcessID, reason error) error {
	kind := ErrClosed
	switch missing := errors.Is(reason, lib.ErrProcessUnknown) || reason == error(ergoext.Down{Reason: "noproc"}); {
	case errors.Is(reason, context.DeadlineExceeded):
		return fmt.Errorf("no reply from %s on %s: %w", server.Name, server.Node, reason)
	case missing && server.Name != driver.ClusterName:
		kind = ErrUnknownBucket
	case errors.Is(reason, lib.ErrProcessMailboxFull):
		kind = ErrBusy
	}
	return fmt.Errorf("%w: no reply from %s on %s: %w", kind, server.Name, server.Node, reason)
}

// subscribedNodes has a subscribedNode for each call of reportDisconnection that is in effect.
var subscribedNodes sync.Map

// subscribedNode is a remote node at which an actor has subscribed. The actor is identified by its
// context.
type subscribedNode struct {
	actor context.Context
	node  string
}

// reportDisconnection sends p one MessageDisconnected when the connection to a node closes, because
// the servers there then drop p's subscriptions and cannot notify it. It monitors net_kernel, which
// every node has: ergo's MonitorNode can crash the program.
func reportDisconnection(p gen.Process, name string) {
	key := subscribedNode{p.Context(), name}
	if _, known := subscribedNodes.LoadOrStore(key, nil); known {
		return
	}
	kernel, err := ergoext.Monitor(p, gen.ProcessID{Name: "net_kernel", Node: name}, nil)
	go func() {
		if err == nil {
			_, _ = kernel.Wait(p.Context()) // without a request it returns only an error
		}
		subscribedNodes.Delete(key)
		stopLossRelays(key, nil)
		ergoext.Deliver(p, MessageDisconnected{Node: name})
	}()
}
