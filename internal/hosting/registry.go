package hosting

import (
	"sync"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/sleep"
)

// registry has the hosts of one node. A supervisor stops its children in any order, and their
// instances may call each other until they have exited. So a host routes requests until the node's
// last one has drained.
type registry struct {
	mu sync.Mutex
	// latest has the newest host of each kind, until it has stopped routing.
	latest map[string]*Host
	// undrained counts the hosts and singletons that may still run instances or serve callers.
	undrained int
	// changed is closed and replaced when either changes.
	changed chan struct{}
}

// Local is a node, or one of its processes.
type Local interface {
	ProcessByName(name string) gen.Process
}

// Find returns the host that routes a node's requests for a kind, or nil.
func Find(on Local, kind string) *Host {
	if h := Of(on.ProcessByName(kind)); h != nil {
		return h
	}
	service := on.ProcessByName(driver.ClusterName)
	if service == nil {
		return nil
	}
	n, _ := service.Env(node.EnvKeyNode).(node.Node)
	if n == nil {
		return nil
	}
	store := bucket.OfNode(n)
	if store == nil {
		return nil
	}
	r := bucket.Shared[registry](store)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.latest[kind]
}

// update changes the registry, and wakes the hosts that wait for a change.
func (r *registry) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.latest == nil {
		r.latest = make(map[string]*Host)
	} else {
		close(r.changed)
	}
	r.changed = make(chan struct{})
	change()
}

func (r *registry) add(h *Host) {
	r.update(func() {
		r.undrained++
		if !h.singleton {
			r.latest[h.label] = h
		}
	})
}

func (r *registry) onDrained() { r.update(func() { r.undrained-- }) }

func (r *registry) remove(h *Host) {
	r.update(func() {
		if r.latest[h.label] == h {
			delete(r.latest, h.label)
		}
	})
}

// awaitUnneeded waits until all hosts have drained, another one has replaced h, or h has ended.
func (r *registry) awaitUnneeded(h *Host) {
	for {
		r.mu.Lock()
		isNeeded, changed := r.undrained > 0 && r.latest[h.label] == h, r.changed
		r.mu.Unlock()
		if !isNeeded {
			return
		}
		select {
		case <-changed:
		case <-h.alive.Done():
			return
		}
	}
}

// retire routes the requests of the other hosts for as long as they need it, and then finishes
// those in flight, each of which has a timeout.
func (h *Host) retire(r *registry) {
	r.awaitUnneeded(h)
	r.remove(h)
	h.isRetired.Store(true)
	for h.routed.Load() > 0 && sleep.For(h.alive, pollInterval) {
	}
}
