//go:build linux

package chaos

import (
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const repairsMetric = "paxoskv_repaired_records_total"

// damageDuringOperations runs a backup, a replacement and, with a spare, two resizes. Each begins
// while every exposed value has only one intact copy. The clients run, but no other fault happens,
// because a value is unavailable if the node with that copy is.
func (w *world) damageDuringOperations() {
	size := w.o.size
	w.withOneCopy("a backup", w.members(), size, func() {
		require.NoError(w.t, w.backUpExposed(w.random, w.newCommand(), expect.Timeout))
	})

	leaver, keepers := w.drawLeaver()
	w.withOneCopy("a replacement", keepers, size, func() {
		expect.Eventually(w.t, "the cluster is complete", w.complete)
		w.kill("wipe", []*host{leaver})()
	})
	if w.o.spares == 0 {
		return
	}

	for _, h := range w.hosts { // the judge knows only the quorums of the first size
		defer w.disturb(h.index, all, "resize")()
	}
	w.withOneCopy("a growth", w.members(), size+1, func() { w.requireResize(w.hosts[0], size+1) })
	leaver, keepers = w.drawLeaver()
	w.withOneCopy("a shrink", keepers, size, func() {
		restart := w.kill("kill", []*host{leaver}) // only a disconnected member can be removed
		w.requireResize(keepers[0], size)
		restart()
	})
}

// drawLeaver returns a random member, and the others.
func (w *world) drawLeaver() (leaver *host, others []*host) {
	members := w.members()
	i := w.random.IntN(len(members))
	leaver = members[i]
	return leaver, slices.Delete(members, i, i+1)
}

func (w *world) requireResize(h *host, size int) {
	expect.Eventually(w.t, "the resize succeeds", func() (bool, any) {
		err := h.node.Agent.Call("Resize", agent.Resize{Size: size, Timeout: expect.Timeout}, &struct{}{}, 2*expect.Timeout)
		return err == nil, err
	})
}

// withOneCopy damages each value on all hosts but one of the keepers, and runs an operation that
// leaves a number of members. It returns once all damage is repaired.
func (w *world) withOneCopy(name string, keepers []*host, size int, operation func()) {
	var before []int
	for _, h := range keepers {
		before = append(before, w.metric(h, repairsMetric))
	}
	hits := w.exposed.hits
	for _, h := range w.hosts {
		w.damageValues(h, func(key int) bool { return keepers[key%len(keepers)] != h })
	}
	operation()
	for _, h := range w.hosts {
		h.node.WaitSeats(len(w.hosts), size)
	}
	w.seeVotes()
	w.awaitExposed()
	w.requireHealing()
	var repaired []int
	for i, h := range keepers {
		repaired = append(repaired, w.metric(h, repairsMetric)-before[i])
	}
	w.t.Logf("during %s, %d sectors were damaged, and the members repaired %v records", name, w.exposed.hits-hits, repaired)
	require.Positive(w.t, slices.Min(repaired), "the damage has missed the live values of a member")
}
