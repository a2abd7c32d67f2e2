//go:build linux

package chaos

import (
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/hooks/unsynced"
	"github.com/paxoskv/paxoskv/tests/support/lan"
)

// interruptions has the kills of one conversion, by the stage at which they aim. A kill replaces a
// call with a random number up to calls, counted as in unsynced.Kill.
var interruptions = []struct {
	kills, calls int
	from         string
}{
	{4, 20, ""},                       // the plan and the anchor
	{5, 100, ""},                      // the copy
	{3, 16, "unlink paxoskv.journal"}, // the removal of the tree
}

// minInterruptions is how many kills must leave the conversion of a member unfinished.
const minInterruptions = 3

// upgradeAll upgrades the nodes one at a time, while the clients run.
func (w *world) upgradeAll() {
	require.True(w.t, w.data.Exists(), "-upgrade needs -data, or a conversion ends before its faults")
	for _, i := range w.random.Perm(len(w.hosts)) {
		w.upgrade(w.hosts[i])
		w.waitSeats()
		w.seeVotes()
	}
}

// upgrade kills the node of release 0.6, converts its directory, and starts a current node. The
// machine is isolated meanwhile, so that the other members cannot repair a loss before its check.
func (w *world) upgrade(h *host) {
	restart := w.kill("kill", []*host{h})
	w.upgradedAt = time.Now()
	reconnect := w.disturbPaths("isolate", func(from, to int) bool { return from == h.index || to == h.index }, lan.Path{Cut: true})
	h.program = ""
	before := w.readVotes(h)
	unfinished := w.interruptConversion(h)
	n := w.launchNode(h)
	require.NoError(w.t, n.Started(), "%s completes its conversion", n.Name)
	n.Kill()
	w.cutPower(h)
	require.False(w.t, isConverting(h), "%s has started before the end of its conversion", n.Name)
	after := w.readVotes(h)
	for key, vote := range before {
		if !vote.Ballot.Less(after[key].Ballot) { // even an isolated node votes for its own rounds
			require.Equal(w.t, vote, after[key], "the conversion of %s has changed %q", n.Name, key)
		}
	}
	w.t.Logf("%s has converted %d votes; %d faults left its conversion unfinished", n.Name, len(before), unfinished)
	if len(before) > 0 {
		require.GreaterOrEqual(w.t, unfinished, minInterruptions, "too few faults have hit the conversion; raise -data")
	}
	reconnect()
	restart()
}

// interruptConversion starts nodes that kill themselves, and cuts the power after two of three. It
// returns how many have left the conversion unfinished.
func (w *world) interruptConversion(h *host) (unfinished int) {
	for _, stage := range interruptions {
		for range stage.kills {
			h.selfKill = unsynced.Kill{Number: 1 + w.random.IntN(stage.calls), From: stage.from}
			n := w.launchNode(h)
			_ = n.Started() // it succeeds if the conversion has too few calls left
			n.Kill()
			require.Equal(w.t, syscall.SIGKILL, n.Cmd.ProcessState.Sys().(syscall.WaitStatus).Signal(),
				"%s ended by itself: %s", n.Name, n.Logs.Excerpt())
			if isConverting(h) {
				unfinished++
			}
			if w.random.IntN(3) > 0 {
				w.cutPower(h)
			}
		}
	}
	h.selfKill = unsynced.Kill{}
	return unfinished
}

// isConverting reports whether the directory of a host has the plan of a conversion.
func isConverting(h *host) bool {
	_, err := os.Stat(filepath.Join(h.disk, disk.FileName+".plan"))
	return err == nil
}

// readVotes reads the directory of a host without a node.
func (w *world) readVotes(h *host) map[paxos.Key]paxos.Held {
	r, err := disk.OpenReader(h.disk)
	require.NoError(w.t, err)
	defer r.Close()
	require.NoError(w.t, r.Damage())
	votes := make(map[paxos.Key]paxos.Held)
	require.NoError(w.t, r.EachKey(func(key paxos.Key) error {
		record, err := r.Record(key)
		votes[key] = record.Held
		return err
	}))
	return votes
}
