package cleanstop

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/stopstate"
)

// replyTimeout is how long a survey waits for a connected node.
const replyTimeout = time.Second

// survey is the state of the connected store nodes. Each node sets its phase before its first
// survey, so of two nodes that stop together at least one learns of the other.
type survey struct {
	// quorumStays reports that a quorum of members is not stopping.
	quorumStays bool
	// anyUnfinished and anyHandingOver report that another node is in the phase Stopping, or
	// HandingOver.
	anyUnfinished, anyHandingOver bool
	// holdersDepend reports that a holder would be notified if the stopping nodes exited now.
	holdersDepend bool
}

// peerStatus is the reply of one node to stop_status.
type peerStatus struct {
	phase         stopstate.Phase
	holdersDepend bool
}

// survey queries all other store nodes. It repeats that if more of them are stopping than the
// request has named, because their holders may depend on the combination.
func (st *stop) survey() (v survey) {
	s := st.store
	stopping := []string{s.Name()}
	for named := 0; named < len(stopping); {
		named = len(stopping)
		v = survey{holdersDepend: s.Driver.HoldersDependOn(stopping)}
		for name, p := range st.queryPeers(st.handover, request.StopStatus{Nodes: stopping}) {
			if p.phase != stopstate.NotStopping && !slices.Contains(stopping, name) {
				stopping = append(stopping, name)
			}
			v.anyUnfinished = v.anyUnfinished || p.phase == stopstate.Stopping
			v.anyHandingOver = v.anyHandingOver || p.phase == stopstate.HandingOver
			v.holdersDepend = v.holdersDepend || p.holdersDepend
		}
	}
	if config, up, _ := s.Driver.Membership(); config != nil {
		stops := func(m paxos.NodeID) bool { return slices.Contains(stopping, m.Name) }
		v.quorumStays = len(slices.DeleteFunc(up, stops)) >= config.Quorum()
	}
	return v
}

// queryPeers sends a request to all other store nodes concurrently.
func (st *stop) queryPeers(ctx context.Context, r request.StopStatus) map[string]peerStatus {
	var mu sync.Mutex
	var queries sync.WaitGroup
	replies := make(map[string]peerStatus)
	for _, name := range st.store.ClusterInfo().Nodes {
		if name == st.store.Name() {
			continue
		}
		queries.Go(func() {
			p := st.query(ctx, name, r)
			mu.Lock()
			defer mu.Unlock()
			replies[name] = p
		})
	}
	queries.Wait()
	return replies
}

// query returns the status of one node. A node that has stopped meanwhile counts as finished, and
// one that does not reply as stopping, because it may be.
func (st *stop) query(ctx context.Context, name string, r request.StopStatus) peerStatus {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	runsStore := func() bool { return slices.Contains(st.store.ClusterInfo().Nodes, name) }
	go func() {
		defer cancel()
		for sleep.For(ctx, surveyInterval) && runsStore() {
		}
	}()
	reply, err := st.store.Driver.Ask(ctx, name, driver.ClusterName, r.Term())
	switch {
	case err == nil:
		phase, holdersDepend := r.Read(reply.Term)
		return peerStatus{phase, holdersDepend}
	case runsStore():
		return peerStatus{phase: stopstate.Stopping}
	}
	return peerStatus{phase: stopstate.Finished}
}
