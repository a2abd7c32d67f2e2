package command

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// restoreSummary returns the first line that a restore prints. Scripts may parse it.
func restoreSummary(restored, taken, skipped int) string {
	return fmt.Sprintf("restored: %d, %s", restored, notRestored(taken, skipped))
}

// notRestored returns the end of restoreSummary.
func notRestored(taken, skipped int) string {
	return fmt.Sprintf("conflicts with existing keys: %d, skipped temporary keys: %d\n", taken, skipped)
}

// After a restore every new entry has a higher token than the backup: also that of a key that was
// not restored, from a spare, after all members have restarted.
func TestRestoreRaisesTokens(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, nodes := cluster.Start(t, 3, cluster.Setup{Disk: t.TempDir()})
	ahead := uint64(time.Now().Add(1000 * time.Hour).UnixMicro())
	cluster.OnFirst(t, c, 0, cluster.BackupOf(`{"key":"kept","value":"1","rev":"5.a@h#1"}`,
		fmt.Sprintf(`{"key":"lock","value":"1","rev":"%d.a@h#1","ties":["{node,a@h}"]}`, ahead)), "restore")
	kept, err := nodes[1].Get(cluster.Atom("kept"))
	require.NoError(t, err)
	require.Greater(t, kept.Rev.Token, ahead)
	for i, key := range []string{"lock", "after a restart"} {
		spare := c.StartNode(4 + i)
		e, err := spare.Put(cluster.Atom("%s", key), 2)
		require.NoError(t, err)
		require.Greater(t, e.Rev.Token, ahead, key)
		spare.Kill()
		if i == 0 {
			for _, n := range nodes {
				n.Kill()
			}
			c.WaitReady(nodes[0].Restart(), nodes[1].Restart(), nodes[2].Restart())
		}
	}
}

// A restore ties keys only to the entries of the backup, keeps an acknowledged Set, and writes
// nothing if a key exceeds a limit.
func TestRestoreIntoUsedCluster(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, nodes := cluster.Start(t, 1, cluster.Setup{Size: 1})
	n, until := nodes[0], time.Now().Add(time.Hour)
	said := cluster.OnFirst(t, c, 1, cluster.BackupOf(`{"key":"first","value":"1"}`, `{"key":"big","value":"<<\"`+strings.Repeat("x", 16<<20)+`\">>"}`), "restore")
	require.Regexp(t, "line 2: key big: .* the limit is 16777216", said)
	cluster.Gone(t, nodes, cluster.Atom("first"))

	cluster.Put(t, n, cluster.Atom("lock"), 1, cluster.Options{PIDs: cluster.PIDs(n.Spawn())})
	cluster.Put(t, n, cluster.Atom("lease"), 1, cluster.Options{Until: until.Add(time.Minute)})
	cluster.Put(t, n, etf.Tuple{cluster.Atom("config"), cluster.Atom("k"), 1}, cluster.Atom("new"))
	file := cluster.BackupOf(`{"key":"on_lock","value":"1","ties":["{key,lock}"]}`, `{"key":"lock","value":"1","ties":["{node,a@h}"]}`,
		`{"key":"on_lease","value":"1","ties":["{key,lease}"]}`, fmt.Sprintf(`{"key":"lease","value":"1","ties":["{until,%d}"]}`, until.UnixMilli()),
		`{"key":"c","value":"1","ties":["{key,b}"]}`, `{"key":"b","value":"1","ties":["{key,a}"]}`, `{"key":"a","value":"1"}`,
		`{"key":"{config,k,2}","value":"old"}`)
	for range 2 {
		require.Contains(t, cluster.OnFirst(t, c, 6, file, "restore"), restoreSummary(4, 1, 3))
	}
	for _, key := range []any{cluster.Atom("on_lock"), cluster.Atom("on_lease"), etf.Tuple{cluster.Atom("config"), cluster.Atom("k"), 2}} {
		cluster.Gone(t, nodes, key)
	}
}

// A backup has the buckets of all nodes, and keys and values of the full depth. A restore puts them
// into their buckets, and an emptiable bucket stays emptiable.
func TestBackupCoversCluster(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, nodes := cluster.Start(t, 1, cluster.Setup{Size: 1})
	var deep any = cluster.Atom("leaf")
	for range term.MaxDepth {
		deep = etf.Tuple{deep}
	}
	cluster.Put(t, nodes[0], deep, deep)
	cluster.OnFirst(t, c, 0, "", "put", "tied", "1", "--key", term.Format(deep))
	cluster.Put(t, nodes[0], cluster.Atom("target"), 1)
	cluster.Put(t, nodes[0], cluster.Atom("on_target"), 1, cluster.Options{Keys: []any{cluster.Atom("target")}})
	spare := c.StartShell(2, "--size", "1", "--emptiable-bucket", "jobs", "--bucket", "plain")
	spare.Expect("put a 1 --bucket jobs", "{ok,1}")
	spare.Expect("put a 2 --bucket plain", "{ok,2}")
	spare.Exit()
	all, one := cluster.OnFirst(t, c, 0, "", "backup"), cluster.OnFirst(t, c, 0, "", "backup", "--bucket", "plain")
	require.Contains(t, cluster.OnFirst(t, c, 1, "", "backup", "--bucket", "typo"), "no bucket")
	target, err := nodes[0].Get(cluster.Atom("target"))
	require.NoError(t, err)
	require.Contains(t, all, fmt.Sprintf(`"ties":["{key,target}"],"key_revs":["%s"]`, target.Rev))
	nodes[0].Kill()

	other, fresh := cluster.Start(t, 1, cluster.Setup{Size: 1})
	require.Contains(t, cluster.OnFirst(t, other, 0, one, "restore"), "restored: 1,")
	cluster.Gone(t, fresh, cluster.Atom("a"))
	require.Regexp(t, `(?s)restored: 1,.*only "jobs" is restored`, cluster.OnFirst(t, other, 0, all, "restore", "--bucket", "jobs"))
	require.Regexp(t, `buckets.*"jobs".*"typo"`, cluster.OnFirst(t, other, 2, all, "restore", "--bucket", "typo"))
	require.Contains(t, cluster.OnFirst(t, other, 0, all, "restore"), "restored: 6,")
	require.Equal(t, term.Format(deep)+"\n", cluster.OnFirst(t, other, 0, "", "get", term.Format(deep)))
	again := cluster.OnFirst(t, other, 0, "", "backup")
	require.Contains(t, again, `{"bucket":"jobs","kind":"emptiable"}`)
	require.Regexp(t, `"key":"a","value":"1".*"bucket":"jobs"`, again)
	require.Regexp(t, `"key":"a","value":"2".*"bucket":"plain"`, again)
	require.Contains(t, cluster.OnFirst(t, other, 0, one, "restore", "--bucket", "PaxosKV"), "restored: 1,")
	require.Equal(t, "2\n", cluster.OnFirst(t, other, 0, "", "get", "a"))
}

