package discover

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

// Links is the connection manager that Follow controls. *dist.Wire implements it.
type Links interface {
	// Connect keeps a node connected, redialing as needed, until Disconnect.
	Connect(node string) error
	Disconnect(node string)
	SetAddress(node, address string)
	// Link returns the creation of a connected node and the serial number of its connection, or
	// zeros if it is not connected.
	Link(node string) (creation uint32, serial uint64)
}

// The polling interval is reset to minPollInterval after a change, and doubles up to
// maxPollInterval. A jitter of ±50% keeps nodes that start together from polling in step.
const minPollInterval, maxPollInterval = 250 * time.Millisecond, 10 * time.Second

// pollTimeout bounds one call of Discover.
const pollTimeout = 5 * time.Second

// Follow polls d and connects the node named self to every node that d returns, until ended is
// closed. A node that d stops returning is dropped once it is disconnected.
func Follow(ended <-chan struct{}, d Discoverer, self string, links Links, log *slog.Logger) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-ended:
			cancel()
		case <-ctx.Done():
		}
	}()
	f := follower{self: self, links: links, log: log, known: make(map[string]string)}
	interval := minPollInterval
	for ctx.Err() == nil {
		if f.poll(ctx, d) {
			interval = minPollInterval
		}
		sleep.Jittered(ctx, interval)
		interval = min(2*interval, maxPollInterval)
	}
}

type follower struct {
	self  string
	links Links
	log   *slog.Logger
	// known maps each discovered node to its address, until the node is dropped.
	known map[string]string
	// lastError is the last error that was logged.
	lastError string
}

// discoverSafely returns a panic of d as an error, because it would stop the program and its store.
func discoverSafely(ctx context.Context, d Discoverer) (_ []Node, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the discoverer has panicked: %v", r)
		}
	}()
	return d.Discover(ctx)
}

// poll calls Discover once, adds and drops nodes accordingly, and reports whether anything changed.
func (f *follower) poll(ctx context.Context, d Discoverer) (changed bool) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	nodes, err := discoverSafely(ctx, d)
	f.logResult(err)
	there := make(map[string]bool)
	for _, n := range nodes {
		there[n.Name] = true
		address, known := f.known[n.Name]
		if n.Name != f.self && (!known || n.Address != address && (n.Address != "" || err == nil)) {
			changed = true
			f.add(n)
		}
	}
	if err != nil {
		return changed // the known nodes may still exist
	}
	for name := range f.known {
		if !there[name] && !f.connected(name) {
			changed = true
			f.forget(name)
			f.log.Info("dropped a peer that is disconnected and absent from discovery", "peer", name)
		}
	}
	return changed
}

// connected reports whether a node is connected, under this or another name of its host.
func (f *follower) connected(name string) bool {
	if l, ok := f.links.(interface{ Called(node string) string }); ok {
		name = l.Called(name)
	}
	_, serial := f.links.Link(name)
	return serial != 0
}

func (f *follower) add(n Node) {
	if n.Address != "" {
		f.links.SetAddress(n.Name, n.Address)
	}
	if err := f.links.Connect(n.Name); err != nil {
		f.log.Warn("cannot connect to a discovered peer", "peer", n.Name, "error", err)
	}
	f.known[n.Name] = n.Address
}

// forget drops all state about a node. Where nodes keep getting new names, as in Kubernetes, that
// state would otherwise grow without bound.
func (f *follower) forget(name string) {
	if f.known[name] != "" {
		f.links.SetAddress(name, "")
	}
	delete(f.known, name)
	if l, ok := f.links.(interface{ Forget(node string) }); ok {
		l.Forget(name)
	} else {
		f.links.Disconnect(name)
	}
}

// logResult logs a discovery error unless it repeats the previous one, and logs the recovery.
func (f *follower) logResult(err error) {
	switch {
	case err != nil && err.Error() != f.lastError:
		f.lastError = err.Error()
		f.log.Warn("peer discovery failed; retrying", "error", err)
	case err == nil && f.lastError != "":
		f.lastError = ""
		f.log.Info("peer discovery recovered")
	}
}
