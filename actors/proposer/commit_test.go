package proposer_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func step(name etf.Atom, args ...etf.Term) etf.Term { return append(etf.Tuple{name}, args...) }

func TestCommitRequests(t *testing.T) {
	t.Parallel()
	cluster := apptest.Cluster(t, 2)
	c, ctx, kv := newLockClient(t, cluster.Node(1), cluster.Node(0)), apptest.Context(t), cluster.Store(0)
	commit := func(steps ...etf.Term) string { return c.call("commit", append(etf.List{}, steps...), flags("why")) }
	require.Equal(t, "ok", commit())
	require.Equal(t, "ok", commit(step("create", "leader", 1, c.as()), step("if_absent", "a"), step("set", "a", 1), step("set", "b", 2)))
	leader, err := kv.Get(ctx, "leader")
	require.NoError(t, err)
	require.Equal(t, []etf.Pid{c.Self()}, leader.Ties.PIDs)
	first := c.succeed("put", "a", 0, flags("rev"))[1]
	require.Equal(t, "ok", commit(step("if_held", "leader", leader.Since.Token), step("if_rev", "a", first), step("set", "a", 3), step("delete", "b")))

	require.Equal(t, `{error,{erased,"leader"}}`, commit(step("set", "a", 4), step("if_held", "leader", 1)))
	require.Equal(t, `{error,{changed,"a"}}`, commit(step("if_rev", "a", first)))
	require.Equal(t, `{error,{changed,"a"}}`, commit(step("create", "a", 4, flags())))
	require.Equal(t, `{error,{not_found,"b"}}`, commit(step("if_rev", "b", first)))
	require.Equal(t, `{error,{not_found,<<"b">>}}`, commit(step("if_rev", []byte("b"), first)))

	c.succeed("put", "permanent", 1, flags())
	require.Regexp(t, `^\{error,\{refused,<<".*permanent`, commit(step("delete", "permanent")))
	require.Regexp(t, `^\{error,\{invalid_value,<<".*twice`, commit(step("delete", "a"), step("set", "a", 4)))
	require.Regexp(t, `^\{error,\{bad_request,<<"step 1: `, commit(step("set", "a")))
	require.Equal(t, "{error,refused}", c.call("commit", etf.List{step("set", "a", []byte("4"))}, flags("text")))
	require.Equal(t, "{error,unknown_bucket}", c.call("commit", etf.List{}, etf.List{option("bucket", "other")}))

	var many etf.List
	for i := range txn.MaxSteps {
		many = append(many, step("if_absent", i))
	}
	require.Equal(t, "ok", commit(many...))
	require.Regexp(t, `^\{error,\{too_large,<<".*128 steps`, commit(append(many, step("set", "a", 4))...))
	large := make([]byte, txn.MaxBytes/3+1)
	require.Regexp(t, `^\{error,\{too_large,`, commit(step("set", "a", large), step("set", "b", large), step("set", "c", large)))
	require.Equal(t, 3, c.succeed("put", "a", 0, flags())[0], "no failed commit has written")

	cluster.Stop(1)
	c = newLockClient(t, cluster.Node(0), cluster.Node(0))
	expect.Eventually(t, "the loss of the quorum", func() (bool, any) {
		reply := c.call("commit", etf.List{step("set", "a", 4)}, etf.List{option("no_quorum", etf.Atom("return")), option("timeout", 600_000)})
		return reply == "{error,no_quorum}", reply
	})
}

func TestPauseRequests(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	c, id := newLockClient(t, n, n), []byte("backup")
	since := c.succeed("pause_commits", id, flags())
	require.Equal(t, since, c.succeed("pause_commits", id, flags()))
	two := etf.List{step("set", "a", 1), step("set", "b", 1)}
	require.Equal(t, "{error,timeout}", c.call("commit", two, etf.List{option("timeout", 20)}))
	waiting := c.send("commit", two, flags())
	require.Equal(t, "ok", c.call("commit", etf.List{step("set", "c", 1)}, flags()))
	require.Equal(t, "ok", c.call("resume_commits", id, flags()))
	require.Equal(t, "ok", term.Format(expect.Receive(t, "the waiting commit", waiting)))
	require.Equal(t, "ok", c.call("resume_commits", id, flags()))
	require.NotEqual(t, since, c.succeed("pause_commits", id, flags()))

	other := etf.List{option("bucket", "other")}
	require.Equal(t, "{error,unknown_bucket}", c.call("pause_commits", id, other))
	other = append(other, etf.Atom("unstarted"))
	c.succeed("pause_commits", id, other)
	require.Equal(t, "ok", c.call("resume_commits", id, other))
}
