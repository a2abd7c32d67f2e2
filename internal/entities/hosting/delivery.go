package hosting

import (
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/term"
)

// Requests do not wait in the mailbox of an instance, because ergo drops what does not fit. They
// wait in its inbox, and the mailbox has one wakeup, for which the process takes one request. So
// the host knows which calls an instance has never begun, and passes them to its successor.

// delivery is the part of an Instance that holds its requests.
type delivery struct {
	// inbox has the calls that the process has not begun, and the casts that have been
	// acknowledged.
	inbox queue
	// queuedCasts is the number of casts in inbox.
	queuedCasts int
	// calls are those that it has begun, and not answered.
	calls map[*attempt]struct{}
	// skipped has the calls that a drain leaves to the successor.
	skipped queue
	// roomTimer ends the wait of a cast for room in the inbox.
	roomTimer *time.Timer
	// handling is the request of the running callback, or nil. sharesSave is set if its reply is
	// left to a group commit.
	handling   *attempt
	sharesSave bool
	// begunAt is when that callback has begun. Before the first callback of a backlog, it is when
	// the process could have begun one, so that neither its start nor idle time counts as a stall.
	begunAt time.Time
	lastUse time.Time
	// messageTime is how long messages have run since they last yielded to the other requests.
	messageTime time.Duration
}

// take accepts waiting attempts. Like the following methods, it is called with the host's mutex
// held.
func (in *Instance) take(waiting *queue) {
	h := in.host
	if in.over || in.record.Failure() != nil {
		return // they wait for the next instance
	}
	defer in.wake()
	for waiting.len() > 0 {
		a := waiting.first()
		isCast := a.Op == Cast || a.Op == castBatch
		if delay := in.castDelay(); isCast && delay > 0 {
			in.resetTimer(&in.roomTimer, delay, func(in *Instance) { in.entity.dispatch() })
			return
		}
		waiting.remove(a)
		in.lastUse = time.Now()
		if in.handling == nil && in.inbox.len() == 0 {
			in.begunAt = in.lastUse
		}
		switch {
		case a.Op == Start && a.ignoresPid:
			h.answer(a, acknowledged)
		case a.Op == Start: // the caller may call the pid next
			in.reply(a, in.startOutcome())
		case a.Op == Mail:
			in.entity.mandate.onNotified(&a.Request)
			h.answer(a, acknowledged)
		case a.fault != nil:
			h.answer(a, *a.fault)
		case isCast:
			h.answer(a, in.acknowledgement())
			a.eachCast(in.queueCast)
		default:
			in.inbox.push(a)
		}
	}
}

var acknowledged = success(etf.Atom(succeeded))

func (in *Instance) startOutcome() outcome {
	if err := in.needProcess(); err != nil {
		return outcome{verdict: startFailed, text: err.Error()}
	}
	return success(in.pid)
}

func (in *Instance) queueCast(a *attempt) {
	in.inbox.push(a)
	in.queuedCasts++
}

// canMove reports whether a requested move has nothing left to wait for, except for a running
// callback. The calls that the instance has not begun go to its successor.
func (in *Instance) canMove() bool {
	e := in.entity
	return e.machine.AwaitsQuiet() &&
		(len(in.calls) == 0 || e.mandate.phase == hurrying) &&
		(in.queuedCasts == 0 || e.handsOverCasts())
}

// isBusy reports whether the instance has a request that it has not finished.
func (d *delivery) isBusy() bool { return d.handling != nil || d.inbox.len() > 0 || len(d.calls) > 0 }

// mustExit reports whether a stopping instance has nothing left to wait for.
func (in *Instance) mustExit() bool { return in.stopping && (in.hurried || !in.isBusy()) }

// onAnswered removes a call that the process has begun.
func (in *Instance) onAnswered(a *attempt) {
	delete(in.calls, a)
	now := time.Now()
	in.entity.overload.onEnded(a, now)
	if a.Op.isCall() {
		in.host.count(a, a.outcome.result(), now)
	}
	in.wake()
}

// hasNextRequest reports whether the first request of the inbox may have its turn.
func (in *Instance) hasNextRequest() bool {
	return in.inbox.len() > 0 && in.inbox.first().mayBegin() && !in.typed.awaitsGroup()
}

// popNext removes and returns the first request of the inbox that may begin, or nil.
func (in *Instance) popNext(now time.Time) *attempt {
	e := in.entity
	beginsCalls := e.mandate.phase == serving || !e.machine.IsLeaving()
	for in.hasNextRequest() {
		a := in.inbox.pop()
		switch v := e.refusal(a, now); {
		case v != "":
			in.host.answer(a, outcome{verdict: v})
		case a.Op.isCall() && !beginsCalls:
			a.release()
			in.skipped.push(a)
		default:
			return a
		}
	}
	return nil
}

