package peers

import (
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const (
	// messageOverhead is the number of bytes that a queued message counts for in addition to its
	// content.
	messageOverhead = 192
	// maxFrameBytes is the approximate size limit of a frame, so that no frame delays the next one
	// for long.
	maxFrameBytes = 1 << 20
	// maxFlushBatches is the number of batches that a caller of Flush writes before another
	// goroutine takes over.
	maxFlushBatches = 8
	// maxDelayedBytes is the size at which an outbox is written although its messages could wait.
	maxDelayedBytes = 256 << 10
	// maxDelay is how many milliseconds a delayed message may wait to share a frame with other
	// messages.
	maxDelay = 2
	// markDelay is the same for a paxos.Progress. Members that only vote exchange no other
	// messages, so without the delay every commit would cost them a frame.
	markDelay = 20
)

// Never is a time in milliseconds that is never reached. Adding a real time to it does not
// overflow.
const Never = math.MaxInt64 / 4

// The priorities of an outbox, in ascending order. An outbox has that of its most urgent message.
const (
	priorityEmpty   = iota
	priorityMark    // paxos.Progress, which waits up to markDelay
	priorityDelayed // paxos.Chosen and the messages of EnqueueDelayed, which wait up to maxDelay
	priorityUrgent  // all other messages, which the next Flush writes
)

// outbox queues the protocol messages for one peer. It has no goroutine: the caller of Flush writes
// the messages, unless another caller is already writing. Messages that are ready at the same time
// therefore share a frame.
type outbox struct {
	config   *Config
	peer     string
	priority atomic.Int32
	// deadline is when the delayed messages become urgent. Only PromoteDelayed uses it.
	deadline int64

	mu sync.Mutex
	// writer changes with the connection.
	writer frameWriter
	// capabilities are those that the peer is known to have.
	capabilities []paxos.Capability
	queue        []paxos.Envelope
	bytes        int
	// mark is the 1-based index of the last paxos.Progress in queue, or 0.
	mark   int
	closed bool
	// writing reports that a goroutine is draining the queue. That goroutine owns spare, a reused
	// buffer.
	writing bool
	spare   []paxos.Envelope
}

// frameWriter sends frames over one connection.
type frameWriter struct {
	// write does not wait for the network. It is nil if the peer cannot receive frames.
	write func(frame []byte) error
	// queued returns the number of bytes that the transport has yet to write. It may be nil.
	queued func() int
}

// Enqueue adds a protocol message to the outbox of a peer, for a later Flush. It drops and counts
// the message if the peer is disconnected, the outbox is full, or the peer lacks the capability to
// decode it.
func (s *Set) Enqueue(peer string, env *paxos.Envelope) {
	switch env.Body.(type) {
	case paxos.Progress:
		s.enqueue(peer, env, priorityMark)
	case paxos.Chosen:
		s.enqueue(peer, env, priorityDelayed)
	default:
		s.enqueue(peer, env, priorityUrgent)
	}
}

// EnqueueDelayed is Enqueue for a message that may wait for a later frame, as a paxos.Chosen does.
func (s *Set) EnqueueDelayed(peer string, env *paxos.Envelope) { s.enqueue(peer, env, priorityDelayed) }

func (s *Set) enqueue(peer string, env *paxos.Envelope, priority int32) {
	if o := s.outboxes.Load().byPeer[peer]; o == nil || !o.add(env, priority) {
		s.config.Stats.Dropped.Add(1)
	}
}

// Flush writes every outbox that has an urgent message. It does not wait for the network.
func (s *Set) Flush() {
	for _, o := range s.outboxes.Load().all {
		o.flush()
	}
}

// PromoteDelayed makes delayed messages urgent once their delay has expired, and returns the time
// at which to call it again, or Never. Times are monotonic milliseconds. If awaited is true, a
// client may be waiting for them, so all except marks become urgent at once. Calls must not
// overlap.
func (s *Set) PromoteDelayed(now int64, awaited bool) (next int64) {
	next = Never
	for _, o := range s.outboxes.Load().all {
		switch priority := o.priority.Load(); {
		case priority != priorityDelayed && priority != priorityMark:
			o.deadline = Never
		case awaited && priority == priorityDelayed || now >= o.deadline:
			if o.priority.CompareAndSwap(priority, priorityUrgent) {
				o.deadline = Never
			}
		case priority == priorityMark:
			o.deadline = min(o.deadline, now+markDelay)
		default:
			o.deadline = min(o.deadline, now+maxDelay)
		}
		next = min(next, o.deadline)
	}
	return next
}

// Congested reports whether more than one full frame waits in the outbox of any peer.
func (s *Set) Congested() bool {
	return slices.ContainsFunc(s.outboxes.Load().all, func(o *outbox) bool { return o.queuedBytes() > maxFrameBytes })
}

// SetCapabilities sets the capabilities that a peer is known to have, and reports whether the peer
// is connected.
func (s *Set) SetCapabilities(peer string, capabilities []paxos.Capability) (connected bool) {
	o := s.outboxes.Load().byPeer[peer]
	if o == nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.capabilities = capabilities
	return true
}

// add queues a message, and returns false if it counts as dropped. An empty outbox accepts a
// message of any size.
func (o *outbox) add(env *paxos.Envelope, priority int32) bool {
	bytes := messageOverhead + paxos.Weight(env.Body)
	required := paxos.Requires(env.Body)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed || o.bytes > 0 && o.bytes+bytes > o.config.OutboxLimit() {
		return false
	}
	if required != "" && !slices.Contains(o.capabilities, required) {
		return false
	}
	if o.writer.write == nil { // an Erlang node, for example
		return true
	}
	if priority == priorityMark && o.replaceMark(env) {
		return true
	}
	o.bytes += bytes
	o.queue = append(o.queue, *env)
	if priority == priorityMark {
		o.mark = len(o.queue)
	}
	if o.bytes > maxDelayedBytes {
		priority = priorityUrgent
	}
	if priority > o.priority.Load() {
		o.priority.Store(priority)
	}
	return true
}

// flush writes the whole queue if it has an urgent message, unless another goroutine is writing.
func (o *outbox) flush() {
	if o.priority.Load() != priorityUrgent {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.writing {
		o.drain()
	}
}

// drain writes batches until no urgent message is left. It is called with mu held, and releases mu
// for each write.
//
// While the transport has a large backlog, drain continues on a timer, so that messages wait in the
// bounded queue. If messages keep arriving, it continues on a new goroutine, because the caller of
// Flush has results to return.
func (o *outbox) drain() {
	o.writing = true
	for batches := 0; o.priority.Load() == priorityUrgent; batches++ {
		switch {
		case o.writer.queued != nil && o.writer.queued() > maxTransportBacklog:
			time.AfterFunc(backlogPollInterval, o.resumeDrain)
			return
		case batches == maxFlushBatches:
			go o.resumeDrain()
			return
		}
		batch, write := o.queue, o.writer.write
		o.queue, o.bytes, o.mark = o.spare, 0, 0
		o.priority.Store(priorityEmpty)
		o.mu.Unlock()
		o.writeBatch(batch, write)
		o.mu.Lock()
		o.spare = containers.Recycle(batch)
	}
	o.writing = false
}

func (o *outbox) resumeDrain() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.drain()
}

// open sets the writer of a new connection.
func (o *outbox) open(w frameWriter) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.writer = w
	if w.write == nil { // the connection may have ended since Sync read it
		o.queue, o.bytes, o.mark = nil, 0, 0
		o.priority.Store(priorityEmpty)
	}
}

