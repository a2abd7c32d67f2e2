package hosting

import (
	"fmt"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
)

// failedCallLogInterval is the minimum time between two log lines for failed calls of one method.
const failedCallLogInterval = 10 * time.Second

// typedInstance passes the requests of an Instance to the handlers of an entity.Type. It is their
// handlerenv.Host. worker.go decides which goroutine runs them.
type typedInstance struct {
	*Instance
	handlers handlerenv.Instance
	server   *typedServer
	groupCommit
	// holders has the attempt that holds each keyed call and message. The host's mutex protects it.
	holders map[requestKey]*attempt
	// uncommitted is the keyed call or message of the running handler, until its commit or its
	// failure. Only the goroutine of the handler uses it.
	uncommitted *attempt
}

func newTypedInstance(in *Instance) *typedInstance {
	in.loaded.codec.Mode = statemerge.Elixir
	t := &typedInstance{Instance: in}
	t.server = newTypedServer(t)
	return t
}

// init loads the state, which may call decoders of the user.
func (t *typedInstance) init() (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = t.logPanic(startFailedMessage, r)
		}
	}()
	if t.host.code.Repeatable {
		if err := t.record.DropVoidTimers(); err != nil {
			return err
		}
	}
	state, _ := t.record.Load() // Start gets the same error
	t.stateBytes = len(state)
	t.handlers, err = t.host.code.Start(handlerenv.Env{Host: t, ID: t.entity.id})
	return err
}

// handle runs the handler for an attempt that next has returned.
func (t *typedInstance) handle(a *attempt) gen.ServerStatus {
	if a.Op.isAlarm() {
		return t.handleAlarm(a, t.callAlarm)
	}
	if err := t.host.checkPayload(a); err != nil {
		t.reject(a, err)
		return gen.ServerStatusOK
	}
	span := t.startSpan(a)
	var r handlerenv.Result
	if a.Op == Cast {
		t.withDeadline(func() { r = t.handlers.HandleCast(t.scopeUntil(time.Time{}), a.Payload) })
		t.observe(a, resultOfReply(r.Reply))
	} else {
		t.mayShare = t.host.code.Batch
		r = t.call(a)
		t.span.Store(nil)
		t.finishCall(heldReply{call: a, reply: r.Reply, isRefusal: a.isRefusedBy(r), span: span})
	}
	return statusOf(r)
}

// call runs the handler of a call, a keyed call or a message.
func (t *typedInstance) call(a *attempt) (r handlerenv.Result) {
	if a.Op.isRepeatable() {
		t.uncommitted = a
	}
	if a.Op == dueMessage { // the feeder logs its failure
		t.withDeadline(func() { r = t.handlers.HandleMessage(t.scopeUntil(time.Time{}), a.Payload) })
	} else {
		r = t.handlers.HandleCall(t.scopeUntil(a.deadline), a.Payload)
		if r.Err != nil && IsFailure(r.Reply) {
			t.logFailedCall(a, r.Err)
		}
	}
	return t.conclude(r)
}

// scopeUntil returns the scope of the running request.
func (t *typedInstance) scopeUntil(deadline time.Time) handlerenv.Scope {
	return handlerenv.Scope{Context: t.span.Load().Context(t.ctx), Local: t.server.self, Deadline: deadline}
}

func statusOf(r handlerenv.Result) gen.ServerStatus {
	if r.Stops {
		return gen.ServerStatusStop
	}
	return gen.ServerStatusOK
}

func (t *typedInstance) callAlarm() error {
	r := t.handlers.HandleAlarm(t.scopeUntil(time.Time{}))
	if r.Err != nil {
		return fmt.Errorf("%w", r.Err) // unwrapped, a gen.ServerStatus would count as a success
	}
	return statusOf(r)
}

func (t *typedInstance) logFailedCall(a *attempt, err error) {
	const message = "handler failed, and its changes are undone"
	if !t.isFenced() && t.host.mayLog(message+a.method, failedCallLogInterval) {
		t.Logger().Warn(message, "request", a.method, "err", err)
	}
}

// QuorumTime is the time of the messages that a handler posts. Polls would not find one that the
// local clock has dated too late, so it first waits for the clocks of a quorum to be read.
func (t *typedInstance) QuorumTime() time.Time {
	if clocks := t.host.store.Driver.Clocks; !clocks.KnowsQuorum() {
		_, _ = clocks.Now(t.ctx) // it fails only if the instance is killed
	}
	return t.host.now()
}

// Load decodes the state that the last successful handler has left.
func (t *typedInstance) Load(v any) error {
	if unsaved := t.unsavedState(); unsaved != nil {
		return t.loaded.codec.Load(unsaved, v)
	}
	return t.Instance.Load(v)
}
