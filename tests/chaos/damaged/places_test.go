//go:build linux

package damaged

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/damage"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestEachPlace")
	seeds     = flag.Uint64("seeds", 1, "the number of seeds; four consecutive ones give each place each fault")
)

// missingSegment removes the file of a place.
const missingSegment damage.Fault = "missing segment"

// An outcome is what happens to the member ID of a node whose directory was damaged while it was
// stopped. A running node has all records in memory, and keeps its ID.
type outcome int

const (
	keepsID outcome = iota
	// mayRejoin is for damage whose effect depends on the entries around it.
	mayRejoin
	rejoins
)

// A place is a kind of place in a data directory.
type place struct {
	name    string
	outcome outcome
	// find returns the candidates.
	find func(c *testCluster, l *damage.Log) []damage.Range
}

var places = []place{
	{"a value", keepsID, liveValues(long, permanent, locks)},
	{"a piece", keepsID, liveValues(pieced)},
	{"garbage", keepsID, garbage},
	{"the head of a record", rejoins, liveHeads(short, long, pieced, permanent)},
	{"the head of a lock", rejoins, liveHeads(locks)},
	{"kills", mayRejoin, latest(damage.Kills, 4)},
	{"a header", mayRejoin, latest(damage.Header, 40)},
	{"the metadata", mayRejoin, latest(damage.Metadata, 1)},
	{"the last commit", mayRejoin, func(_ *testCluster, l *damage.Log) []damage.Range { return l.Commits[len(l.Commits)-1:] }},
	{"the anchor", mayRejoin, anchorFields},
	{"a sealed segment", mayRejoin, sealedSegments},
	{"the tail", mayRejoin, tail},
}

// removable are the places whose files are removed.
var removable = []place{
	{"a sealed segment", rejoins, func(c *testCluster, l *damage.Log) []damage.Range {
		return slices.DeleteFunc(liveHeads(long)(c, l), func(r damage.Range) bool { return r.File == tail(c, l)[0].File })
	}},
	{"the tail", rejoins, tail},
}

// live returns the last of the entries of each key in some groups. It omits the last commit, whose
// damage may look like a torn write.
func (c *testCluster) live(l *damage.Log, groups []group, entriesOf func(key string) []damage.Entry) (live []damage.Entry) {
	for _, g := range groups {
		for _, key := range c.of(g) {
			if all := entriesOf(key); len(all) > 0 && all[len(all)-1].Commit < len(l.Commits)-1 {
				live = append(live, all[len(all)-1])
			}
		}
	}
	return live
}

func liveValues(groups ...group) func(*testCluster, *damage.Log) []damage.Range {
	return func(c *testCluster, l *damage.Log) (values []damage.Range) {
		for _, e := range c.live(l, groups, func(key string) []damage.Entry { return l.Copies(c.values[key]) }) {
			values = append(values, e.Value)
		}
		return values
	}
}

func liveHeads(groups ...group) func(*testCluster, *damage.Log) []damage.Range {
	return func(c *testCluster, l *damage.Log) (heads []damage.Range) {
		for _, e := range c.live(l, groups, l.Votes) {
			heads = append(heads, e.Head)
		}
		return heads
	}
}

// garbage returns the long values that were overwritten or deleted.
func garbage(c *testCluster, l *damage.Log) (values []damage.Range) {
	for _, key := range slices.Concat(c.of(long), c.deleted) {
		votes := l.Votes(key)
		for _, e := range votes[:max(len(votes)-1, 0)] {
			if e.Value.Length > 0 {
				values = append(values, e.Value)
			}
		}
	}
	return values
}

// latest selects the last entries of a kind.
func latest(kind damage.Kind, count int) func(*testCluster, *damage.Log) []damage.Range {
	return func(_ *testCluster, l *damage.Log) (heads []damage.Range) {
		all := l.Select(func(e damage.Entry) bool { return e.Kind == kind })
		for _, e := range all[max(len(all)-count, 0):] {
			heads = append(heads, e.Head)
		}
		return heads
	}
}

