package store

import (
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/status"
)

const (
	// writingMost is how much the distribution may have to write to a peer before the
	// outbox waits. With far more than that, the distribution would disconnect the peer.
	writingMost  = 8 << 20
	writingPause = time.Millisecond
)

// link is a connected peer: the outbox of the protocol, and the messages to processes
// there. A goroutine sends the latter, so that a send that blocks only affects this peer.
type link struct {
	store *Store
	peer  string
	life  life // protected by the store's state
	box   *outbox
	// unreadable says that a frame could not be read; protected by the store's state.
	unreadable bool

	mu    sync.Mutex
	posts []post
	// bytes is about how much the posts take, including those that are being sent; see
	// Limits.Outbox.
	bytes  int
	closed bool
	wake   chan struct{}
}

// post is a plain term for a process of the peer.
type post struct {
	to   any // etf.Pid, etf.Alias or gen.ProcessID
	term etf.Term
	// sent gets the result, if somebody waits for it.
	sent chan<- error
}

func newLink(s *Store, peer string, now life) *link {
	l := &link{store: s, peer: peer, life: now, box: &outbox{store: s, peer: peer, by: never}, wake: make(chan struct{}, 1)}
	go l.run()
	return l
}

// Send sends a term to a process, wherever it is, and does not wait for it.
func (s *Store) Send(node string, to any, term etf.Term) { s.SendLong(node, to, term, 0) }

// SendLong is Send for a term of about that many bytes.
func (s *Store) SendLong(node string, to any, term etf.Term, bytes int) {
	s.state.RLock()
	l, p := s.links[node], s.server()
	s.state.RUnlock()
	switch {
	case node == s.name && p != nil:
		if s.sendHere(p, to, term) != nil {
			s.Stats.Dropped.Add(1)
		}
	case l == nil || !l.push(bytes, func() { l.posts = append(l.posts, post{to: to, term: term}) }):
		s.Stats.Dropped.Add(1)
	}
}

// sendHere sends to a process of this node. If the node is ending, nothing is sent: its
// processes end as well, and core clears their mailboxes without a lock, which would be a
// data race.
func (s *Store) sendHere(p gen.Process, to any, term etf.Term) error {
	if !s.node.IsAlive() {
		return status.ErrClosed
	}
	return p.Send(to, term)
}

// push calls add if there is room for so many bytes. A message that is longer than the
// whole limit is accepted if nothing else waits.
func (l *link) push(bytes int, add func()) bool {
	bytes += waitingBytes
	l.mu.Lock()
	ok := !l.closed && (l.bytes == 0 || l.bytes+bytes <= l.store.limits.Load().Outbox)
	if ok {
		l.bytes += bytes
		add()
	}
	l.mu.Unlock()
	wakeUp(l.wake)
	return ok
}

func wakeUp(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (l *link) close() {
	l.mu.Lock()
	l.closed = true
	dropped := l.posts
	l.posts = nil
	l.mu.Unlock()
	drop(dropped)
	wakeUp(l.wake)
	l.box.close()
}

func (l *link) run() {
	var posts []post
	for range l.wake {
		l.mu.Lock()
		posts, l.posts = l.posts, posts
		taken := l.bytes
		l.mu.Unlock()
		if l.isClosed() {
			drop(posts)
			return
		}
		p := l.store.server()
		for _, x := range posts {
			l.awaitRoom()
			err := p.Send(x.to, x.term)
			if err != nil && x.sent == nil {
				l.store.Stats.Dropped.Add(1)
			}
			x.end(err)
		}
		posts = emptied(posts)
		l.mu.Lock()
		l.bytes -= taken
		l.mu.Unlock()
	}
}

func (l *link) isClosed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.closed
}

// awaitRoom waits while the distribution has much to write to the peer, if it can tell.
// So messages wait here, where their number is bounded.
func (l *link) awaitRoom() {
	d, ok := l.store.distribution().(interface{ Queued(name string) int })
	for ok && d.Queued(l.peer) > writingMost && !l.isClosed() {
		time.Sleep(writingPause)
	}
}
