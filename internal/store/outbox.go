package store

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
)

const (
	// waitingBytes is what a message in an outbox counts for in addition to its weight.
	waitingBytes = 192
	// frameBytes is about the maximum length of a frame, so that no frame delays the next
	// one for long.
	frameBytes = 1 << 20
	// newsPause is how many milliseconds the news of what was chosen may wait for a frame that is
	// sent anyway. That of an erasure does not wait.
	newsPause = 2
	// marksPause is how many milliseconds a mark may wait for such a frame. Members that only vote have no other traffic
	// between them, so without the pause every commit would cost them a frame.
	marksPause = 20
)

// outbox holds the messages of the protocol for one connected peer. Whoever has driven the node writes
// them, unless another one is writing. So messages that are ready together are sent together.
type outbox struct {
	store *Store
	peer  string
	has   atomic.Int32 // nothing, marks, news or urgent
	// by is when news have to leave. Only whoever drives the node uses it.
	by int64
	// probing is the incarnation of the peer whose capabilities are being requested, or 0. The store's mu protects it.
	probing uint64

	mu sync.Mutex
	// way is how frames get to the peer; it changes with the connection.
	way transport
	// capabilities are those that the peer is known to have.
	capabilities []paxos.Capability

	queue  []paxos.Envelope
	spare  []paxos.Envelope
	frame  []byte
	bytes  int
	closed bool
	// writing says that somebody writes, with all that comes meanwhile.
	writing bool
}

// What an outbox has.
const (
	nothing = iota
	marks   // only paxos.Progress
	news    // of what was chosen, and nothing more urgent
	urgent  // what does not wait
)

// transport is how frames get to a peer. The zero way is for a node without a store.
type transport struct {
	// write does not wait for the network.
	write func(frame []byte) error
	// waiting is how much the distribution still has to write to the peer.
	waiting func() int
}

// boxes are the outboxes, for senders.
type boxes struct {
	of  map[string]*outbox
	all []*outbox
}

// post sends messages that did not come out of the protocol.
func (s *Store) post(messages []paxos.Envelope) {
	if len(messages) == 0 {
		return
	}
	var own []paxos.Envelope
	for _, env := range messages {
		if env.To.Name == s.name {
			own = append(own, env)
		} else {
			s.send(env)
		}
	}
	s.submit(input{envs: own}, false)
}

// mail puts what the protocol says to others into the outboxes.
func (t *task) mail() {
	for _, env := range t.out.Messages {
		if env.To.Name != t.store.name {
			t.store.send(env)
		} else {
			t.store.inspections.answered(&env)
		}
	}
	erased := slices.ContainsFunc(t.out.Learned, func(l paxos.Learned) bool { return l.Entry.Tombstone && !l.Collected })
	at := monotonic()
	t.store.driver.clock.plan(at, min(at+t.next, t.store.deferChosen(at, erased)))
}

// send puts a message into the outbox of its receiver, or of the relay to it.
func (s *Store) send(env paxos.Envelope) {
	if x := s.tracer.Load(); x != nil {
		x.sent(env)
	}
	s.sendTo(s.relays.Load().Next(&env), env)
}

// sendTo puts a message into the outbox of a connected node.
func (s *Store) sendTo(node string, env paxos.Envelope) {
	if o := s.boxes.Load().of[node]; o == nil || !o.add(env) {
		s.Stats.Dropped.Add(1)
	}
}

// add adds a message if there is room and the peer can decode it, and reports whether it did. A message that is
// longer than the whole limit is accepted if nothing else waits.
func (o *outbox) add(env paxos.Envelope) bool {
	bytes := waitingBytes + paxos.Weight(env.Body)
	has := int32(urgent)
	switch env.Body.(type) {
	case paxos.Progress:
		has = marks
	case paxos.Chosen:
		has = news
	}
	required := paxos.Requires(env.Body)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed || o.bytes > 0 && o.bytes+bytes > o.store.limits.Load().Outbox {
		return false
	}
	if required != "" && !slices.Contains(o.capabilities, required) {
		return false
	}
	if o.way.write == nil {
		return true
	}
	o.bytes += bytes
	o.queue = append(o.queue, env)
	if has > o.has.Load() {
		o.has.Store(has)
	}
	return true
}

// deferChosen decides which news wait for another frame, and returns until when. After an erasure none do,
// because somebody may wait for the key.
func (s *Store) deferChosen(now int64, erased bool) (at int64) {
	at = never
	for _, o := range s.boxes.Load().all {
		switch has := o.has.Load(); {
		case has != news && has != marks:
			o.by = never
		case erased && has == news || now >= o.by:
			if o.has.CompareAndSwap(has, urgent) {
				o.by = never
			}
		case has == marks:
			o.by = min(o.by, now+marksPause)
		default:
			o.by = min(o.by, now+newsPause)
		}
		at = min(at, o.by)
	}
	return at
}

