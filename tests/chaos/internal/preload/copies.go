package preload

import (
	"slices"
	"sync"
	"time"
)

// copies derives the copies of the data from samples of the nodes. A copy lasts while a node is
// behind, also across its restarts, and counts if the node receives at least half of the data.
type copies struct {
	dataBytes int

	mu    sync.Mutex
	nodes map[string]nodeCopy
	// received is the number of bytes that all nodes have copied.
	received  int
	completed []time.Duration
}

// nodeCopy is the state of one node.
type nodeCopy struct {
	// counter is the last value of the node's metric.
	counter int
	// began is zero unless the node is behind. It has copied received bytes since then.
	began    time.Time
	received int
}

func newCopies(dataBytes int) *copies {
	return &copies{dataBytes: dataBytes, nodes: make(map[string]nodeCopy)}
}

func (c *copies) observe(node string, s sample, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.nodes[node]
	if s.copiedBytes < n.counter { // the node has restarted
		n.counter = 0
	}
	c.received += s.copiedBytes - n.counter
	n.received += s.copiedBytes - n.counter
	n.counter = s.copiedBytes
	switch {
	case s.isCaughtUp():
		if !n.began.IsZero() && n.received >= c.dataBytes/2 {
			c.completed = append(c.completed, now.Sub(n.began).Round(100*time.Millisecond))
		}
		n = nodeCopy{counter: n.counter}
	case s.slotsBehind > 0 && n.began.IsZero():
		n.began = now
	}
	c.nodes[node] = n
}

// durations returns those of the completed copies, in the order of their completion.
func (c *copies) durations() []time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.completed)
}

func (c *copies) receivedBytes() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.received
}

const (
	// stepsPerCopy divides the data into the steps that count as progress. They are too large for
	// the writes that a standby follows.
	stepsPerCopy = 20
	// maxCopiesPerWait ends the wait for a copy that starts again and again.
	maxCopiesPerWait = 20
)

// deadline is a timeout that restarts whenever the copies have advanced by a step.
type deadline struct {
	copies  *copies
	timeout time.Duration
	at      time.Time
	// first and last are the received bytes at the start, and at the last step.
	first, last int
}

func (c *copies) newDeadline(now time.Time, timeout time.Duration) *deadline {
	received := c.receivedBytes()
	return &deadline{copies: c, timeout: timeout, at: now.Add(timeout), first: received, last: received}
}

func (d *deadline) hasPassed(now time.Time) bool {
	received, data := d.copies.receivedBytes(), d.copies.dataBytes
	if received-d.last > data/stepsPerCopy && received-d.first <= maxCopiesPerWait*data {
		d.last, d.at = received, now.Add(d.timeout)
	}
	return now.After(d.at)
}
