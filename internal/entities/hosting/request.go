package hosting

import (
	"container/list"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/messages"
	"github.com/paxoskv/paxoskv/internal/node/tracing"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// DefaultTimeout is the timeout of a request that has none. It is that of the store's
	// gen_server requests.
	DefaultTimeout = 4500 * time.Millisecond
	// maxTimeout limits the timeout in a message.
	maxTimeout = 24 * time.Hour
	// maxPayloadBytes limits an encoded request or reply.
	maxPayloadBytes = 64 << 20
	// maxEntityRequests limits the requests that wait for one entity.
	maxEntityRequests = 4096
	// maxHostRequests and maxHostBytes limit the requests that wait on one host.
	maxHostRequests, maxHostBytes = 65536, 64 << 20
)

// Op is the operation of a Request.
type Op etf.Atom

// The operations.
const (
	Call  Op = "call"
	Cast  Op = "cast"
	Start Op = "start"
	// Stop stops the instance as if it were idle, and Delete also deletes the record.
	Stop   Op = "stop"
	Delete Op = "delete"
	// Fire handles the alarm before its time, and Retry before the end of its backoff.
	Fire  Op = "fire"
	Retry Op = "retry"
	// castBatch is several casts. adopt is a batch that the entity's previous host has
	// acknowledged.
	castBatch Op = "casts"
	adopt     Op = "adopt"
	// Once is a keyed call, and Mail a notification of messages.
	Once Op = "once"
	Mail Op = "mail"
	// dueAlarm is queued by the instance itself, and dueMessage by the feeder of its host.
	dueAlarm   Op = "alarm"
	dueMessage Op = "message"
)

// HasPayload reports whether the operation carries a message for the actor.
func (op Op) HasPayload() bool { return op == Cast || op.isCall() }

// isCall reports whether the operation gets the reply of a callback.
func (op Op) isCall() bool { return op == Call || op.isRepeatable() }

// isRepeatable reports whether the request commits with the state, so that a repetition is safe.
func (op Op) isRepeatable() bool { return op == Once || op == dueMessage }

func (op Op) isAlarm() bool { return op == dueAlarm || op == Fire || op == Retry }

// Request is a request for an entity.
type Request struct {
	Op Op
	ID string
	// Payload is empty unless Op.HasPayload, or the request is a batch or a notification.
	Payload term.Raw
	// Force lets a Delete kill an instance that has acknowledged casts. DropsMessages makes it also
	// delete the entity's pending messages.
	Force, DropsMessages bool
	// AcceptsStale lets the reply to a Call leave without a confirmation.
	AcceptsStale bool
	// Key belongs to Once, and position and ended to dueMessage.
	Key      entitykey.CallKey
	position entitykey.Position
	ended    messages.Ended
	// Sender is the instance, of any kind, that sends the request from this node, or nil.
	Sender *Instance
	// trace identifies the caller's span, if any.
	trace tracing.Header
	// ignoresPid is set for a Start whose result is not used. acceptsCause is set if the sender is
	// another host that can parse an error with a cause.
	ignoresPid, acceptsCause bool
	// acceptsRefusal is set for a keyed call whose caller tells a reply without a receipt from one
	// with a receipt. Release 0.6 does not.
	acceptsRefusal bool
	// batch has the casts in the Payload of a batch.
	batch []term.Raw
	// version is that of the entity's state, if the sender has run the entity.
	version uint64
	// replyGrace is how long after the deadline the reply of another host is still awaited.
	replyGrace time.Duration
	// scanned is the entity's record, if a pass over the index has just read it.
	scanned *paxos.Entry
}

func (r *Request) isTooLarge() bool {
	return len(r.ID) > entitykey.MaxIDBytes || len(r.Payload) > maxPayloadBytes
}

// CheckSize returns the error of a request that exceeds the limits, or nil.
func CheckSize(id string, payload term.Raw) error {
	if r := (Request{ID: id, Payload: payload}); r.isTooLarge() {
		return errorOf[tooLarge]
	}
	return nil
}

func (r *Request) size() int { return len(r.ID) + len(r.Payload) }

// peerOps are the operations that another host may send.
var peerOps = []Op{Call, Cast, Start, Stop, Delete, Fire, Retry, castBatch, adopt, Once, Mail}

// parseTarget parses the operation and the id in a message.
func parseTarget(op, id any) (r Request, ok bool) {
	binary, ok := as[[]byte](id)
	r = Request{Op: Op(atom(op)), ID: string(binary)}
	return r, ok && slices.Contains(peerOps, r.Op)
}

// parseDeadline converts the timeout in a message, in milliseconds.
func parseDeadline(timeout any) (deadline time.Time, ok bool) {
	ms, ok := natural(timeout)
	return time.Now().Add(time.Duration(min(ms, uint64(maxTimeout.Milliseconds()))) * time.Millisecond), ok
}

