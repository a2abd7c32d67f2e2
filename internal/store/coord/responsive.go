package coord

import (
	"maps"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// A put that is tied to a process on another node first checks that the process runs, and that a
// quorum is connected to its node. That takes a round trip. A claim omits it for the processes of
// its caller's node if a check of that node has just succeeded. If such a process has exited
// anyway, the members erase the entry at once.
//
// The request of a client that has timed out may be served late, by a node that was paused or
// partitioned. The last check of that node is then too old, so the request is checked, and is
// refused because its holder has exited.

// responsiveFor is how long a successful check of a node counts, from its start.
const responsiveFor = 250 * time.Millisecond

// responsive has the nodes whose checks have succeeded recently.
type responsive struct {
	mu    sync.Mutex
	nodes map[string]nodeCheck
}

type nodeCheck struct {
	creation uint32
	began    time.Duration // by status.Monotonic
	// renewing is set once a claim repeats the check ahead of its expiry.
	renewing bool
}

// has reports whether the node of a tie has passed a check recently, and is still connected. It
// returns false once in the second half of responsiveFor, so that one claim repeats the check
// instead of all that are in flight at the expiry.
func (r *responsive) has(s *bucket.Store, tie paxos.Tie, now time.Duration) bool {
	return r.isRecent(tie, now) && s.Driver.Creation(tie.Node) == tie.Creation
}

func (r *responsive) isRecent(tie paxos.Tie, now time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, known := r.nodes[tie.Node]
	if !known || last.creation != tie.Creation || now-last.began >= responsiveFor {
		return false
	}
	if !last.renewing && now-last.began >= responsiveFor/2 {
		r.nodes[tie.Node] = nodeCheck{last.creation, last.began, true}
		return false
	}
	return true
}

// add records a successful check of the node of a tie, and forgets the checks that have expired.
func (r *responsive) add(tie paxos.Tie, began time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.nodes == nil {
		r.nodes = make(map[string]nodeCheck)
	}
	maps.DeleteFunc(r.nodes, func(_ string, c nodeCheck) bool { return began-c.began >= responsiveFor })
	r.nodes[tie.Node] = nodeCheck{creation: tie.Creation, began: max(began, r.nodes[tie.Node].began)}
}

// remove forgets the check of a node.
func (r *responsive) remove(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.nodes, node)
}
