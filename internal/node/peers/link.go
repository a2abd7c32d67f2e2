package peers

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/containers"
	"github.com/paxoskv/paxoskv/internal/base/status"
)

const (
	// maxTransportBacklog is the number of unwritten bytes in the transport above which the queues
	// of a peer pause. With a far larger backlog, the transport would disconnect the peer.
	maxTransportBacklog = 8 << 20
	// MaxSmallBytes is the size of the largest term that does not compete with large ones for the
	// queue.
	MaxSmallBytes = 1 << 10
	// backlogPollInterval is how often a paused queue checks that backlog.
	backlogPollInterval = time.Millisecond
)

// link is one connected peer: its outbox for protocol messages, and its queue of terms for
// processes. Each link has a goroutine that sends the terms, so a send that blocks delays only this
// peer.
type link struct {
	set    *Set
	peer   string
	outbox *outbox
	isErgo bool // see Transport.IsErgo
	// connection is protected by Set.mu.
	connection   Connection
	sentBadFrame atomic.Bool
	wake         chan struct{}

	mu    sync.Mutex
	queue []delivery
	// bytes is the approximate size of the queued terms and of those that are being sent.
	// smallBytes is the part of it that small terms of Send take.
	bytes, smallBytes int
	closed            bool
}

func newLink(s *Set, peer string, isErgo bool) *link {
	l := &link{set: s, peer: peer, isErgo: isErgo, outbox: &outbox{config: &s.config, peer: peer, deadline: Never},
		wake: make(chan struct{}, 1)}
	go l.run()
	return l
}

// push queues a term of about that many bytes, and reports whether it fit. An empty queue accepts a
// term of any size. A small term whose sender will not retry counts only against other such terms,
// so large ones cannot displace a reply.
func (l *link) push(d delivery, bytes int) bool {
	small := bytes <= MaxSmallBytes && d.result == nil
	bytes += messageOverhead
	l.mu.Lock()
	used := l.bytes
	if small {
		used = l.smallBytes
	}
	fits := !l.closed && (used == 0 || used+bytes <= l.set.config.OutboxLimit())
	if fits {
		l.bytes += bytes
		if small {
			l.smallBytes += bytes
		}
		l.queue = append(l.queue, d)
	}
	l.mu.Unlock()
	l.signal()
	return fits
}

// signal wakes the link's goroutine.
func (l *link) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// close drops everything that is queued, and ends the link's goroutine.
func (l *link) close() {
	l.mu.Lock()
	l.closed = true
	dropped := l.queue
	l.queue = nil
	l.mu.Unlock()
	failDeliveries(dropped)
	l.signal()
	l.outbox.close()
}

// run sends the queued terms in order, until the link is closed.
func (l *link) run() {
	var batch []delivery
	for range l.wake {
		l.mu.Lock()
		batch, l.queue = l.queue, batch
		batchBytes, batchSmallBytes := l.bytes, l.smallBytes
		l.mu.Unlock()
		if l.isClosed() {
			failDeliveries(batch)
			return
		}
		service := l.set.config.Service()
		for _, d := range batch {
			err := l.send(service, d)
			if err != nil && d.result == nil {
				l.set.config.Stats.Dropped.Add(1)
			}
			d.finish(err)
		}
		batch = containers.Recycle(batch)
		l.mu.Lock()
		l.bytes -= batchBytes
		l.smallBytes -= batchSmallBytes
		l.mu.Unlock()
	}
}

// send passes one delivery to the transport.
func (l *link) send(service gen.Process, d delivery) error {
	t := l.set.Transport()
	l.awaitTransport(t)
	if t.Features().Blocks { // ergo would dial
		if _, serial := t.Link(l.peer); serial == 0 || l.isClosed() {
			return status.ErrClosed
		}
	}
	switch {
	case d.call != nil:
		d.call.run()
		return nil
	case l.isErgo:
		return service.Send(d.to, ForErgo(d.term))
	}
	return service.Send(d.to, d.term)
}

// awaitTransport waits while the transport has a large backlog for the peer, so that terms wait in
// the bounded queue.
func (l *link) awaitTransport(t Transport) {
	for t.Queued(l.peer) > maxTransportBacklog && !l.isClosed() {
		time.Sleep(backlogPollInterval)
	}
}

func (l *link) isClosed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.closed
}

func (l *link) queuedBytes() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytes
}

// failDeliveries reports status.ErrClosed for terms that will not be sent.
func failDeliveries(dropped []delivery) {
	for _, d := range dropped {
		d.finish(status.ErrClosed)
	}
}