// A restore sends only as many bytes at a time as a node admits.
func TestRestoreBoundsBytesInFlight(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c := cluster.New(t, cluster.Setup{Disk: t.TempDir()})
	var nodes []*cluster.Shell
	for number := 1; number <= 3; number++ {
		nodes = append(nodes, c.StartShell(number, "--limits", "key=1K,value=256K,under-way=300K"))
	}
	nodes[0].Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
	var lines []string
	for i := range 128 {
		lines = append(lines, fmt.Sprintf(`{"key":"%d","value":"<<\"%s\">>"}`, i, strings.Repeat("x", 250_000)))
	}
	require.Contains(t, cluster.OnFirst(t, c, 0, cluster.BackupOf(lines...), "restore"), "restored: 128,")
}

// The commands of the last release and the current ones read each other's files, on the nodes of
// either version.
func TestBackupAcrossVersions(t *testing.T) {
	t.Parallel()
	old, current := release.Build(t).Program, cluster.Program(t)
	start := func(t *testing.T, program string) *cluster.Cluster {
		c := cluster.New(t, cluster.Setup{Size: 1})
		c.StartProgram(program, 1, "--size", "1", "--emptiable-bucket", "jobs").Expect("cluster", cluster.ClusterLine(1, 1))
		return c
	}
	for name, nodes := range map[string]string{"old nodes": old, "current nodes": current} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := start(t, nodes)
			cluster.OnFirst(t, c, 0, "", "put", "a", "1")
			cluster.OnFirst(t, c, 0, "", "put", "lease", "2", "--until", "+1h", "--bucket", "jobs")
			cluster.OnFirst(t, c, 0, "", "put", "tied", "3", "--key", "lease", "--bucket", "jobs")
			for saves, restores := range map[string]string{old: current, current: old} {
				other, file := start(t, nodes), cluster.ProgramOnFirst(t, saves, c, 0, "", "backup", "--bucket", "jobs")
				require.Contains(t, cluster.ProgramOnFirst(t, restores, other, 0, file, "restore", "--bucket", "jobs"), "restored: 2,")
				require.Equal(t, "3\n", cluster.OnFirst(t, other, 0, "", "get", "tied", "--bucket", "jobs"))
			}
			other, all := start(t, nodes), cluster.OnFirst(t, c, 0, "", "backup")
			require.Contains(t, cluster.ProgramOnFirst(t, old, start(t, nodes), 0, all, "restore"), "restored: 3,")
			require.Contains(t, cluster.OnFirst(t, other, 0, all, "restore"), "restored: 3,")
			require.Equal(t, "3\n", cluster.OnFirst(t, other, 0, "", "get", "tied", "--bucket", "jobs"))
		})
	}
}

func TestRestoreKeepsMutabilityAndTiesToSwappedKeys(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	c, _ := cluster.Start(t, 3, cluster.Setup{})
	ctx, kv := t.Context(), cluster.JoinAsSpare(t, c)
	e, err := kv.Put(ctx, "swapped", 1, paxoskv.Mutable())
	require.NoError(t, err)
	_, err = kv.Put(ctx, "tied", 1, paxoskv.TiedToKey("swapped"))
	require.NoError(t, err)
	saved, err := kv.Swap(ctx, e, 2)
	require.NoError(t, err)
	backup, said, status := cluster.OnCluster(t, c, "", "backup")
	require.Zero(t, status, said)
	require.NoError(t, kv.Delete(ctx, saved))
	expect.Eventually(t, "the erasure of the tied key", func() (bool, any) {
		_, err := kv.Get(ctx, "tied")
		return errors.Is(err, paxoskv.ErrNotFound), err
	})

	_, said, status = cluster.OnCluster(t, c, backup, "restore")
	require.Zero(t, status, said)
	e, err = kv.Get(ctx, "swapped")
	require.NoError(t, err)
	require.EqualValues(t, 2, e.Value)
	require.True(t, e.Ties.Mutable)
	_, err = kv.Swap(ctx, e, 3)
	require.NoError(t, err)
	_, err = kv.Get(ctx, "tied")
	require.NoError(t, err)
}
