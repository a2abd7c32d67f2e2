//go:build linux

package chaos

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// recover waits until every node serves again after the last heal, and until all seats are taken.
// That a seat is taken over from a node that was away takes longer, and a copy of preloaded data
// may take any time while it advances.
func (w *world) recover() {
	w.healed = now()
	began := time.Now()
	w.awaitService()
	w.t.Logf("all nodes served %v after the heal", time.Since(began).Round(time.Millisecond))
	require.Less(w.t, time.Since(began), 5*time.Second+w.allowance(), "no service after the heal")
	if w.o.hasFiller() { // a copy may need the room
		w.finishFiller()
		began = time.Now()
	}
	if w.data.Exists() {
		w.data.AwaitCopies()
		began = time.Now()
	}
	w.waitSeats()
	w.seeVotes()
	require.Less(w.t, time.Since(began), 15*time.Second+w.allowance(), "seats not filled after the heal")
	require.Equal(w.t, w.clusterID, w.hosts[0].node.Cluster().ID,
		"the nodes have bootstrapped a new cluster, although only a minority may lose its state")
}

// awaitService waits until a put has succeeded on each node. The puts run concurrently, so that the
// time is that of the slowest node, and not the sum of all latencies.
func (w *world) awaitService() {
	failures := make([]error, len(w.hosts))
	var probes sync.WaitGroup
	for i, h := range w.hosts {
		probes.Go(func() {
			expect.Within(expect.Timeout, func() bool {
				_, err := h.node.Put(fmt.Sprint("alive", i, now()), 1, cluster.Options{Timeout: time.Second})
				if w.o.fill && errors.Is(err, paxoskv.ErrFull) {
					err = nil
				}
				failures[i] = err
				return err == nil
			})
		})
	}
	probes.Wait()
	for i, h := range w.hosts {
		require.NoError(w.t, failures[i], "%s does not serve", h.node.Name)
	}
}

// maxHarmlessStall is the longest delay of the run itself that excuses nothing.
const maxHarmlessStall = 500 * time.Millisecond

// allowance is the additional time for everything if the machine was so busy that the run itself
// was delayed: an answer takes some tens of steps, each of which may be delayed as much.
func (w *world) allowance() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.held > maxHarmlessStall {
		return min(30*w.held, time.Minute)
	}
	return 0
}

// measure measures how long the run itself is held up, by the scheduler or the disk.
func (w *world) measure(every time.Duration, do func()) {
	for {
		began := time.Now()
		select {
		case <-w.stop:
			return
		case <-time.After(every):
		}
		do()
		w.mu.Lock()
		held := time.Since(began) - every
		w.held = max(w.held, held)
		if held > maxHarmlessStall {
			w.stalls = append(w.stalls, &disturbance{from: now() - int64(held), to: now()})
		}
		w.mu.Unlock()
	}
}
