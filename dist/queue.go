package dist

import (
	"bytes"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/frame"
)

// chunkSize is the size in bytes of the buffers that batch small frames, and of the writer's
// largest system call.
const chunkSize = 64 << 10

var (
	errQueueFull   = errors.New("dist: queue is full")
	errQueueClosed = errors.New("dist: queue is closed")
)

// queue is the send queue of one connection. It has several streams, each of them FIFO. Bytes count
// against the limit until they are written, so overflow reveals a peer that does not read. No
// method blocks on the network.
//
// At most one goroutine writes at a time: the connection's writer, or a sender that found the queue
// idle and writes its own frame without blocking.
type queue struct {
	limit int
	wake  chan struct{}
	// try writes as much as the socket accepts without blocking; nil if the connection does not
	// support that.
	try func([]byte) int
	// canFragment is set if the peer accepts fragmented messages.
	canFragment bool

	mu      sync.Mutex
	rest    []byte // the remainder of a partial inline write; sent first
	streams [numStreams]stream
	number  uint64 // sequence ID of the last fragmented message
	bytes   int
	writing bool // the writer goroutine has taken chunks
	trying  bool // a sender is writing inline
	closed  bool
	last    time.Time // time of the last eager push
}

// burstGap is the longest gap between frames of one burst. The writer batches a burst into one
// system call. An isolated frame is written by its sender, because waking the writer takes longer
// than the write.
const burstGap = 20 * time.Microsecond

func newQueue(limit int) *queue {
	return &queue{limit: limit, wake: make(chan struct{}, 1)}
}

// push enqueues a frame that carries a process message or signal. A small frame is copied; the
// queue takes ownership of a large one and returns taken. eager allows the caller's goroutine to
// write an isolated frame inline.
func (q *queue) push(b []byte, eager bool) (taken bool, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := q.reserve(b); err != nil {
		return false, err
	}
	if eager && q.tryNow(b) {
		return false, nil
	}
	if q.idle() {
		q.notify()
	}
	if q.canFragment && len(b) > chunkSize {
		q.addFragmented(messageStream, b, b[4+len(frame.Header):])
		return true, nil
	}
	if len(b) > chunkSize/2 {
		q.add(messageStream, item{chunk: b})
		return true, nil
	}
	q.addSmall(messageStream, b)
	return false, nil
}

// maxUnfragmentedBytes is the largest application frame that is sent whole to a peer that accepts
// fragments.
const maxUnfragmentedBytes = 1 << 20

// write sends an application frame, inline if the queue is idle. It copies any bytes that have to
// be queued.
func (q *queue) write(b []byte) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := q.reserve(b); err != nil {
		return err
	}
	long := q.canFragment && len(b) > maxUnfragmentedBytes
	if q.idle() && q.try != nil && !long {
		q.writeNow(b)
		return nil
	}
	if q.idle() {
		q.notify()
	}
	switch {
	case long:
		q.addFragmented(largeAppStream, b, append([]byte(nil), b[4:]...))
	case len(b) > chunkSize/2:
		q.add(appStream, item{chunk: append([]byte(nil), b...)})
	default:
		q.addSmall(appStream, b)
	}
	return nil
}

// reserve charges a frame to the queue's byte limit. An empty queue accepts a frame of any size.
func (q *queue) reserve(b []byte) error {
	switch {
	case q.closed:
		return errQueueClosed
	case q.bytes > 0 && q.bytes+len(b) > q.limit:
		return errQueueFull
	}
	q.bytes += len(b)
	return nil
}

// addFragmented enqueues the reserved frame b as fragments. message is the frame's body.
func (q *queue) addFragmented(to int, b, message []byte) {
	q.number++
	parts := frame.Split(message, q.number, chunkSize)
	parts.Compressed = bytes.HasPrefix(b[4:], frame.CompressedHeader)
	q.bytes += parts.Bytes() - len(b)
	q.add(to, item{parts: parts})
}

// tryNow writes a frame inline if the queue is idle and there is no burst, and reports whether it
// did. The mutex must be held; it is released during the write.
func (q *queue) tryNow(b []byte) bool {
	now := time.Now()
	lone := now.Sub(q.last) > burstGap
	q.last = now
	if q.try == nil || !lone || !q.idle() || len(b) > chunkSize/2 {
		return false
	}
	q.writeNow(b)
	return true
}

// idle reports whether the queue is empty and no write is in progress.
func (q *queue) idle() bool { return !q.writing && !q.trying && !q.hasPending() }