// write writes everything if something has to leave, unless somebody else does. While the distribution has much to write to the
// peer, messages wait here, where their number is bounded.
func (o *outbox) write() {
	if o.has.Load() != urgent {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.writing {
		o.writeOn()
	}
}

// writeOn writes until nothing has to leave. If others keep adding, another goroutine goes on: whoever has
// driven the node still has to give callers their results.
func (o *outbox) writeOn() {
	o.writing = true
	for turn := 1; o.has.Load() == urgent; turn++ {
		switch {
		case o.way.waiting != nil && o.way.waiting() > writingMost:
			time.AfterFunc(writingPause, o.goOn)
			return
		case turn > turnsMost:
			go o.goOn()
			return
		}
		queue, write := o.queue, o.way.write
		o.queue, o.bytes = o.spare, 0
		o.has.Store(nothing)
		o.mu.Unlock()
		o.send(queue, write)
		o.mu.Lock()
		o.spare = emptied(queue)
	}
	o.writing = false
}

func (o *outbox) goOn() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.writeOn()
}

// spareMost is how many places a queue keeps for later. What a flood needed beyond that is
// given back.
const spareMost = 4096

// emptied returns a queue without its items, to be used again.
func emptied[T any](queue []T) []T {
	if cap(queue) > spareMost {
		return nil
	}
	clear(queue)
	return queue[:0]
}

func (o *outbox) open(w transport) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.way = w; w.write == nil { // the connection ended before the store noticed it
		o.queue, o.bytes = nil, 0
		o.has.Store(nothing)
	}
}

func (o *outbox) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed, o.queue = true, nil
	o.has.Store(nothing)
}

func (o *outbox) waiting() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.bytes
}

// send sends messages in frames. The messages of a frame all have the same sender and the
// same receiver, including their incarnations.
func (o *outbox) send(queue []paxos.Envelope, write func([]byte) error) {
	for len(queue) > 0 {
		n, bytes := 1, paxos.Weight(queue[0].Body)
		for ; n < len(queue) && queue[n].From == queue[0].From && queue[n].To == queue[0].To; n++ {
			if bytes += paxos.Weight(queue[n].Body); bytes > frameBytes {
				break
			}
		}
		o.sendFrame(queue[:n], write)
		queue = queue[n:]
	}
}

func (o *outbox) sendFrame(batch []paxos.Envelope, write func([]byte) error) {
	s := &o.store.Stats
	frame, err := codec.AppendFrame(append(o.frame[:0], make([]byte, frameHead)...), batch[0].From, batch[0].To, batch)
	if errors.Is(err, codec.ErrTooLarge) && len(batch) > 1 {
		half := len(batch) / 2
		o.sendFrame(batch[:half], write)
		o.sendFrame(batch[half:], write)
		return
	}
	if err != nil {
		o.store.Logger().Error("message does not fit the wire", "peer", o.peer, "err", err)
		s.Dropped.Add(uint64(len(batch)))
		return
	}
	if o.frame = frame[:0]; cap(frame) > frameBytes/8 {
		o.frame = nil
	}
	if write(frame) != nil {
		s.Dropped.Add(uint64(len(batch)))
		return
	}
	s.FramesOut.Add(1)
	s.MessagesOut.Add(uint64(len(batch)))
	s.BytesOut.Add(uint64(len(frame) - frameHead))
}

// frameHead is the room that package dist needs at the start of a frame.
const frameHead = 5

// framer is a distribution that can send a program's own frames, as package dist does.
type framer interface {
	HandleFrames(func(peer string, frame []byte, more bool))
	FrameWriter(name string) func(frame []byte) error
	Queued(name string) int
}

// wayTo returns the way to a peer: without waiting if the distribution can send a
// program's own frames, otherwise as messages to the peer's cluster service. It is called
// with state held.
func (s *Store) wayTo(peer string) transport {
	if d, ok := s.wire.(framer); ok {
		return transport{write: d.FrameWriter(peer), waiting: func() int { return d.Queued(peer) }}
	}
	l := s.links[peer]
	return transport{write: func(frame []byte) error {
		to, term := gen.ProcessID{Name: ClusterName, Node: peer}, slices.Clone(frame[frameHead:])
		if !l.push(len(term), func() { l.posts = append(l.posts, post{to: to, term: term}) }) {
			return status.ErrBusy
		}
		return nil
	}}
}
