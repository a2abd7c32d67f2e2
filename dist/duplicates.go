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
	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

// A copied configuration, or a host that was replaced while still running, produces two running
// nodes with one name. If each displaced the other on every reconnect, neither could work. A node
// that sees both therefore accepts only one; see shake.Name.Precedes. A probe distinguishes this
// case from a restart: the connection to a stopped incarnation does not reply.

const (
	// probeTimeout is how long an existing connection has to reply to a probe before a new one
	// replaces it. A live node that replies too slowly reconnects and is accepted again.
	probeTimeout = 500 * time.Millisecond
	// maxDuplicateBackoff is the maximum redial backoff of a node that was rejected as a duplicate.
	// It keeps dialing because the other node may stop.
	maxDuplicateBackoff = 5 * time.Second
	// duplicateTTL is how long both nodes count as running after a conflict was last seen. A
	// conflict is logged again only if it was not seen for duplicateLogTTL.
	duplicateTTL, duplicateLogTTL = 6 * maxDuplicateBackoff, 10 * time.Minute
)

const duplicateHint = "stop or rename one of the two nodes"

// duplicateNameError rejects a node because the node at address has the same name.
type duplicateNameError struct{ name, address string }

func (e duplicateNameError) Error() string {
	return fmt.Sprintf("%v: another node named %s is running at %s; %s", ErrNameTaken, e.name, e.address, duplicateHint)
}

func (duplicateNameError) Unwrap() error { return ErrNameTaken }

// duplicates records the duplicate node names that this node has observed.
type duplicates struct {
	mu   sync.Mutex
	seen map[string]duplicate
}

type duplicate struct {
	addresses []string // the accepted node's first
	at        time.Time
}

// add records a conflict, and reports whether it is new.
func (t *duplicates) add(name, keeps, other string) (isNew bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.seen == nil {
		t.seen = make(map[string]duplicate)
	}
	for n, old := range t.seen {
		if time.Since(old.at) > duplicateLogTTL {
			delete(t.seen, n)
		}
	}
	_, known := t.seen[name] // ignore the addresses: a host can have several
	t.seen[name] = duplicate{[]string{keeps, other}, time.Now()}
	return !known
}

// recordDuplicate records a conflict between the nodes at two addresses, and logs it if it is new.
func (w *Wire) recordDuplicate(name, accepted, rejected string) {
	if w.duplicates.add(name, accepted, rejected) {
		w.log.Error("duplicate node name", "name", name, "accepted", accepted, "rejected", rejected, "hint", duplicateHint)
	}
}

// Twins returns the duplicate node names seen recently, each with the addresses of the two nodes.
// The first address is that of the accepted node.
func (w *Wire) Twins() map[string][]string {
	w.duplicates.mu.Lock()
	defer w.duplicates.mu.Unlock()
	twins := make(map[string][]string)
	for name, t := range w.duplicates.seen {
		if time.Since(t.at) < duplicateTTL {
			twins[name] = slices.Clone(t.addresses)
		}
	}
	return twins
}

// isDuplicate reports whether a peer recently rejected this node in favor of another with the same
// name.
func (w *Wire) isDuplicate() bool { return w.Twins()[w.name] != nil }

// checkAck returns an error if the peer's authenticated acknowledgement rejects this node as a
// duplicate.
func (h handshake) checkAck(ack shake.Ack) error {
	if ack.Rival == "" {
		return nil
	}
	err := duplicateNameError{h.wire.name, ack.Rival}
	h.wire.recordDuplicate(err.name, err.address, h.wire.listener.Addr().String())
	return err
}

// resolveNameConflict returns nil if c may replace an existing connection to another incarnation of
// the same name. It may if the existing peer does not reply to a probe, or if c's peer precedes it.
func (c *connection) resolveNameConflict(ctx context.Context, existing *connection) error {
	brief, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if !existing.respondsToProbe(brief) {
		return context.Cause(ctx)
	}
	keeps, other, err := existing, c, error(duplicateNameError{c.peer.Name, existing.listenAddress()})
	if c.identity.Precedes(existing.identity) {
		keeps, other, err = c, existing, nil
	}
	c.wire.recordDuplicate(c.peer.Name, keeps.listenAddress(), other.listenAddress())
	return err
}

// listenAddress returns the peer's listen address, or only its host if the port is unknown.
func (c *connection) listenAddress() string {
	host, port, _ := net.SplitHostPort(c.peer.Address)
	switch {
	case c.peer.Dialed:
		return net.JoinHostPort(host, port)
	case c.identity.Port != 0:
		return net.JoinHostPort(host, strconv.Itoa(int(c.identity.Port)))
	}
	return host
}

// respondsToProbe sends a numbered probe and waits for the matching reply. Other traffic proves
// nothing: it may have been in flight when the peer stopped.
func (c *connection) respondsToProbe(ctx context.Context) bool {
	for !c.serving.Load() { // the handshake's last message may not have been sent yet
		if c.isClosed() || !sleep.For(ctx, 5*time.Millisecond) {
			return false
		}
	}
	number, answer := c.wire.monitors.Add(1), make(chan struct{})
	c.sig.mu.Lock()
	if c.sig.closed {
		c.sig.mu.Unlock()
		return false
	}
	c.sig.probes[number] = answer
	c.sig.mu.Unlock()
	defer func() {
		c.sig.mu.Lock()
		delete(c.sig.probes, number)
		c.sig.mu.Unlock()
	}()
	c.probe(number)
	select {
	case <-answer:
		return true
	case <-c.ctx.Done():
	case <-ctx.Done():
	}
	return false
}
