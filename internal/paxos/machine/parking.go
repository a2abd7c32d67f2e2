package machine

import (
	"maps"
	"math"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/acceptor"
)

// An input that needs a value from the disk changes nothing. It is parked, and runs again from its
// beginning once the value is read. To the protocol it is a message or a request that arrives
// later, or is lost.

const (
	// maxParkedBytes bounds the parked inputs. Further messages are dropped, and their senders
	// resend them.
	maxParkedBytes = 16 << 20
	// parkedOverhead approximates the memory of a parked input per missing value, in bytes.
	parkedOverhead = 384
	// maxHungInputs is the number of inputs from which a hung read takes no further message, so
	// that their resends leave room for other keys.
	maxHungInputs = 16
	// maxParkings is how often one input is parked. Its values may change during each read.
	maxParkings = 4
)

// inputKind is the kind of a parked input.
type inputKind uint8

const (
	endedInput   inputKind = iota // it has run, or is abandoned
	messageInput                  // a message for the replica
	queryInput                    // the query of QueryLocal
	startInput                    // the start of an operation
	repairInput                   // an attempt to repair a record
)

// parked is an input that waits for a read.
type parked struct {
	kind inputKind
	// message is that of a messageInput or a queryInput.
	message paxos.Envelope
	// op and request are those of a startInput. bypassAt is the monotonic time at which it starts
	// without the value.
	op       paxos.OpID
	request  *paxos.Request
	bypassAt int64

	bytes int
	attempts
}

// attempts is what an input keeps when it is parked again.
type attempts struct {
	// loan has the results of its reads, and parkings counts them.
	loan     acceptor.Loan
	parkings int
}

// isScan reports whether the input concerns many keys, or is one of many repairs. Their values must
// not displace those in use.
func (p *parked) isScan() bool {
	key, _ := paxos.KeyOf(p.message.Body)
	return p.kind == repairInput || p.message.Body != nil && key == ""
}

type parking struct {
	reads valueReads
	bytes int
	// starts has the parked operations. bypasses has them, and some that have started since, in the
	// order of bypassAt.
	starts   containers.Map[paxos.OpID, *parked]
	bypasses containers.Queue[*parked]
	// resumed is that of the input that runs again, or zero.
	resumed attempts
}

// park makes an input wait for a read.
func (k *parking) park(p *parked, r *valueRead) {
	p.attempts = attempts{k.resumed.loan, k.resumed.parkings + 1}
	p.bytes = paxos.Weight(p.message.Body) + parkedOverhead*len(r.missing)
	k.bytes += p.bytes
	k.reads.join(r, p)
}

// isOverloaded reports whether an input should do without r.
func (k *parking) isOverloaded(r *valueRead) bool {
	return k.bytes >= maxParkedBytes || k.resumed.parkings >= maxParkings || k.reads.isHung(r) && len(r.inputs) >= maxHungInputs
}

// stepReplica passes a message to the replica, and parks it if the acceptor lacks values for it. On
// a persistent node, w has only the output of this step.
func (n *Node) stepReplica(env *paxos.Envelope, w *paxos.Output) {
	if paxos.AllowsStubs(env.Body) && !n.servesStubs(env.From.Name) { // the reply would be dropped
		env.Body = paxos.WithoutStubs(env.Body)
	}
	applied := n.Acceptor.Applied()
	n.Replica.step(n.clock.now, env, w)
	missing := n.Acceptor.TakeMissing()
	if missing == nil {
		return
	}
	if n.Acceptor.Applied() != applied || len(w.Writes) > 0 {
		paxos.Violated(paxos.ParkedInputChangesNothing, "key %.80q", missing[0].Key)
	}
	w.Reset()
	n.parkMessage(messageInput, *env, missing)
}

// parkMessage parks or drops a message.
func (n *Node) parkMessage(kind inputKind, env paxos.Envelope, missing []acceptor.Missing) {
	_, isForPeer := env.Body.(paxos.ValueRequest)
	if r := n.parking.reads.readOf(missing, isForPeer); !n.parking.isOverloaded(r) {
		n.parking.park(&parked{kind: kind, message: env}, r)
	}
}

// dropParked abandons the messages of a node that has disconnected. The acceptor now suspects that
// node, and a vote would make it assume otherwise.
func (n *Node) dropParked(from string) {
	for _, r := range n.parking.reads.byKey.Items {
		for _, p := range r.inputs {
			if p.message.From.Name == from {
				p.kind = endedInput
			}
		}
	}
}