// begin records that the callback of a request runs next.
func (in *Instance) begin(a *attempt) {
	in.handling, in.entity.progressed = a, true
	if a.hold != nil {
		a.beginHeld()
	}
	a.method, a.begunAt = in.host.handledMethodOf(&a.Request), in.begunAt
	in.beginCallback(a.method, a.begunAt)
	if a.Op == Cast {
		in.queuedCasts--
		in.callback.isCast = true
	}
	if !a.answered {
		if in.calls == nil {
			in.calls = make(map[*attempt]struct{})
		}
		in.calls[a], a.instance, a.earlierSaves = struct{}{}, in, in.saves.Load()
	}
}

// endRequest follows that callback, or a turn without a request.
func (in *Instance) endRequest() {
	if in.handling != nil && !in.sharesSave { // the estimate is for casts, which wait for their saves
		in.entity.times.add(time.Since(in.begunAt))
	}
	if in.handling != nil && in.handling.Op == dueMessage {
		in.chargeMessage(time.Since(in.begunAt))
	}
	in.handling, in.sharesSave = nil, false
	in.endCallback()
	if in.inbox.len() == 0 {
		in.entity.overload = overload{}
	}
	in.entity.dispatch() // a cast may wait for room
}

// returnCalls moves the calls that the process has not begun back to the hosted entity. It drops a
// queued alarm, which the successor finds in the record.
func (in *Instance) returnCalls() {
	for in.skipped.len() > 0 {
		in.entity.waiting.push(in.skipped.pop())
	}
	for range in.inbox.len() {
		switch a := in.inbox.pop(); a.Op {
		case Call, Once, dueMessage, Fire, Retry:
			a.release()
			in.entity.waiting.push(a)
		case Cast:
			in.inbox.push(a)
		}
	}
}

// settle ends the requests of an instance that is gone. Its casts wait for its successor.
func (in *Instance) settle() {
	in.returnCalls()
	for in.inbox.len() > 0 {
		in.entity.casts.push(in.inbox.pop())
	}
	for a := range in.calls {
		in.host.answer(a, outcome{verdict: indeterminate})
	}
	in.dropUnconfirmed()
	if in.handling != nil {
		in.host.count(in.handling, status.ResultFailed, time.Now())
	}
}

// The process or the worker of the instance calls the following methods, without the mutex.

// next begins the next request, and returns it with the caller for its reply. Without a request it
// reports whether the process must exit.
func (in *Instance) next() (a *attempt, from gen.ServerFrom, exit bool) {
	h := in.host
	h.mu.Lock()
	defer h.unlock()
	if in.awaitsIdleCheck && !in.hasNextStep() {
		in.awaitsIdleCheck = false
		in.entity.stopIfIdle(in)
	}
	if in.mustExit() || in.isFenced() {
		return nil, from, true
	}
	// A move begins only here, because no callback may run while the entity refuses casts. A
	// message of the process to itself may be the next step of a job, and cannot be handed over.
	continuesJob := in.hasNextStep() && in.entity.mandate.phase != hurrying
	if in.canMove() && !continuesJob {
		in.entity.step(lifecycle.Quiet)
		return nil, from, true
	}
	in.begunAt = time.Now()
	a = in.popNext(in.begunAt)
	if a == nil {
		return nil, from, false
	}
	in.begin(a)
	if !a.answered && in.typed == nil {
		from = gen.ServerFrom{Pid: h.self, Ref: h.expectReply(a)}
	}
	return a, from, false
}

// logLostOwnMessages logs an exit that interrupts a job of messages to the own pid.
func (in *Instance) logLostOwnMessages() {
	if in.hasNextStep() {
		in.Logger().Warn("the instance has to stop, so messages to its pid are lost",
			"hint", "send them with Kind.Cast, which survives a move")
	}
}

// onHandled follows next, unless the process exits.
func (in *Instance) onHandled() {
	in.host.mu.Lock()
	defer in.host.unlock()
	in.isWoken = false
	in.endRequest()
	in.wake()
}

// reject ends a request that the process cannot decode. A cast is kept for another host.
func (in *Instance) reject(a *attempt, err error) {
	if a.Op == Cast {
		in.setAside(a, err)
	}
	in.host.mu.Lock()
	defer in.host.unlock()
	in.host.count(a, status.ResultFailed, time.Now())
	a.release()
	in.host.answer(a, outcome{verdict: badRequest})
}

// isFenced reports whether the instance's memory may differ from the store, or its mandate has
// killed it.
func (in *Instance) isFenced() bool {
	return in.record.Failure() != nil || in.entity.mandate.running.Err() != nil
}

// outcomeOf converts the reply to a call.
func (in *Instance) outcomeOf(reply etf.Term) outcome { return in.outcomeOfEncoded(term.Encode(reply)) }

// outcomeOfEncoded is outcomeOf for the result of encoding the reply.
func (in *Instance) outcomeOfEncoded(value term.Raw, err error) outcome {
	if in.isFenced() {
		return outcome{verdict: indeterminate}
	}
	if err == nil && len(value) > maxPayloadBytes {
		err = fmt.Errorf("it has %d bytes, and the limit is %d", len(value), maxPayloadBytes)
	}
	if err != nil {
		in.host.log().Error("cannot send the reply of an entity", "id", in.entity.id, "err", err)
		return outcome{verdict: indeterminate}
	}
	return outcome{verdict: succeeded, value: value}
}
