//go:build linux

package damaged

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/damage"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// leaveOneCopy damages each long value on all members but one of the keepers.
func (c *testCluster) leaveOneCopy(keepers ...int) {
	for number := 1; number <= c.size; number++ {
		var damaged []string
		for i, key := range c.longKeys() {
			if keepers[i%len(keepers)] != number {
				damaged = append(damaged, key)
			}
		}
		c.damageValues(number, damaged...)
	}
}

func TestBackupAndReplacementNeedOneCopyOfEachValue(t *testing.T) {
	t.Parallel()
	c := startWithKeys(t, 1, 3)
	seats := c.awaitMembers()
	c.leaveOneCopy(1, 2, 3)
	c.requireBackup()
	c.scrub()
	require.Equal(t, seats, c.awaitMembers())

	c.leaveOneCopy(1, 2)
	c.kill(3)
	require.NoError(t, os.RemoveAll(c.Disk(3)))
	c.start(3)
	require.Equal(t, seats[:2], c.awaitMembers()[:2])
	c.scrub()
	for number := 1; number <= 2; number++ { // only the copies of the new member are left
		c.damageValues(number, c.longKeys()...)
	}
	c.requireKeys()
}

func TestFlippedBitsInShortValuesCostNoSeat(t *testing.T) {
	t.Parallel()
	c := startWithKeys(t, 1, 3)
	seats, keys := c.awaitMembers(), c.of(short)
	c.kill(1, 2, 3)
	for number := 1; number <= 3; number++ {
		for _, key := range []string{keys[number], keys[number%3+1]} {
			l := c.read(number) // again, because both values may be in one sector
			votes := l.Votes(key)
			value := votes[len(votes)-1].Value
			require.Positive(t, value.Length, "the value is part of the head")
			require.NoError(t, l.Plan(c.random, damage.FlippedBit, value).Apply())
		}
		c.start(number)
	}
	require.Equal(t, seats, c.awaitMembers())
	c.requireKeys()
	c.scrub()
}

func TestStandbyHasTheLastCopy(t *testing.T) {
	t.Parallel()
	c := startWithKeys(t, 1, 3)
	c.flags[4] = []string{"--standby"}
	c.start(4)
	c.awaitStored(4)
	c.leaveOneCopy(4)
	c.requireReads(1)
	c.scrub()
	c.kill(4)
	c.requireKeys()
}

func TestFullClusterIsRepaired(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	const megabytes, fillerBytes = 8, 20_000
	root, volumes := t.TempDir(), make(map[int]spawn.Starter)
	for number := 1; number <= 3; number++ {
		volumes[number] = cluster.MountVolume(t, root, megabytes)
	}
	c := newCluster(t, 1, cluster.Setup{Size: 3, Disk: root, Machine: func(number int) (string, spawn.Starter) { return "127.0.0.1", volumes[number] }})
	c.startMembers()
	c.createKeys()
	for i := 0; ; i++ {
		line := fmt.Sprintf("PUT /v1/kv/filler/%d?timeout=50s", i)
		if hasReason(c.send(1, line, strings.Repeat("f", fillerBytes), http.StatusInsufficientStorage), "full") {
			break
		}
	}
	for _, volume := range volumes { // another program takes the rest
		require.Error(t, volume.Do(func() error { return os.WriteFile(filepath.Join(root, "other"), make([]byte, megabytes<<20), 0o600) }))
	}

	seats := c.awaitMembers()
	c.leaveOneCopy(1, 2, 3)
	c.scrub()
	require.True(t, c.damagePlace(1, place{name: "a head", find: liveHeads(long)}, damage.ZeroedSector))
	c.scrub()
	require.Equal(t, seats, c.awaitMembers())
	c.requireKeys()
	c.requireDurableRepair(1)
}

// filesOf returns the contents of the anchor and the segments of a node, by name.
func (c *testCluster) filesOf(number int) map[string]string {
	paths, err := filepath.Glob(filepath.Join(c.Disk(number), disk.FileName+"*"))
	require.NoError(c.t, err)
	files := make(map[string]string)
	for _, path := range paths {
		content, err := os.ReadFile(path)
		require.NoError(c.t, err)
		files[filepath.Base(path)] = string(content)
	}
	return files
}

// awaitDiagnosis waits until the doctor reports a problem with all of some words.
func (c *testCluster) awaitDiagnosis(words ...string) {
	c.t.Helper()
	expect.Eventually(c.t, fmt.Sprintf("the doctor reports %q", words), func() (bool, any) {
		out, errs, status := cluster.Command{Program: program(c.t), Cookie: c.Cookie()}.Run(c.t, "doctor", c.At(1))
		return status != 0 && !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(out, word) }), out + errs
	})
}

