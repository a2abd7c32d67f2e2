package command

import (
	"context"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestCommitCommand(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, _ := cluster.Start(t, 1, cluster.Setup{Size: 1})
	run := func(line string) (out, errs string, status int) {
		return cluster.Command{Cookie: c.Cookie()}.Run(t, strings.Fields(line+" --timeout 1m --at "+c.At(1))...)
	}
	out, _, _ := run("put leader me --until +1h -o json")
	rev := regexp.MustCompile(`"rev": ?"((\d+)[^"]*)"`).FindStringSubmatch(out)
	require.NotNil(t, rev, out)
	for _, step := range []struct {
		line      string
		status    int
		out, errs string
	}{
		{line: "commit if-held leader " + rev[2] + " if-rev leader " + rev[1] + " set state 42 create {job,1} [a] ttl 1h", out: "ok\n"},
		{line: "commit set state 0 if-held leader 1", status: 3, errs: `"leader" is false`},
		{line: "commit set state 0 if-rev gone " + rev[1], status: 3, errs: `"gone" is false.*has no value`},
		{line: "commit set state 0 create {job,1} b", status: 6, errs: `"{job,1}" is false`},
		{line: "commit set state 0 delete state", status: 1, errs: "twice"},
		{line: "commit set state 0 set other", status: 2, errs: "step 2"},
		{line: "commit set state 0 put other 1", status: 2, errs: "expected if-held"},
		{line: "commit set state 0 if-held leader me", status: 2, errs: "TOKEN is invalid"},
		{line: "commit set state 0" + strings.Repeat(" if-absent a", 128), status: 1, errs: "128 steps"},
		{line: "commit", status: 2, errs: "STEP"},
		{line: "get state", out: "42\n"},
		{line: "kv commit set app/a 007 create app/b 50% delete app/c"},
		{line: "kv commit if-absent app/b delete app/a", status: 6, errs: `"app/b" is false`},
		{line: "kv list --values", out: "app/a\t007\napp/b\t50%\n"},
	} {
		out, errs, status := run(step.line)
		require.Equal(t, []any{step.status, step.out}, []any{status, out}, "%.80s: %s", step.line, errs)
		require.Regexp(t, step.errs, errs, step.line)
	}
}

var savedValue = regexp.MustCompile(`"key":"\d+","value":"(\d+)"`)

func TestBackupContainsNoPartOfTransaction(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, _ := cluster.Start(t, 3, cluster.Setup{})
	kv := cluster.JoinAsSpare(t, c)
	const keys = 60
	cluster.Program(t) // builds it before the load starts
	ctx, stop := context.WithCancel(t.Context())
	var commits atomic.Int64
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for {
			tx := kv.Txn()
			for key := range keys {
				tx.Set(key, commits.Load())
			}
			if err := tx.Commit(ctx); ctx.Err() != nil || !assert.NoError(t, err) {
				return
			}
			commits.Add(1)
		}
	})
	for range 5 {
		before := commits.Load()
		expect.Eventually(t, "transactions run", func() bool { return commits.Load() > before+1 })
		backup, errs, status := cluster.OnCluster(t, c, "", "backup")
		require.Zero(t, status, errs)
		values := savedValue.FindAllStringSubmatch(backup, -1)
		require.Len(t, values, keys)
		for _, v := range values {
			require.Equal(t, values[0][1], v[1])
		}
	}
}
