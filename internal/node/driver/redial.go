package driver

import (
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// The bounds of the backoff between attempts to connect to a member.
const minRedialDelay, maxRedialDelay = 100 * time.Millisecond, time.Second

// redials is the backoff of each disconnected node that this node needs.
type redials struct {
	mu     sync.Mutex
	byName map[string]redial
}

type redial struct {
	last  time.Time
	delay time.Duration
}

// redial dials the disconnected members and nodes of Options.Join whose backoff has expired. A node
// therefore needs a connection to only one node of the cluster, and reconnects after a partition,
// on either network stack.
func (d *Driver) redial() {
	var wanted []string
	d.View(func(v machine.View) { wanted = slices.Concat(d.opts.Join, paxos.Names(v.Config().Members())) })
	for _, name := range d.redials.due(slices.DeleteFunc(wanted, d.Linked), time.Now()) {
		d.Dial(name, 0)
	}
}

// due returns the disconnected nodes to dial now, and resets the backoff of all nodes that are not
// listed.
func (r *redials) due(disconnected []string, now time.Time) (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	previous := r.byName
	r.byName = make(map[string]redial, len(disconnected))
	for _, name := range disconnected {
		next := previous[name]
		if now.Sub(next.last) >= next.delay {
			next = redial{now, min(max(2*next.delay, minRedialDelay), maxRedialDelay)}
			names = append(names, name)
		}
		r.byName[name] = next
	}
	return names
}
