//go:build linux

package planned

import (
	"fmt"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/placement"
)

// The Go applications host the kind of package batching, and keep one of its entities busy.

func (w *world) hotID() string { return fmt.Sprint("hot-", w.hotNumber) }

// hotHosts returns the names of the running Go applications.
func (w *world) hotHosts() (names []string) {
	for _, n := range w.running() {
		if n.role == embedded {
			names = append(names, n.name)
		}
	}
	return names
}

// chooseHotEntityFor directs the calls to an entity that must move when a node is launched.
func (w *world) chooseHotEntityFor(n *node) {
	for placement.Host(append(w.hotHosts(), n.name), w.hotID()) != n.name {
		w.hotNumber++
	}
	w.write(HotFile, w.hotID())
	w.awaitHotEntity(w.checker.position())
}

// awaitHotEntity waits until the hot entity runs where it belongs, and has shared a save, undone a
// handler and confirmed a read since a position of the journal.
func (w *world) awaitHotEntity(since int) {
	host := placement.Host(w.hotHosts(), w.hotID())
	w.await(func() string { return w.checker.missingHotWork(w.hotID(), host, since) })
}
