package command

import (
	"encoding/json"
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

func TestEntityCommandListsFailingWorkOfAllKinds(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	c, shell := startSingle(t)
	run := func(status int, args ...string) string {
		t.Helper()
		return cluster.OnFirst(t, c, status, "", append([]string{"entity"}, args...)...)
	}
	long := strings.Repeat("x", 150)
	message := entitykey.Message{Ticket: ticketAt("orders", "ann", 255), Failures: 3, RetryAt: 9000, Error: "down\n\x1b[m\xff"}
	message.SetOrigin(8000, "b\x1b@host")
	foreign := ticketAt("orders", "bob", 256)
	cluster.OnFirst(t, c, 0, cluster.BackupOf(
		mutableLine(recordKey("updates", "explained"), "{idle,1,#{alarm => {1,255,7},failures => 3}}"),
		mutableLine(recordKey("updates", "counted"), "{idle,1,#{alarm => {1,256,7},failures => 2}}"),
		mutableLine(recordKey("updates", "postponed"), "{idle,1,#{alarm => {9000,257,7}}}"),
		messageLine(message),
		messageLine(entitykey.Message{Ticket: ticketAt("orders", "ann", time.Now().UnixMilli())}),
		mutableLine(messageKey(foreign), "1"),
	), "restore")
	failure := entitykey.Failure{Failures: 3, Error: "no\timage\n\x1b[2J" + long, FailedAt: 200, Node: "a@host"}
	for hint, failure := range map[entitykey.Hint]entitykey.Failure{
		{Wake: 255, Token: 7, ID: "explained"}: failure,
		{Wake: 100, Token: 6, ID: "explained"}: {Failures: 2, Error: "obsolete"},
		{Wake: 256, Token: 7, ID: "counted"}:   {},
		{Wake: 257, Token: 7, ID: "postponed"}: failure,
	} {
		cluster.OnFirst(t, c, 0, "", "put", term.FormatStrict(hint.Key(etf.Atom("updates"))), term.FormatStrict(failure.HintValue()), "--mutable")
	}

	t.Run("json", func(t *testing.T) {
		lines := strings.Split(strings.TrimSpace(run(0, "--failing", "-o", "json")), "\n")
		require.Len(t, lines, 4)
		var alarm map[string]any
		require.NoError(t, json.Unmarshal([]byte(lines[0]), &alarm))
		require.Equal(t, map[string]any{"kind": "updates", "kind_json": "updates", "id": `<<"explained">>`, "id_json": "explained",
			"type": "alarm", "failures": 3.0, "next_attempt": "1970-01-01T00:00:00.255Z", "failed_at": "1970-01-01T00:00:00.200Z",
			"failed_on": "a@host", "error": `no\x{9}image\x{A}\x{1B}[2J` + long}, alarm)
		require.Contains(t, lines[1], `"id_json":"counted","type":"alarm","failures":2,`)
		require.Contains(t, lines[2], `"type":"message","method":"pay","failures":3,`)
		require.Contains(t, lines[3], `"error":"invalid value"`)
	})
	t.Run("text", func(t *testing.T) {
		for _, line := range []string{"--failing -o table", "--failing -o term", "updates explained --show"} {
			out := run(0, strings.Fields(line)...)
			require.Contains(t, out, long, line)
			require.NotContains(t, out, "\x1b", line)
			require.LessOrEqual(t, strings.Count(out, "\n"), 5, line)
		}
	})
	t.Run("scope", func(t *testing.T) {
		for line, want := range map[string]int{"updates": 2, "orders": 2, "orders ann": 1, "updates counted": 1, "updates postponed": 0} {
			require.Equal(t, want, strings.Count(run(0, append(strings.Fields(line), "--failing", "-o", "term")...), "#{"), line)
		}
		cluster.Script(t, shell, "entity updates postponed --failing", "{ok,[]}")
	})
	t.Run("usage", func(t *testing.T) {
		for _, line := range []string{"--retry", "orders --retry --failing", "orders ann --drop-messages", "a b --singletons"} {
			run(2, strings.Fields(line)...)
		}
	})
	t.Run("without a host", func(t *testing.T) {
		require.Regexp(t, `alarm +- +not_run +the kind has no serving host`, run(1, "updates", "explained", "--retry"))
		require.Regexp(t, `not_run +invalid value`, run(1, "orders", "bob", "--retry"))
		require.Contains(t, run(3, "orders", "ann", "--delete"), "pending messages that a delete keeps (2)")
		require.Contains(t, run(0, "orders", "ann", "--delete", "--drop-messages", "-o", "json"), `"dropped_messages":2`)
		require.Contains(t, run(3, "orders", "ann", "--delete", "--drop-messages"), "no such entity")
		require.Contains(t, run(0, "orders", "--messages"), foreign.String())
	})
}
