package hosting

import (
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// registry has the hosts of one node. A supervisor stops its children in any order, and their
// instances may call each other until they have exited. So a host routes requests until the node's
// last one has drained.
type registry struct {
	mu sync.Mutex
	// latest has the newest host of each kind, until it has stopped routing.
	latest map[string]registered
	// supervised has the kinds whose host is about to start whenever it is missing.
	supervised []string
	// undrained counts the hosts and singletons that may still run instances or serve callers.
	undrained int
	// changed is closed and replaced with each update.
	changed chan struct{}
}

// registered is a host in the registry.
type registered struct {
	host *Host
	// noMembers is the value of host.members until the host has read the host keys.
	noMembers *members
}

// restartTimeout is how long a request waits for the host of a supervised kind.
const restartTimeout = time.Second

// Local is a node, its store, or one of its processes.
type Local interface {
	ProcessByName(name string) gen.Process
}

// Find returns the host that routes a node's requests for a kind, or nil.
func Find(on Local, kind string) *Host {
	if h := Of(on.ProcessByName(kind)); h != nil {
		return h
	}
	if store := storeOf(on); store != nil {
		return bucket.Shared[registry](store).find(kind)
	}
	return nil
}

// HowToStart returns the next step after Find has returned nil.
func HowToStart(on Local) string {
	if store := storeOf(on); store != nil {
		return store.HowToStartHost()
	}
	return "start the store on this node, and add the kind's Host to your supervisor"
}

// storeOf returns the store of a node whose cluster service is running, or nil.
func storeOf(on Local) *bucket.Store {
	service := on.ProcessByName(driver.ClusterName)
	if service == nil {
		return nil
	}
	n, _ := service.Env(node.EnvKeyNode).(node.Node)
	if n == nil {
		return nil
	}
	return bucket.OfNode(n)
}

// MarkSupervised makes Find wait briefly for a missing host of a kind. A request then survives the
// restart of that host, and the first entities of a node can call the kinds that start after them.
func MarkSupervised(store *bucket.Store, kind string) {
	r := bucket.Shared[registry](store)
	r.update(func() { r.supervised = append(r.supervised, kind) })
}

// lookUp returns the host of a kind, or nil. Unlike find, it does not wait.
func (r *registry) lookUp(kind string) *Host {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.latest[kind].host
}

func (r *registry) find(kind string) *Host {
	for timeout := time.After(restartTimeout); ; {
		r.mu.Lock()
		h, isSupervised, changed := r.latest[kind].host, slices.Contains(r.supervised, kind), r.changed
		r.mu.Unlock()
		if h != nil || !isSupervised {
			return h
		}
		select {
		case <-changed:
		case <-timeout:
			return nil
		}
	}
}

// update changes the registry, and wakes the hosts that wait for a change.
func (r *registry) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.latest == nil {
		r.latest = make(map[string]registered)
	} else {
		close(r.changed)
	}
	r.changed = make(chan struct{})
	change()
}

// add is called before h watches the host keys.
func (r *registry) add(h *Host) {
	r.update(func() {
		r.undrained++
		if !h.singleton {
			r.latest[h.label] = registered{host: h, noMembers: h.members.Load()}
		}
	})
}

func (r *registry) onDrained() { r.update(func() { r.undrained-- }) }

func (r *registry) remove(h *Host) {
	r.update(func() {
		if r.latest[h.label].host == h {
			delete(r.latest, h.label)
		}
	})
}

// awaitUnneeded waits until all hosts have drained, another one has replaced h, or h has ended.
func (r *registry) awaitUnneeded(h *Host) {
	for {
		r.mu.Lock()
		isNeeded, changed := r.undrained > 0 && r.latest[h.label].host == h, r.changed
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