func (o *outbox) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed, o.queue = true, nil
	o.priority.Store(priorityEmpty)
}

func (o *outbox) queuedBytes() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.bytes
}

// writeBatch splits messages into frames and writes them. All messages of a frame have the same
// sender and the same receiver, including their incarnations.
func (o *outbox) writeBatch(batch []paxos.Envelope, write func([]byte) error) {
	addressMarks(batch)
	for len(batch) > 0 {
		n, bytes := 1, paxos.Weight(batch[0].Body)
		for ; n < len(batch) && batch[n].From == batch[0].From && batch[n].To == batch[0].To; n++ {
			bytes += paxos.Weight(batch[n].Body)
			if bytes > maxFrameBytes {
				break
			}
		}
		o.writeFrame(batch[:n], write)
		batch = batch[n:]
	}
}

// frameBuffers has the buffers for encoding frames. An idle node keeps none, and a busy one need
// not grow a new one for each long frame.
var frameBuffers = sync.Pool{New: func() any { return new([]byte) }}

// writeFrame encodes messages as one frame and writes it. If the frame exceeds the codec's limit,
// it writes each half separately.
func (o *outbox) writeFrame(batch []paxos.Envelope, write func([]byte) error) {
	stats := o.config.Stats
	buffer := frameBuffers.Get().(*[]byte)
	defer frameBuffers.Put(buffer)
	frame, err := codec.AppendFrame(append((*buffer)[:0], make([]byte, dist.FrameHead)...), batch[0].From, batch[0].To, batch)
	if errors.Is(err, codec.ErrTooLarge) && len(batch) > 1 {
		half := len(batch) / 2
		o.writeFrame(batch[:half], write)
		o.writeFrame(batch[half:], write)
		return
	}
	if err != nil {
		o.config.Logger().Error("cannot encode a message for a peer; the message is dropped", "peer", o.peer, "err", err)
		stats.Dropped.Add(uint64(len(batch)))
		return
	}
	if cap(frame) <= 2*maxFrameBytes {
		*buffer = frame
	}
	if write(frame) != nil {
		stats.Dropped.Add(uint64(len(batch)))
		return
	}
	stats.FramesOut.Add(1)
	stats.MessagesOut.Add(uint64(len(batch)))
	stats.BytesOut.Add(uint64(len(frame) - dist.FrameHead))
}
