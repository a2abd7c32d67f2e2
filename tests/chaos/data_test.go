//go:build linux

package chaos

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/preload"
)

// changeTimeout limits an attempt to change a preloaded key.
const changeTimeout = 2 * time.Second

// newDataNodes returns a client on the machine of each node, which no network fault affects.
func (w *world) newDataNodes() (nodes []preload.Node) {
	for i := range w.nodes {
		nodes = append(nodes, preload.Node{Name: w.cluster.Name(i + 1), Address: w.httpAddress(i),
			Token: writeToken, Client: w.newHTTPClient(i)})
	}
	return nodes
}

// changeData starts the client that overwrites and deletes preloaded keys.
func (w *world) changeData() {
	w.every(900, w.data.ChangePause(w.o.time), func(r *rand.Rand) {
		_ = w.data.ChangeNext(func(line, body string, expected ...int) error { // the next call repeats it
			_, err := w.dataNodes[w.anyMachine(r)].Send(changeTimeout, line, body, expected...)
			return err
		})
	})
}

// forceCopy restarts a member without its state, so that the first faults hit a copy. A short
// schedule may have no such fault, because it needs a complete cluster.
func (w *world) forceCopy() {
	kind := "kill"
	if w.o.disk {
		kind = "wipe"
	}
	w.data.Await(func() string {
		members := w.hosts[0].node.Cluster().Members
		i := slices.IndexFunc(w.hosts, func(h *host) bool { return slices.Contains(members, h.node.Name) })
		if i >= 0 {
			if restart := w.kill(kind, w.hosts[i:i+1]); restart != nil {
				restart()
				return ""
			}
		}
		return "the cluster is not complete"
	})
}

// seeMerges records a disturbance for each member that does not vote. With data, the merge of a
// spare outlasts the fault that has given it a seat.
func (w *world) seeMerges() {
	for _, h := range w.hosts {
		if h.busy || h.back != nil {
			continue
		}
		if c := h.node.Cluster(); !c.Voting && slices.Contains(c.Members, h.node.Name) {
			h.back = w.disturb(h.index, all, "merge")
		}
	}
}
