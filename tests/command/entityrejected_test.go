package command

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// rejectedLine returns the line of a backup for the request {pay,30}, rejected as sold_out.
func rejectedLine(t entitykey.Ticket, until time.Time) string {
	m := entitykey.Message{Ticket: t}.Rejected("sold_out", 8000, "a@host")
	m.Request, _ = term.Encode(etf.Tuple{etf.Atom("pay"), 30}) // the term is valid
	return fmt.Sprintf(`{"key":%q,"value":%q,"ties":["{until,%d}"]}`,
		term.FormatStrict(t.RejectedKey()), term.FormatStrict(m.Value()), until.UnixMilli())
}

func timerLines(t entitykey.Ticket) []string {
	return []string{messageLine(entitykey.Message{Ticket: t, IsTimer: true}), mutableLine(term.FormatStrict(t.TimerKey()), "0")}
}

func castsKey(kind etf.Atom, id string) string {
	return term.FormatStrict(entitykey.Chunk{ID: id}.Key(kind))
}

func TestEntityCommandHandlesRejectedMessagesAndTimersWithoutHosts(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, _ := startSingle(t)
	run := func(status int, args ...string) string {
		t.Helper()
		return cluster.OnFirst(t, c, status, "", append([]string{"entity"}, args...)...)
	}
	keys := func(prefix string) string {
		return cluster.OnFirst(t, c, 0, "", "keys", "--prefix", prefix, "-o", "json")
	}
	later := time.Now().Add(time.Hour)
	retried, dropped := ticketAt("orders", "ann", 1), ticketAt("orders", "ann", 2)
	timer, droppedTimer := ticketAt("rooms", "1", later.UnixMilli()), ticketAt("rooms", "2", later.UnixMilli())
	foreign := ticketAt("rooms", "1", later.UnixMilli()+1)
	lines := []string{
		rejectedLine(retried, later), rejectedLine(dropped, later),
		rejectedLine(ticketAt("orders", "bob", 3), later), rejectedLine(ticketAt("orders", "eve", 4), later),
		mutableLine(recordKey("rooms", "1"), "{idle,1}"), messageLine(entitykey.Message{Ticket: foreign, IsTimer: true}),
		mutableLine(recordKey("jobs", "1"), "{idle,1}"), mutableLine(castsKey("jobs", "1"), "<<0,0,0,3,131,97,1>>"),
	}
	cluster.OnFirst(t, c, 0, cluster.BackupOf(append(append(lines, timerLines(timer)...), timerLines(droppedTimer)...)...), "restore")

	t.Run("list", func(t *testing.T) {
		for line, want := range map[string]int{"--failing": 4, "--rejected": 4, "orders --rejected": 4, "orders ann --failing": 2, "rooms --rejected": 0} {
			require.Equal(t, want, strings.Count(run(0, append(strings.Fields(line), "-o", "json")...), `"type":"rejected"`), line)
		}
		require.Regexp(t, `rejected +pay +1 +- +1970\S+ +a@host +sold_out +\{pay,30\} +`+retried.String(), run(0, "orders", "ann", "--failing"))
		require.Empty(t, run(0, "orders", "--messages"))
	})
	t.Run("usage", func(t *testing.T) {
		for _, line := range []string{"--rejected --retry", "--rejected --drop", "orders --rejected --list"} {
			run(2, strings.Fields(line)...)
		}
	})
	t.Run("retry", func(t *testing.T) {
		require.Contains(t, run(0, "orders", "--retry"), "add --rejected")
		require.Regexp(t, `message +pay +not_run +the kind has no serving host`, run(1, retried.String(), "--retry"))
		require.Contains(t, run(0, "orders", "--messages"), retried.String())
		require.NotContains(t, run(0, "orders", "--failing"), retried.String())
		require.Contains(t, run(3, retried.String(), "--retry"), "neither failing nor rejected")
		run(1, "orders", "bob", "--rejected", "--retry")
		require.Contains(t, run(0, "orders", "bob", "--messages"), "pay")
	})
	t.Run("drop", func(t *testing.T) {
		run(0, dropped.String(), "--drop")
		run(3, dropped.String(), "--drop")
		require.Regexp(t, `"eve">> +rejected +pay +ok +\{pay,30\}`, run(0, "orders", "--rejected", "--drop"))
		require.Contains(t, run(0, "--rejected"), "no message is rejected")
		require.Contains(t, run(0, "orders", "--messages"), retried.String())
	})
	t.Run("timers", func(t *testing.T) {
		run(0, droppedTimer.String(), "--drop")
		require.Contains(t, run(0, "rooms", "1", "--delete"), "pending messages that a delete keeps (1)")
		require.Equal(t, fmt.Sprintf("<<%q>>\n", foreign), run(0, "rooms", "--messages", "-o", "term"))
		require.NotContains(t, keys("{paxos_kv_entity_timer}"), "rooms")
	})
	t.Run("stored casts", func(t *testing.T) {
		require.Contains(t, run(1, "jobs", "1", "--delete"), "--force")
		require.Contains(t, keys("{paxos_kv_entity_casts}"), "jobs")
		run(0, "jobs", "1", "--delete", "--force")
		require.NotContains(t, keys("{paxos_kv_entity_casts}"), "jobs")
	})
}

// A used cluster may have retried the rejected message, and run the casts.
func TestRestoreGuardsRejectedMessagesAndStoredCasts(t *testing.T) {
	parts.Long(t)
	u := startMessageRestore(t)
	rejected, timer := ticketAt("orders", "ann", 1), ticketAt("orders", "ann", 2)
	u.file = cluster.BackupOf(append(timerLines(timer), rejectedLine(rejected, u.until), mutableLine(castsKey("orders", "ann"), "<<>>"))...)
	u.requireRefused("--prefix selects only some", "--prefix", "{paxos_kv_entity_timer}")
	u.run(0, "restore")
	saved := u.run(0, "backup")
	require.Contains(t, saved, `{"keys":4}`)
	require.Contains(t, saved, fmt.Sprintf("{until,%d}", u.until.UnixMilli()))

	u.run(0, "entity", rejected.String(), "--drop")
	u.requireRefused("(messages: 1, receipts: 0)")
	u.run(0, "delete", castsKey("orders", "ann"))
	u.requireRefused("(messages: 2, receipts: 0)")
}
