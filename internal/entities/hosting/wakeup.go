package hosting

import (
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// While a callback is in ergo's Call, gen.Server defers all messages. It drops those that exceed
// the size of the mailbox, and after a timeout of the Call it keeps the others until a further one
// arrives. So the host sends an instance nothing but a wakeup, and repeats that until it arrives.

// wakeup is the cast that makes a process take its notices and its next request.
type wakeup struct {
	// ownMessages is the value of waker.ownMessages when the wakeup was sent.
	ownMessages uint64
}

// lostWakeupAge is the age at which a wakeup counts as lost.
const lostWakeupAge = time.Second

// waker is the part of an Instance that wakes its process.
type waker struct {
	// isWoken is set from a wakeup until the process has handled it, or it counts as lost.
	isWoken     bool
	wakeupTimer *time.Timer
	// notices are the messages of ergoext.Deliver, such as the replies to asynchronous requests.
	notices []etf.Term
	// isInCallback is set during any callback, also for a message that is not from the host.
	isInCallback atomic.Bool
	// awaitsIdleCheck is set if the idle timer has expired during a callback or a job. A wakeup
	// then makes the check, because the timer would rarely expire between two slow ticks.
	awaitsIdleCheck bool
	// ownMessages counts the messages that the process has sent itself. ownAhead counts those that
	// have preceded the wakeup that it handles, which need not be the latest.
	ownMessages atomic.Uint64
	ownAhead    uint64
}

// hasNextStep reports whether the process has sent itself a message that is behind that wakeup,
// and that counts as the next step of a job.
func (in *Instance) hasNextStep() bool {
	return !in.host.Interruptible && in.ownMessages.Load() > in.ownAhead
}

// wake sends a wakeup if the process has something to do, and none is on its way. It is called with
// the host's mutex held.
func (in *Instance) wake() {
	in.typed.verifyAhead()
	canWake := !in.host.singleton && in.hasStarted && !in.over && !in.isWoken
	if !canWake || !in.hasWork() {
		return
	}
	in.isWoken = true
	if in.process == nil {
		go in.typed.work()
		return
	}
	repeatAfter := ergoext.MinBackoff
	if in.sendWakeup() {
		repeatAfter = lostWakeupAge
	}
	in.resetTimer(&in.wakeupTimer, repeatAfter, (*Instance).onWakeupLost)
}

func (in *Instance) hasWork() bool {
	isKilled := in.process == nil && in.isFenced() // a process exits by itself
	return in.hasNextRequest() || len(in.notices) > 0 || in.mustExit() || in.canMove() ||
		in.awaitsIdleCheck || isKilled
}

// sendWakeup reports whether the mailbox has taken a wakeup. ergo logs or diverts what does not
// fit.
func (in *Instance) sendWakeup() bool {
	mailbox := in.process.ProcessChannels().Mailbox
	message := etf.Tuple{etf.Atom("$gen_cast"), wakeup{in.ownMessages.Load()}}
	return len(mailbox) < cap(mailbox) && in.process.Send(in.process.Self(), message) == nil
}

// onWakeupLost repeats a wakeup. During a callback it leaves that to the callback's end, so that a
// long one does not fill the mailbox.
func (in *Instance) onWakeupLost() {
	in.isWoken = false
	if !in.isInCallback.Load() {
		in.wake()
	}
}

// The following methods take the mutex.

// onOtherHandled follows the callback for any message but a wakeup.
func (in *Instance) onOtherHandled() {
	in.host.mu.Lock()
	defer in.host.unlock()
	in.endCallback()
	in.wake()
}

// onKilled makes a worker end an instance that has no process.
func (in *Instance) onKilled() {
	in.host.mu.Lock()
	defer in.host.unlock()
	in.wake()
}

// notify implements ergoext.Notifier for the process of an entity.
func (in *Instance) notify(to etf.Pid, message etf.Term) bool {
	in.host.mu.Lock()
	defer in.host.unlock()
	if to != in.pid {
		return false
	}
	in.notices = append(in.notices, message)
	in.wake()
	return true
}

// onWoken returns the notices for the process, which has received a wakeup.
func (in *Instance) onWoken(w wakeup) (notices []etf.Term) {
	in.host.mu.Lock()
	defer in.host.unlock()
	in.wakeupTimer.Stop()
	in.ownAhead = w.ownMessages
	notices, in.notices, in.isWoken = in.notices, nil, true
	return notices
}
