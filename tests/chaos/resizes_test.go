//go:build linux

package chaos

import (
	"fmt"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// resizeTimeout is how long the schedule waits for a resize. A step that members have voted for may
// complete later.
const resizeTimeout = time.Second

// resize has the node of h grow the cluster by one member, or shrink it to its first size. It
// returns what ends the fault, or nil if it may not begin.
func (w *world) resize(h *host) (over func()) {
	var ends []func()
	target := w.o.size + 1
	if h.node.Cluster().Size == target {
		// Only a disconnected member can be removed.
		leaver := w.hosts[(h.index+1)%len(w.hosts)]
		if leaver.busy {
			return nil
		}
		restart := w.kill("kill", []*host{leaver})
		if restart == nil {
			return nil
		}
		ends, target = append(ends, restart), w.o.size
	} else if slices.ContainsFunc(w.hosts, func(h *host) bool { return h.node == nil || h.back != nil }) {
		return nil // a member that has lost its state and the vacant seat would exceed the tolerated faults
	}
	for _, other := range w.hosts { // the judge knows only the quorums of the first size
		ends = append(ends, w.disturb(other.index, all, "resize"))
	}
	if h.node.Agent.Call("Resize", agent.Resize{Size: target, Timeout: resizeTimeout}, &struct{}{}, expect.Timeout) == nil {
		w.count[fmt.Sprint("resized to ", target)]++
	}
	return func() {
		for _, end := range ends {
			end()
		}
	}
}

// settledSize returns the size that all nodes report, or 0 if they disagree, a seat is vacant or
// the size may still change. All nodes must be running.
func (w *world) settledSize() (size int) {
	for _, h := range w.hosts {
		c := h.node.Cluster()
		if c.Target != 0 || len(c.Seats) < c.Size || h.index > 0 && c.Size != size {
			return 0
		}
		size = c.Size
	}
	return size
}

// awaitSize waits until the size is settled, and returns it.
func (w *world) awaitSize() (size int) {
	expect.Eventually(w.t, "all nodes report one size", func() bool {
		size = w.settledSize()
		return size != 0
	})
	return size
}
