package dist

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/shake"
)

// A configuration that was copied, or a host that was given up too early, makes two running
// nodes of one name. If each took the name from the other whenever it connects, neither could
// work. So a node that sees both lets in only the one that precedes the other; see
// shake.Name.Precedes. A connection to a node that has ended, whose successor knocks, shows
// in that it does not answer.

const (
	// answerTime is how long a standing connection has to show that a node is behind it. That
	// takes a round trip. If a living node is too slow, it comes back and is let in again.
	answerTime = 500 * time.Millisecond
	// rivalPause is the longest pause between two attempts of a node that is not let in
	// because of another: that one may end.
	rivalPause = 5 * time.Second
	// twinsSeen is how long two nodes that were seen under one name count as running. The
	// log tells of them again only if they were not seen for twinsTold.
	twinsSeen, twinsTold = 6 * rivalPause, 10 * time.Minute
)

// rivalError is for the one of two running nodes with a name that is not let in.
type rivalError struct{ name, address string }

func (e rivalError) Error() string { return ErrNameTaken.Error() + ": " + e.text() }

func (e rivalError) text() string {
	return fmt.Sprintf("two nodes run as %s: here and at %s; stop one, or give it another name", e.name, e.address)
}

func (rivalError) Unwrap() error { return ErrNameTaken }

// twins are the names that two running nodes have, as far as this node has seen both.
type twins struct {
	mu   sync.Mutex
	seen map[string]twin
}

type twin struct {
	addresses []string // the first is of the node that keeps the name
	at        time.Time
}

// add records two running nodes with one name, and returns whether that is news.
func (t *twins) add(name, keeps, other string) (news bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.seen == nil {
		t.seen = make(map[string]twin)
	}
	for n, old := range t.seen {
		if time.Since(old.at) > twinsTold {
			delete(t.seen, n)
		}
	}
	_, known := t.seen[name] // maybe by other addresses: a host can have several
	t.seen[name] = twin{[]string{keeps, other}, time.Now()}
	return !known
}

// Twins are the names that two running nodes have, with the addresses of both. Only the
// first of them is let in.
func (w *Wire) Twins() map[string][]string {
	w.twins.mu.Lock()
	defer w.twins.mu.Unlock()
	twins := make(map[string][]string)
	for name, t := range w.twins.seen {
		if time.Since(t.at) < twinsSeen {
			twins[name] = slices.Clone(t.addresses)
		}
	}
	return twins
}

// outdone says whether this node is not let in because of another one with its name.
func (w *Wire) outdone() bool { return w.Twins()[w.name] != nil }

// admitted ends a handshake that this node began, and that both sides have proven.
func (t handshake) admitted(ack shake.Ack) error {
	if ack.Rival == "" {
		return nil
	}
	err := rivalError{t.wire.name, ack.Rival}
	if t.wire.twins.add(err.name, err.address, t.wire.listener.Addr().String()) {
		t.wire.log.Error(err.text())
	}
	return err
}

// compete says whether a new link takes the place of one with another start of the same
// node. It does if nobody answers there, or if its own node precedes the other.
func (l *link) compete(ctx context.Context, standing *link) error {
	brief, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	if !standing.answers(brief) {
		return context.Cause(ctx)
	}
	keeps, other, err := standing, l, error(rivalError{l.peer.Name, standing.home()})
	if l.them.Precedes(standing.them) {
		keeps, other, err = l, standing, nil
	}
	if l.wire.twins.add(l.peer.Name, keeps.home(), other.home()) {
		l.wire.log.Error("two nodes run as "+l.peer.Name+"; stop one, or give it another name",
			"connected", keeps.home(), "refused", other.home())
	}
	return err
}

// home is where the peer listens, as far as that is known, and else its host.
func (l *link) home() string {
	host, port, _ := net.SplitHostPort(l.peer.Address)
	switch {
	case l.peer.Dialed:
		return net.JoinHostPort(host, port)
	case l.them.Port != 0:
		return net.JoinHostPort(host, strconv.Itoa(int(l.them.Port)))
	}
	return host
}

// answers asks the peer for a sign of life, and waits for the answer to just this question:
// other bytes may have been on their way when the peer ended.
func (l *link) answers(ctx context.Context) bool {
	for !l.serving.Load() { // the handshake has just ended, and its last message may not be sent
		if l.isClosed() || !sleep(ctx, 5*time.Millisecond) {
			return false
		}
	}
	question, answer := l.wire.monitors.Add(1), make(chan struct{})
	l.sig.mu.Lock()
	if l.sig.closed {
		l.sig.mu.Unlock()
		return false
	}
	l.sig.asked[question] = answer
	l.sig.mu.Unlock()
	defer func() {
		l.sig.mu.Lock()
		delete(l.sig.asked, question)
		l.sig.mu.Unlock()
	}()
	l.probe(question)
	select {
	case <-answer:
		return true
	case <-l.ctx.Done():
	case <-ctx.Done():
	}
	return false
}