// attempt is a Request at one host. Until it is answered, it is either in a queue or awaits a
// reply.
type attempt struct {
	Request
	arrivedAt, deadline time.Time
	// arrival orders the arrival among the confirmations of the record.
	arrival fenced.Moment
	// respond is called once, without the host's mutex. It does not block.
	respond func(outcome)
	// isLate is set if a call has waited for more than half of its timeout before its turn.
	isLate bool
	// isInherited is set for a cast that another host or mandate has acknowledged.
	isInherited bool
	// fault is the reply to a cast that this host's actor could not handle, or nil.
	fault *outcome
	// reached, for dueAlarm, is a time that the quorum has reached, in Unix milliseconds.
	reached int64
	// hold is set from the verification of a repeatable request until its commit.
	hold *hold
	// earlierSaves is the number of saves that the instance had made when it began the call.
	earlierSaves uint64
	// method and begunAt are set when an instance begins the request, and isCounted once the
	// metrics have its result.
	method    string
	begunAt   time.Time
	isCounted bool

	answered bool
	outcome  outcome
	expiry   *time.Timer
	// queue and element are set while the attempt is in a queue.
	queue   *queue
	element *list.Element
	// number is set while the attempt awaits the reply of instance, or else of peer.
	number   uint64
	instance *Instance
	peer     etf.Pid
}

// load is the number and the size of some requests.
type load struct{ requests, bytes int }

// admits reports whether a request stays within the limits of a host. The first one always does.
func (l *load) admits(r *Request) bool {
	return l.requests == 0 || l.requests < maxHostRequests && l.bytes+r.size() <= maxHostBytes
}

func (l *load) add(r *Request) {
	l.requests++
	l.bytes += r.size()
}

func (l *load) remove(r *Request) {
	l.requests--
	l.bytes -= r.size()
}

// queue has attempts in order of arrival, and charges them to a load.
type queue struct {
	load     *load
	attempts list.List
}

func (q *queue) len() int { return q.attempts.Len() }

func (q *queue) push(a *attempt) {
	a.queue, a.element = q, q.attempts.PushBack(a)
	q.load.add(&a.Request)
}

// first returns the oldest attempt, or nil.
func (q *queue) first() *attempt {
	if e := q.attempts.Front(); e != nil {
		return e.Value.(*attempt)
	}
	return nil
}

// all iterates over the attempts, from the oldest.
func (q *queue) all(yield func(*attempt) bool) {
	for e := q.attempts.Front(); e != nil; e = e.Next() {
		if !yield(e.Value.(*attempt)) {
			return
		}
	}
}

// pop removes and returns the oldest attempt, or nil.
func (q *queue) pop() *attempt {
	a := q.first()
	if a != nil {
		q.remove(a)
	}
	return a
}

func (q *queue) remove(a *attempt) {
	q.attempts.Remove(a.element)
	q.load.remove(&a.Request)
	a.queue, a.element = nil, nil
}

// begin starts the timer of an attempt, unless it has ended. Like the following methods, it is
// called with mu held.
func (h *Host) begin(a *attempt) {
	if !a.answered {
		a.expiry = time.AfterFunc(time.Until(a.deadline), func() { h.withdraw(a) })
	}
}

// refNumberBits is the number of bits in the first word of a reference that all Erlang nodes keep.
const refNumberBits = 18

// expectReply records that an attempt awaits a reply, and returns the reference of the call. ergo's
// own references repeat.
func (h *Host) expectReply(a *attempt) etf.Ref {
	h.calls++
	a.number = h.calls
	h.awaiting[a.number] = a
	words := [5]uint32{uint32(a.number % (1 << refNumberBits)), uint32(a.number >> refNumberBits), 1}
	return etf.Ref{Node: h.self.Node, Creation: h.self.Creation, ID: words}
}

// awaited returns the attempt that awaits the reply with a reference, or nil.
func (h *Host) awaited(ref etf.Ref) *attempt {
	return h.awaiting[uint64(ref.ID[1])<<refNumberBits|uint64(ref.ID[0])]
}

// answer ends an attempt, unless it has ended. The reply is sent when mu is released.
func (h *Host) answer(a *attempt, o outcome) {
	if a.answered {
		return
	}
	if o.verdict.mayHaveCause() && a.peer == (etf.Pid{}) {
		o.cause = h.blockerOf(a.ID)
	}
	a.answered, a.outcome = true, o
	h.answers = append(h.answers, a)
	if a.queue != nil {
		a.queue.remove(a)
	}
	if a.hold != nil && !a.hold.hasBegun {
		a.release().wake()
	}
	delete(h.awaiting, a.number)
	if a.instance != nil {
		a.instance.onAnswered(a)
	}
}

// unlock releases mu, and then sends the replies.
func (h *Host) unlock() {
	answers := h.answers
	h.answers = nil
	h.mu.Unlock()
	for _, a := range answers {
		a.respond(a.outcome)
		if a.expiry != nil {
			a.expiry.Stop()
		}
	}
}

// withdraw ends an attempt whose caller has stopped waiting. It takes mu.
func (h *Host) withdraw(a *attempt) {
	h.mu.Lock()
	defer h.unlock()
	if a.queue != nil {
		h.answer(a, outcome{verdict: unavailable})
	} else {
		h.answer(a, outcome{verdict: indeterminate})
	}
}
