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

// A copied configuration, or a host that was replaced while still running, produces two running nodes with
// one name. If each displaced the other on every reconnect, neither could work. A node that sees both
// therefore accepts only one; see shake.Name.Precedes. A probe distinguishes this case from a restart: the
// connection to a stopped incarnation does not reply.

const (
	// probeTimeout is how long an existing connection has to reply to a probe before a new one replaces it.
	// A live node that replies too slowly reconnects and is accepted again.
	answerTime = 500 * time.Millisecond
	// maxDuplicateBackoff is the maximum redial backoff of a node that was rejected as a duplicate. It
	// keeps dialing because the other node may stop.
	rivalPause = 5 * time.Second
	// duplicateTTL is how long both nodes count as running after a conflict was last seen. A conflict is
	// logged again only if it was not seen for duplicateLogTTL.
	twinsSeen, twinsTold = 6 * rivalPause, 10 * time.Minute
)

// duplicateNameError rejects a node because the node at address has the same name.
type rivalError struct{ name, address string }

func (e rivalError) Error() string { return ErrNameTaken.Error() + ": " + e.text() }

func (e rivalError) text() string {
	return fmt.Sprintf("two nodes run as %s: here and at %s; stop one, or give it another name", e.name, e.address)
}

func (rivalError) Unwrap() error { return ErrNameTaken }

// duplicates records the duplicate node names that this node has observed.
type twins struct {
	mu   sync.Mutex
	seen map[string]twin
}

type twin struct {
	addresses []string // the accepted node's first
	at        time.Time
}

// add records a conflict, and reports whether it is new.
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
	_, known := t.seen[name] // ignore the addresses: a host can have several
	t.seen[name] = twin{[]string{keeps, other}, time.Now()}
	return !known
}

// Twins returns the duplicate node names seen recently, each with the addresses of the two nodes. The first
// address is that of the accepted node.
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

// isDuplicate reports whether a peer recently rejected this node in favor of another with the same name.
func (w *Wire) outdone() bool { return w.Twins()[w.name] != nil }

// checkAck returns an error if the peer's authenticated acknowledgement rejects this node as a duplicate.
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

// resolveNameConflict returns nil if c may replace an existing connection to another incarnation of the
// same name. It may if the existing peer does not reply to a probe, or if c's peer precedes it.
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

// listenAddress returns the peer's listen address, or only its host if the port is unknown.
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

// respondsToProbe sends a numbered probe and waits for the matching reply. Other traffic proves nothing: it
// may have been in flight when the peer stopped.
func (l *link) answers(ctx context.Context) bool {
	for !l.serving.Load() { // the handshake's last message may not have been sent yet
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