// hasPending reports whether any data awaits the writer.
func (q *queue) hasPending() bool {
	for i := range q.streams {
		if len(q.streams[i]) > 0 {
			return true
		}
	}
	return q.rest != nil
}

// writeNow writes as much of a frame as the socket accepts, and queues the rest. The mutex must be
// held; it is released during the write.
func (q *queue) writeNow(b []byte) {
	q.trying = true
	q.mu.Unlock()
	n := q.try(b)
	q.mu.Lock()
	q.trying = false
	q.bytes -= n
	if n < len(b) && !q.closed {
		q.rest = append(buffer(), b[n:]...) // may exceed chunkSize
	}
	if q.hasPending() {
		q.notify()
	}
}

// addSmall copies a small frame into the last chunk of a stream, starting a new chunk if necessary.
func (q *queue) addSmall(to int, b []byte) {
	l := q.streams[to]
	if n := len(l); n == 0 || cap(l[n-1].chunk)-len(l[n-1].chunk) < len(b) {
		l = q.add(to, item{chunk: buffer()})
	}
	last := &l[len(l)-1]
	last.chunk = append(last.chunk, b...)
}

// buffers pools chunks across all connections, since most connections are idle.
var buffers = sync.Pool{New: func() any { return new([chunkSize]byte) }}

// buffer returns an empty chunk.
func buffer() []byte { return buffers.Get().(*[chunkSize]byte)[:0] }

func (q *queue) notify() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// take returns the next chunk of each stream. The writer calls it until it returns nothing. It also
// returns nothing during an inline write; that sender then wakes the writer.
func (q *queue) take(into [][]byte) [][]byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	into = into[:0]
	if q.trying {
		return into
	}
	if q.rest != nil {
		into, q.rest = append(into, q.rest), nil
	}
	for i := range q.streams {
		if l := &q.streams[i]; len(*l) > 0 {
			into = append(into, l.next())
		}
	}
	q.writing = len(into) > 0
	return into
}

// written releases a chunk's bytes from the limit and recycles its buffer.
func (q *queue) written(chunk []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes -= len(chunk)
	if cap(chunk) == chunkSize {
		buffers.Put((*[chunkSize]byte)(chunk[:chunkSize]))
	}
}

// close drops the queued frames and rejects new ones.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed, q.rest, q.streams = true, nil, [numStreams]stream{}
	q.notify()
}

// waiting returns the number of bytes that are queued or being written.
func (q *queue) waiting() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes
}

// The streams of a queue. The writer serves them round-robin, a chunk at a time, so a large message
// delays only its own stream.
const (
	appStream      = iota // application frames
	largeAppStream        // fragmented application frames
	messageStream         // process messages and signals, which must stay in order
	numStreams
)

// stream is a FIFO of outgoing frames.
type stream []item

// item is either a chunk of whole frames or a fragmented message.
type item struct {
	chunk []byte
	parts *frame.Fragments
}

func (q *queue) add(to int, x item) stream {
	q.streams[to] = append(q.streams[to], x)
	return q.streams[to]
}

// next removes and returns the next chunk. The stream must not be empty.
func (s *stream) next() []byte {
	first := (*s)[0]
	chunk, more := first.chunk, false
	if first.parts != nil {
		chunk, more = first.parts.Next(buffer())
	}
	if !more {
		*s = slices.Delete(*s, 0, 1)
	}
	return chunk
}

// write is the writer goroutine: it drains the queue until the connection closes. Frames queued
// during one write are sent in the next, which batches without a timer.
func (c *connection) write() {
	var chunks [][]byte
	for {
		select {
		case <-c.queue.wake:
		case <-c.ctx.Done():
			return
		}
		for {
			chunks = c.queue.take(chunks)
			if len(chunks) == 0 {
				break
			}
			for _, chunk := range chunks {
				if err := c.writeChunk(chunk); err != nil {
					c.close(err)
					return
				}
			}
		}
	}
}

// writeChunk writes at most chunkSize bytes at a time, so that the heartbeat sees progress within a
// large chunk.
func (c *connection) writeChunk(chunk []byte) error {
	for rest := chunk; len(rest) > 0; {
		n, err := c.conn.Write(rest[:min(len(rest), chunkSize)])
		c.bytesOut.Add(uint64(n))
		if err != nil {
			return err
		}
		rest = rest[n:]
	}
	c.queue.written(chunk)
	return nil
}
