package command

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The kind is named like an action, which must not matter.
func TestEntityCommandWithoutHosts(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c := cluster.New(t, cluster.Setup{Size: 1})
	shell := c.StartShell(1, "--size", "1")
	shell.Expect("cluster", cluster.ClusterLine(1, 1))
	run := func(status int, args ...string) string {
		t.Helper()
		return cluster.OnFirst(t, c, status, "", append([]string{"entity"}, args...)...)
	}
	const many, odd = 1500, "<<27,91,109,255>>"
	lines := []string{
		mutableLine(recordKey("list", "failing"), "{idle,#{n => 1},#{alarm => {1,255,7},failures => 3,version => 2}}"),
		mutableLine(recordKey("list", "postponed"), "{idle,1,#{alarm => {9000,1000,7}}}"),
		mutableLine(recordKey("list", "newer"), "{idle,1,#{unknown => 1}}"),
		mutableLine(recordKey("list", "stateless"), "{wanted}"),
		mutableLine(recordKey("list", "foreign"), "1"),
		mutableLine("{paxos_kv_entity,list,"+odd+"}", `{idle,'\e[m'}`),
	}
	for i := range many {
		lines = append(lines, mutableLine(recordKey("listed", fmt.Sprint(i)), "{idle,1}"))
	}
	cluster.OnFirst(t, c, 0, cluster.BackupOf(lines...), "restore")

	t.Run("list", func(t *testing.T) {
		require.Contains(t, run(3, "list"), "no host is running", "the index key is no host")
		ids := strings.Fields(run(0, "list", "--list", "-o", "term"))
		require.Len(t, ids, 4)
		require.Subset(t, ids, []string{`<<"failing">>`, `<<"newer">>`, `<<"postponed">>`})
		table := run(0, "list", "--list")
		require.Regexp(t, `^ID +VERSION +ALARM +FAILURES +NEXT_ATTEMPT\n`, table)
		require.Regexp(t, `<<"postponed">> +0 +1970-01-01T00:00:09.000Z +0 +-\n`, table)
		require.NotContains(t, table, "\x1b")
		require.Equal(t, many, strings.Count(run(0, "listed", "--list", "-o", "json"), "\n"))
	})
	t.Run("show", func(t *testing.T) {
		require.JSONEq(t, `{"kind":"list","kind_json":"list","id":"<<\"failing\">>","id_json":"failing","state":"idle","version":2,
			"alarm":"1970-01-01T00:00:00.001Z","failures":3,"next_attempt":"1970-01-01T00:00:00.255Z",
			"value":"#{n => 1}","value_json":{"n":1}}`, run(0, "list", "failing", "--show", "-o", "json"))
		for _, format := range []string{"term", "table", "json"} {
			require.NotContains(t, run(0, "list", odd, "--show", "-o", format), "\x1b")
		}
		require.Contains(t, run(3, "list", "stateless", "--show"), "has saved no state")
		require.Contains(t, run(3, "list", "unknown", "--show"), "no such entity")
	})
	t.Run("usage", func(t *testing.T) {
		for _, line := range []string{"--list", "list --delete", "list --show", "list x --list", "list x --reindex", "list x --show --delete", "list x --force", "list x --show --force"} {
			run(2, strings.Fields(line)...)
		}
		require.Contains(t, run(3, "unknown", "--reindex"), "check its name")
	})
	t.Run("delete", func(t *testing.T) {
		const hint = `{paxos_kv_entity_due,list,<<0,0,0,0,0,0,0,255,0,0,0,0,0,0,0,7>>,<<"failing">>}`
		cluster.OnFirst(t, c, 0, "", "put", hint, "0", "--mutable")
		require.Equal(t, "ok\n", run(0, "list", "failing", "--delete", "-o", "term"))
		cluster.OnFirst(t, c, 3, "", "get", hint)
		require.Contains(t, run(3, "list", "failing", "--delete"), "no such entity")
		require.Contains(t, run(1, "list", "newer", "--delete"), "upgrade this program")
	})
	t.Run("shell", func(t *testing.T) {
		cluster.Script(t, shell, "entity listed 1 --delete", "ok", "entity listed 2", "{error,not_found}",
			"entity listed 2 --show", "{ok,1}", "entity unknown --list", "{error,not_found}", "entity listed --reindex", "ok")
	})
}

// stuckInCast never finishes a cast, unless its instance is killed.
type stuckInCast struct{ gen.Server }

func (*stuckInCast) HandleCast(p *gen.ServerProcess, _ etf.Term) gen.ServerStatus {
	<-p.Context().Done()
	return gen.ServerStatusOK
}

func TestEntityCommandEndsStuckCastOnlyWithForce(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, _ := cluster.Start(t, 3, cluster.Setup{})
	n := startGoSpare(t, c)
	kind := entity.Kind{Name: "stuck", Actor: new(stuckInCast), Shutdown: time.Millisecond}
	_, err := n.Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host()))
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), expect.Timeout)
	defer cancel()
	require.NoError(t, kind.Cast(ctx, n, "a", true))

	require.Contains(t, cluster.OnFirst(t, c, 5, "", "entity", kind.Name, "a", "--delete"), "add --force")
	require.Equal(t, "running", entityState(t, c, kind.Name, "a"))
	cluster.OnFirst(t, c, 0, "", "entity", kind.Name, "a", "--delete", "--force")
	require.Equal(t, "absent", entityState(t, c, kind.Name, "a"))
}

func TestEntityCommandDeletesAndReindexesWithHosts(t *testing.T) {
	eachHost(t, func(t *testing.T, startHost hostStarter) {
		c, nodes := cluster.Start(t, 3, cluster.Setup{EPMD: true})
		h := startHost(t, c, nodes)
		h.add(remembered, "alice")
		require.Regexp(t, `running +\S+@\S+ +0 +- +- +- +1\n$`, cluster.OnFirst(t, c, 0, "", "entity", remembered, "alice", "--show"))

		if _, needsEPMD := h.(erlangHost); needsEPMD {
			require.Contains(t, cluster.OnFirst(t, c, 1, "", "entity", remembered, "alice", "--delete"), "cannot connect to host@")
			require.Equal(t, "running", entityState(t, c, remembered, "alice"))
		}
		withEPMD := cluster.Command{Cookie: c.Cookie(), Mapper: c.EPMDPort()}
		_, errs, status := withEPMD.Run(t, "entity", remembered, "alice", "--delete", "--at", c.At(1), "--timeout", "30s")
		require.Zero(t, status, errs)
		require.Equal(t, "absent", entityState(t, c, remembered, "alice"))
		expect.Eventually(t, "the instance has stopped", func() bool { return h.running(remembered) == 0 })

		// The restore of release 0.4 puts records in this way.
		awaitValue(t, c, indexKey(remembered), "complete")
		cluster.OnFirst(t, c, 0, "", "put", recordKey(remembered, "bob"), "{wanted,1}", "--mutable")
		cluster.OnFirst(t, c, 0, "", "entity", remembered, "--reindex")
		expect.Eventually(t, "the remembered entity starts", func() bool { return h.running(remembered) == 1 })
	})
}