// salvage saves the directories of all members, which must be stopped.
func (c *testCluster) salvage() (backup, notices string, status int) {
	args := []string{"backup"}
	for number := 1; number <= c.size; number++ {
		args = append(args, "--from-dir", c.Disk(number))
	}
	return c.run(args...)
}

func TestMajorityWithLostRecordsDiscardsNothing(t *testing.T) {
	t.Parallel()
	c := startWithKeys(t, 1, 3)
	seats := c.awaitMembers()
	c.kill(2, 3)
	putBack := c.removeSegmentOf(2, c.of(permanent)[0])
	c.removeSegmentOf(3, c.of(short)[0])
	files := []map[string]string{c.filesOf(2), c.filesOf(3)}
	c.start(2)
	c.start(3)
	c.awaitDiagnosis(c.Name(2), c.Name(3), "damaged", "--from-dir")
	for _, number := range c.running() {
		_, err := c.nodes[number].web.Send(expect.Timeout, "PUT /v1/kv/other?timeout=200ms", "value")
		require.ErrorContains(t, err, "status 50", "the damaged members must not vote")
	}
	c.kill(1, 2, 3)
	for i, before := range files {
		require.True(t, maps.Equal(before, c.filesOf(i+2)), "node %d has changed its files", i+2)
	}

	backup, notices, _ := c.salvage()
	require.Contains(t, notices, "is missing")
	for _, key := range c.deleted { // a segment may have had their kills
		if strings.Contains(notices, key) {
			backup = strings.ReplaceAll(backup, key, "unproven")
		}
	}
	c.requireSaved(backup)

	putBack()
	c.startMembers()
	require.Equal(t, seats[:2], c.awaitMembers()[:2])
	require.NotEqual(t, seats[2], c.awaitMembers()[2])
	c.scrub()
	c.requireDurableRepair(3)
}

// requireLost requires that a read of a key fails with an error that names it.
func (c *testCluster) requireLost(number int, key string) {
	c.t.Helper()
	got, err := c.nodes[number].web.Send(expect.Timeout, "GET /v1/kv/"+key, "")
	require.Error(c.t, err, "%.200q", got)
	require.True(c.t, hasReason(got, "damaged"), got)
	require.Contains(c.t, got, key)
}

// resize changes the size, and waits until the members have merged.
func (c *testCluster) resize(size int) {
	c.t.Helper()
	_, errs, status := c.run("resize", fmt.Sprint(size), "--timeout", "50s")
	require.Zero(c.t, status, errs)
	c.size = size
	c.awaitMembers()
	for number := 1; number <= size; number++ {
		expect.Eventually(c.t, fmt.Sprintf("node %d has merged", number), func() (bool, any) {
			r := c.report(number)
			return r.ToMerge == 0 && r.Behind == 0, fmt.Sprintf("%+v", r)
		})
	}
}

func TestLostKeysDelayNoResizeAndNoReplacement(t *testing.T) {
	t.Parallel()
	c := startWithKeys(t, 1, 3)
	lost := []string{c.of(long)[0], c.of(pieced)[0], c.of(permanent)[0]}
	c.lose(lost...)
	c.start(4)
	c.resize(4)
	c.kill(4)
	c.resize(3)
	c.kill(3)
	require.NoError(t, os.RemoveAll(c.Disk(3)))
	c.start(3)
	c.awaitMembers()
	c.kill(1)
	for _, key := range lost {
		c.requireLost(3, key)
	}
	c.requireReads(3)

	c.start(1)
	c.awaitMembers()
	for _, key := range lost {
		c.delete(key)
	}
	c.scrub()
	c.requireKeys()
}

func TestLoneNodeLosesOnlyTheDamagedKeys(t *testing.T) {
	t.Parallel()
	c := startWithKeys(t, 1, 1)
	seats := c.awaitMembers()
	lost := []string{c.of(long)[0], c.of(pieced)[0], c.of(permanent)[0]}
	c.lose(lost...)
	require.Equal(t, seats, c.awaitMembers())
	for _, key := range lost {
		c.requireLost(1, key)
	}
	c.requireReads(1)
	backup, errs, status := c.run("backup", "--timeout", "50s")
	require.NotZero(t, status)
	c.requireSaved(backup)
	for _, key := range lost {
		require.Contains(t, errs, key)
	}
	c.awaitDiagnosis(lost[0])

	c.write(putLine, lost[0], long.bytes)
	c.delete(lost[1])
	c.delete(lost[2])
	c.scrub()
	c.kill(1)
	c.start(1)
	require.Equal(t, seats, c.awaitMembers())
	c.requireKeys()

	// Without another member, lost records leave only the salvage.
	c.kill(1)
	putBack := c.removeSegmentOf(1, c.of(permanent)[0])
	c.start(1)
	c.awaitDiagnosis("damaged", "--from-dir")
	c.kill(1)
	putBack()
	c.start(1)
	require.Equal(t, seats, c.awaitMembers())
	c.requireKeys()
}