// anchorFields returns the magic, the checksum, the format and the ID.
func anchorFields(_ *testCluster, l *damage.Log) []damage.Range {
	const magic, length = "paxoskv anchor\n", 36
	return []damage.Range{{File: l.Anchor.File, Offset: bytes.Index(l.Anchor.Bytes(), []byte(magic)), Length: length}}
}

func sealedSegments(_ *testCluster, l *damage.Log) []damage.Range {
	return l.Segments[:len(l.Segments)-1]
}

func tail(_ *testCluster, l *damage.Log) []damage.Range { return l.Segments[len(l.Segments)-1:] }

// One cluster of three goes through all cases of a seed, so a case also meets what the earlier
// repairs have left.
func TestEachPlace(t *testing.T) {
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		for state, isStopped := range map[string]bool{"running": false, "stopped": true} {
			t.Run(fmt.Sprint(state, "/", seed), func(t *testing.T) {
				t.Parallel()
				c := startWithKeys(t, seed, 3)
				for i, p := range places {
					c.runCase(p, damage.Faults[(int(seed)+i)%len(damage.Faults)], isStopped)
				}
				for _, p := range removable {
					c.runCase(p, missingSegment, isStopped)
				}
			})
		}
	}
}

// runCase damages a place of a random member, and checks that the cluster heals.
func (c *testCluster) runCase(p place, f damage.Fault, isStopped bool) {
	victim, before := c.anyNode(), c.awaitMembers()
	expect.Eventually(c.t, "the member has "+p.name, func() bool { // the cleaner may have removed all garbage
		c.changeKeys()
		if isStopped {
			c.kill(victim)
			defer c.start(victim)
		}
		return c.damagePlace(victim, p, f)
	})
	c.meetDamage(victim)
	c.awaitMembers()
	c.scrub()
	c.requireKeys()

	after := c.awaitMembers()
	hasRejoined := after[victim-1] != before[victim-1]
	before[victim-1] = after[victim-1]
	require.Equal(c.t, before, after, "an intact member was replaced")
	if !isStopped || p.outcome != mayRejoin {
		require.Equal(c.t, isStopped && p.outcome == rejoins, hasRejoined, "whether the member has a new ID")
	}
	if hasRejoined {
		copied := int(c.report(victim).CopiedBytes)
		c.t.Logf("it has rejoined, and copied %d of %d bytes", copied, c.bytes())
		require.Less(c.t, copied, c.bytes()/2, "the member has not kept its intact records")
	}
	c.requireDurableRepair(victim)
}

// damagePlace damages a random place of a kind, and reports whether the node has one.
func (c *testCluster) damagePlace(number int, p place, f damage.Fault) bool {
	defer c.pause(number)()
	l := c.read(number)
	candidates := p.find(c, l)
	if len(candidates) == 0 {
		return false
	}
	target := candidates[c.random.IntN(len(candidates))]
	if f == missingSegment {
		c.t.Logf("node %d loses %s: %s", number, p.name, filepath.Base(target.Path))
		require.NoError(c.t, os.Remove(target.Path))
		return true
	}
	change := l.Plan(c.random, f, target)
	c.t.Logf("node %d gets a %s in %s: %v", number, f, p.name, change)
	require.NoError(c.t, change.Apply())
	return true
}

// meetDamage lets one kind of request come before the scrub, or none.
func (c *testCluster) meetDamage(number int) {
	requests := []func(){func() {}, func() { c.requireReads(number) }, func() { c.requireListing(number) }, c.requireBackup, c.writeKeys}
	requests[c.random.IntN(len(requests))]()
}

// requireDurableRepair restarts a member, which must keep its ID, and must then be enough for a
// quorum with either other one.
func (c *testCluster) requireDurableRepair(number int) {
	seats := c.awaitMembers()
	c.kill(number)
	c.start(number)
	require.Equal(c.t, seats, c.awaitMembers(), "the seats after a restart")
	intact := 1 + (number+c.random.IntN(2))%3
	c.kill(intact)
	c.requireKeys()
	c.start(intact)
	require.Equal(c.t, seats, c.awaitMembers(), "the seats after a restart")
}