// parkStart parks an operation if the local value of its key is evicted, and reports whether it
// has. An operation does not wait for a hung read if the other members can serve it.
func (n *Node) parkStart(id paxos.OpID, request *paxos.Request) bool {
	if n.requireLocalValue(request) {
		return false
	}
	k := &n.parking
	r := k.reads.readOf(n.Acceptor.TakeMissing(), false)
	if k.isOverloaded(r) || k.reads.isHung(r) && n.Member.Serves() {
		return false
	}
	s := &parked{kind: startInput, op: id, request: new(*request), bypassAt: n.clock.monotonic + n.timing.Stall}
	k.starts.Set(id, s)
	k.bypasses.Push(s)
	k.park(s, r)
	return true
}

// takeStart removes a parked operation and returns its request, or returns nil.
func (k *parking) takeStart(id paxos.OpID) *paxos.Request {
	s := k.starts.Items[id]
	if s == nil {
		return nil
	}
	request := s.request
	s.kind, s.loan, s.request = endedInput, nil, nil
	k.starts.Delete(id)
	for !k.bypasses.Empty() && (*k.bypasses.First()).kind == endedInput {
		k.bypasses.Pop()
	}
	return request
}

// ValuesRead passes in the result of a paxos.ValueRead. The inputs that waited for it run once the
// damaged values have been fetched too. A read for another node's fetch does not wait for that,
// because the two could wait for each other.
func (n *Node) ValuesRead(now int64, id uint64, values []paxos.Value, out *paxos.Output) {
	n.begin(now, out)
	r := n.parking.reads.byID(id)
	loan, damaged := n.Acceptor.Complete(r.missing, values, !r.isForPeer && !r.inputs[0].isScan())
	r.loan = loan
	if r.isForPeer {
		for _, m := range damaged {
			loan[m.Ref()] = m.Stub.AsLost()
		}
		damaged = nil
	}
	n.fetchValues(r, damaged, out)
	n.drain(out)
}

// endRead repairs the damaged values of a read, and runs its inputs.
func (n *Node) endRead(r *valueRead, out *paxos.Output) {
	if n.persistent {
		n.parking.reads.finish(r)
	}
	for i := range r.missing {
		n.repairWith(r.missing[i].Ref(), r.loan, out)
	}
	backlog := n.Backlog()
	for _, p := range r.inputs {
		n.parking.bytes -= p.bytes
		switch p.kind {
		case endedInput:
		case repairInput:
			n.endAttempt(r.missing[0], out)
		default:
			n.resume(p, r.loan, out)
		}
	}
	if n.Backlog() > backlog {
		n.stall.heldValueBytes += r.bytes
	}
}

// resume runs a parked input. Its loan also serves the messages that it sends to this node.
func (n *Node) resume(p *parked, loan acceptor.Loan, out *paxos.Output) {
	if p.loan != nil {
		latest := loan
		loan = maps.Clone(p.loan)
		maps.Copy(loan, latest) // it may have a value that was lost before
	}
	n.Acceptor.Lend(loan)
	n.parking.resumed = attempts{loan, p.parkings}
	switch p.kind {
	case messageInput:
		n.handle(&p.message, out)
	case queryInput:
		n.queryLocal(p.message.Body.(paxos.Query), out)
	case startInput:
		n.start(p.op, n.parking.takeStart(p.op), out)
	}
	n.parking.resumed = attempts{}
	n.drain(out)
	n.Acceptor.Lend(nil)
}

// due returns the monotonic time at which checkParked has work.
func (k *parking) due() int64 { return min(k.reads.due(), k.nextBypass()) }

func (k *parking) nextBypass() int64 {
	if k.bypasses.Empty() {
		return math.MaxInt64
	}
	return (*k.bypasses.First()).bypassAt
}

// checkParked starts the operations that have waited for Timing.Stall, so that the other members
// serve them. Without a quorum they continue to wait.
func (n *Node) checkParked(out *paxos.Output) {
	k, now := &n.parking, n.clock.monotonic
	k.reads.markLate(now)
	for k.nextBypass() <= now {
		switch s := k.bypasses.Pop(); {
		case s.kind == endedInput:
		case n.Member.Serves():
			n.startNow(s.op, k.takeStart(s.op), out)
			n.drain(out)
		default:
			s.bypassAt = now + n.timing.Stall
			k.bypasses.Push(s)
		}
	}
}

// servesStubs reports whether the messages of paxos.CapStubs can be sent to a node.
func (n *Node) servesStubs(node string) bool { return n.servesDirectly(node, paxos.CapStubs) }
