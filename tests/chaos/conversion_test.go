//go:build linux

package chaos

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/hooks"
	"github.com/paxoskv/paxoskv/tests/support/hooks/unsynced"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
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

// minInterruptions is how many kills must leave a conversion unfinished.
const minInterruptions = 3

// conversions is the number of copies of the fixture that a run converts.
const conversions = 3

// The node is the only member of its cluster, so no other can repair a loss before its check.
func TestConversionSurvivesPowerCuts(t *testing.T) {
	parts.Long(t)
	dir := t.TempDir()
	build(t, dir, suite.Planted(t), "./cmd/agent")
	t.Logf("seed %d", flags.seed)
	random := rand.New(rand.NewPCG(flags.seed, 1))
	for range conversions {
		c := newConversion(t, filepath.Join(dir, "agent"), random)
		before := c.readVotes()
		require.NotEmpty(t, before)
		require.GreaterOrEqual(t, c.interrupt(), minInterruptions, "too few faults have hit the conversion")
		c.complete()
		after := c.readVotes()
		for key, vote := range before {
			if !vote.Ballot.Less(after[key].Ballot) { // the node votes for its own rounds
				require.Equal(t, vote, after[key], "the conversion has changed %q", key)
			}
		}
	}
}

// conversion is a node whose directory has a format before 7.
type conversion struct {
	t       *testing.T
	cluster *cluster.Cluster
	random  *rand.Rand
	// hooks are those of the next process.
	hooks unsynced.Options
}

func newConversion(t *testing.T, program string, random *rand.Rand) *conversion {
	c := &conversion{t: t, random: random}
	c.cluster = cluster.New(t, cluster.Setup{Size: 1, Program: program, Disk: release.Directories(t, "killed-0.6"),
		Env: func(int) []string { return []string{c.hooks.Variable(), hooks.ShortSegments(0)} }})
	c.hooks = unsynced.Options{DataDir: c.cluster.Disk(1), Journals: t.TempDir()}
	return c
}

// interrupt starts nodes that kill themselves, and cuts the power after two of three. It returns
// how many have left the conversion unfinished.
func (c *conversion) interrupt() (unfinished int) {
	for _, stage := range interruptions {
		for range stage.kills {
			c.hooks.Kill = unsynced.Kill{Number: 1 + c.random.IntN(stage.calls), From: stage.from}
			n := c.cluster.LaunchAgent("", 1)
			_ = n.Started() // it succeeds if the conversion has too few calls left
			n.Kill()
			require.Equal(c.t, syscall.SIGKILL, n.Cmd.ProcessState.Sys().(syscall.WaitStatus).Signal(),
				"%s ended by itself: %s", n.Name, n.Logs.Excerpt())
			if c.isUnfinished() {
				unfinished++
			}
			if c.random.IntN(3) > 0 {
				c.cutPower()
			}
		}
	}
	return unfinished
}

// complete lets a node start, and cuts its power.
func (c *conversion) complete() {
	c.hooks.Kill = unsynced.Kill{}
	n := c.cluster.StartNode(1)
	n.Kill()
	c.cutPower()
	require.False(c.t, c.isUnfinished(), "%s has started before the end of its conversion", n.Name)
	require.Empty(c.t, lostStateLine.FindString(n.Log()), "the directory is damaged")
}

func (c *conversion) cutPower() {
	_, err := unsynced.PowerCut(c.hooks.DataDir, c.hooks.Journals, c.random)
	require.NoError(c.t, err)
}

// isUnfinished reports whether the directory has the plan of a conversion.
func (c *conversion) isUnfinished() bool {
	_, err := os.Stat(filepath.Join(c.hooks.DataDir, disk.FileName+".plan"))
	return err == nil
}

// readVotes reads the directory without a node.
func (c *conversion) readVotes() map[paxos.Key]paxos.Held {
	r, err := disk.OpenReader(c.hooks.DataDir)
	require.NoError(c.t, err)
	defer r.Close()
	require.NoError(c.t, r.Damage())
	votes := make(map[paxos.Key]paxos.Held)
	require.NoError(c.t, r.EachKey(func(key paxos.Key) error {
		record, err := r.Record(key)
		votes[key] = record.Held
		return err
	}))
	return votes
}
