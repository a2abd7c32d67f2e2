package command

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// startSingle starts a cluster of one node.
func startSingle(t *testing.T) (*cluster.Cluster, *cluster.Shell) {
	c := cluster.New(t, cluster.Setup{Size: 1})
	shell := c.StartShell(1, "--size", "1")
	shell.Expect("cluster", cluster.ClusterLine(1, 1))
	return c, shell
}

func ticketAt(kind etf.Atom, id string, at int64) entitykey.Ticket {
	return entitykey.Ticket{Kind: kind, ID: id, Position: entitykey.Position{At: at}}
}

func messageKey(t entitykey.Ticket) string { return term.FormatStrict(t.Key()) }

// messageLine returns the line of a backup for a message with the request {pay,30}.
func messageLine(m entitykey.Message) string {
	m.Request, _ = term.Encode(etf.Tuple{etf.Atom("pay"), 30}) // the term is valid
	return mutableLine(messageKey(m.Ticket), term.FormatStrict(m.Value()))
}

func TestEntityCommandListsAndDropsMessagesWithoutHosts(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, shell := startSingle(t)
	run := func(status int, args ...string) string {
		t.Helper()
		return cluster.OnFirst(t, c, status, "", append([]string{"entity"}, args...)...)
	}
	const many = bucket.MaxPageSize + 100
	failing, foreign := ticketAt("orders", "ann", 255), ticketAt("orders", strings.Repeat("\x1b", entitykey.MaxIDBytes), 256)
	timer := ticketAt("orders", "ann", time.Now().Add(time.Hour).UnixMilli())
	follower := timer
	follower.Count++
	lines := []string{
		messageLine(entitykey.Message{Ticket: follower, Follows: []entitykey.Ticket{failing}}),
		messageLine(entitykey.Message{Ticket: timer, IsTimer: true}),
		messageLine(entitykey.Message{Ticket: failing, Failures: 3, RetryAt: 9000, Error: "down\n\x1b[m"}),
		mutableLine(messageKey(foreign), "1"),
		mutableLine("{paxos_kv_entity_mail,orders,1}", "1"),
	}
	var inOrder strings.Builder
	for i := range many {
		ticket := ticketAt("many", fmt.Sprint(i%2000), int64(i))
		lines = append(lines, messageLine(entitykey.Message{Ticket: ticket}))
		fmt.Fprintf(&inOrder, "<<%q>>\n", ticket)
	}
	cluster.OnFirst(t, c, 0, cluster.BackupOf(lines...), "restore")

	t.Run("list", func(t *testing.T) {
		table := run(0, "orders", "--messages")
		require.Regexp(t, `^ID +METHOD +TIME +AGE +FAILURES +NEXT_ATTEMPT +ERROR +FOLLOWS +TICKET\n<<"ann">> +pay +1970\S+ +\d+h\S+ +3 `, table)
		require.Regexp(t, `invalid value +- +`+foreign.String()+`\n`, table)
		require.Equal(t, 5, strings.Count(table, "\n"))
		require.NotContains(t, table, "\x1b")
		require.Equal(t, inOrder.String(), run(0, "many", "--messages", "-o", "term"))
		require.Equal(t, 3, strings.Count(run(0, "many", "7", "--messages", "-o", "term"), "\n"))
		require.Empty(t, run(0, "orders", "", "--messages"), "the empty id is an id")
	})
	t.Run("json", func(t *testing.T) {
		var rows []map[string]any
		for line := range strings.Lines(run(0, "orders", "ann", "--messages", "-o", "json")) {
			rows = append(rows, nil)
			require.NoError(t, json.Unmarshal([]byte(line), &rows[len(rows)-1]))
		}
		require.Len(t, rows, 3)
		require.InEpsilon(t, time.Now().Unix(), rows[0]["age"], 0.001)
		delete(rows[0], "age")
		require.Equal(t, map[string]any{"id": `<<"ann">>`, "id_json": "ann", "method": "pay", "time": "1970-01-01T00:00:00.255Z", "failures": 3.0,
			"next_attempt": "1970-01-01T00:00:09.000Z", "error": `down\x{A}\x{1B}[m`, "ticket": failing.String(),
			"request": "{pay,30}", "request_json": []any{"pay", 30.0}}, rows[0])
		require.NotContains(t, rows[1], "age", "the timer is not due")
		require.Equal(t, []any{failing.String(), timer.String()}, rows[2]["follows"])
	})
	t.Run("usage", func(t *testing.T) {
		for _, line := range []string{"--messages", "--drop", "orders --drop", "orders ann --drop", "orders --messages --list"} {
			run(2, strings.Fields(line)...)
		}
	})
	t.Run("drop", func(t *testing.T) {
		require.Regexp(t, `orders +<<"ann">> +ok`, run(0, failing.String(), "--drop"))
		require.Contains(t, run(3, failing.String(), "--drop"), "no such message")
		run(0, "--drop", fmt.Sprintf("<<%q>>", foreign))
		cluster.Script(t, shell, "entity "+timer.String()+" --drop", "ok", "entity orders --messages", fmt.Sprintf("{ok,[<<%q>>]}", follower))
	})
}
