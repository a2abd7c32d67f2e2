package command

import (
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/badvalue"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const statusDamaged = 9

func TestCommandsNameAndReplaceLostKeys(t *testing.T) {
	t.Parallel()
	c, nodes := cluster.StartWithLostKeys(t)
	run := func(status int, args ...string) string { return cluster.OnFirst(t, c, status, "", args...) }
	const named = `the key <<"mutable">> in the bucket "PaxosKV"`

	require.Contains(t, run(statusDamaged, "kv", "get", "mutable"), named)
	require.Contains(t, run(statusDamaged, "put", `<<"mutable">>`, "1"), named)
	require.Contains(t, run(statusDamaged, "kv", "set", "permanent", "1"), "delete the key, which is permanent")
	require.Equal(t, "a\nmutable\npermanent\nz\n", run(0, "kv", "list"))
	require.Regexp(t, `^a\t1\nz\t2\n.*<<"mutable">>.*also damaged: <<"permanent">>\n$`, run(statusDamaged, "kv", "list", "--values"))
	require.Regexp(t, `^(chosen\t[az]\t[12]\n){2}.*<<"mutable">>.*<<"permanent">>`, run(statusDamaged, "kv", "watch"))

	run(0, "kv", "delete", "permanent")
	run(0, "kv", "set", "permanent", "1", "--permanent")
	nodes[2].Kill()
	run(0, "kv", "delete", "mutable")
	require.Equal(t, "a\t1\npermanent\t1\nz\t2\n", run(0, "kv", "list", "--values"))
}

func TestBackupOmitsLostKeysAndRestoreReturnsThem(t *testing.T) {
	t.Parallel()
	c, nodes := cluster.StartUncached(t)
	whole, errs, status := cluster.OnCluster(t, c, "", "backup")
	require.Zero(t, status, errs)
	c.Lose(t, nodes[0], "mutable")
	c.Lose(t, nodes[0], "permanent")

	rest, errs, status := cluster.OnCluster(t, c, "", "backup")
	require.Equal(t, statusDamaged, status, errs)
	require.Regexp(t, `not saved: .*<<"mutable">>`, errs)
	require.Regexp(t, `not saved: .*<<"permanent">>`, errs)
	require.Contains(t, rest, `{"keys":2}`)
	cluster.OnFirst(t, c, 0, "", "kv", "delete", "a")
	cluster.OnFirst(t, c, 0, rest, "restore")
	require.Equal(t, "1", cluster.OnFirst(t, c, 0, "", "kv", "get", "a"))

	require.Contains(t, cluster.OnFirst(t, c, 6, whole, "restore"), `<<"mutable">> is damaged, and is kept`)
	require.Contains(t, cluster.OnFirst(t, c, 0, "", "kv", "get", "permanent"), badvalue.Named("permanent"))
	cluster.OnFirst(t, c, 0, whole, "restore", "--overwrite")
	require.Contains(t, cluster.OnFirst(t, c, 0, "", "kv", "get", "mutable"), badvalue.Named("mutable"))
}

func TestEntityCommandListsAndDropsLostMessage(t *testing.T) {
	t.Parallel()
	c, nodes := cluster.StartUncached(t)
	run := func(args ...string) string {
		return cluster.OnFirst(t, c, 0, "", append([]string{"entity"}, args...)...)
	}
	lost, other := entitykey.Message{Ticket: ticketAt("orders", "ann", 1)}, entitykey.Message{Ticket: ticketAt("orders", "ann", 2)}
	var err error
	lost.Request, err = term.Encode([]byte(badvalue.Named("message")))
	require.NoError(t, err)
	lostLine := mutableLine(messageKey(lost.Ticket), term.FormatStrict(lost.Value()))
	cluster.OnFirst(t, c, 0, cluster.BackupOf(lostLine, messageLine(other)), "restore")
	c.LoseNamed(t, nodes[0], lost.Key(), "message")

	for _, table := range []string{run("orders", "--messages"), run("orders", "ann", "--messages")} {
		require.Regexp(t, `damaged value +- +`+lost.Ticket.String()+`\n`, table)
		require.Contains(t, table, other.Ticket.String())
	}
	run(lost.Ticket.String(), "--drop")
	require.Equal(t, fmt.Sprintf("<<%q>>\n", other.Ticket), run("orders", "--messages", "-o", "term"))
}

// losableActor saves a state that a test can lose, and closes stopped when its instance ends.
type losableActor struct {
	gen.Server
	stopped chan struct{}
}

func (*losableActor) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, _ etf.Term) (etf.Term, gen.ServerStatus) {
	return true, entity.Save(p, []byte(badvalue.Named("hosted")))
}

func (a *losableActor) Terminate(*gen.ServerProcess, string) { close(a.stopped) }

func TestEntityCommandDeletesLostRecord(t *testing.T) {
	t.Parallel()
	c, nodes := cluster.StartUncached(t)
	loseAndDelete := func(kind string) {
		c.LoseNamed(t, nodes[0], entitykey.RecordKey(etf.Atom(kind), "a"), kind)
		cluster.OnFirst(t, c, statusDamaged, "", "entity", kind, "a", "--show")
		cluster.OnFirst(t, c, 0, "", "entity", kind, "a", "--delete")
		require.Equal(t, "absent", entityState(t, c, kind, "a"))
	}
	cluster.OnFirst(t, c, 0, "", "put", recordKey("unhosted", "a"), fmt.Sprintf("{idle,<<%q>>}", badvalue.Named("unhosted")), "--mutable")
	loseAndDelete("unhosted")

	n, actor := startGoSpareWith(t, c, paxoskv.Limits{Cache: 1}), &losableActor{stopped: make(chan struct{})}
	kind := entity.Kind{Name: "hosted", Actor: actor}
	_, err := n.Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host()))
	require.NoError(t, err)
	require.NoError(t, kind.Call(apptest.Context(t), n, "a", true, nil))
	loseAndDelete(kind.Name)
	expect.Receive(t, "the end of the instance", actor.stopped)
}
