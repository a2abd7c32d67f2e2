package command

import (
	"fmt"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func receiptKey(key string) string {
	return fmt.Sprintf(`{paxos_kv_entity_receipt,orders,<<"ann">>,<<%q>>}`, key)
}

func receiptLine(key string, until time.Time) string {
	return fmt.Sprintf(`{"key":%q,"value":"<<1>>","ties":["{until,%d}"]}`, receiptKey(key), until.UnixMilli())
}

// messageRestore is a cluster of one node, and a backup with a record, a message and two receipts.
type messageRestore struct {
	t       *testing.T
	c       *cluster.Cluster
	file    string
	message entitykey.Ticket
	until   time.Time
}

func startMessageRestore(t *testing.T) *messageRestore {
	t.Parallel()
	c, _ := startSingle(t)
	u := &messageRestore{t: t, c: c, message: ticketAt("orders", "ann", 1), until: time.Now().Add(time.Hour)}
	u.file = cluster.BackupOf(messageLine(entitykey.Message{Ticket: u.message}), mutableLine(recordKey("orders", "ann"), "{idle,#{b => 1,a => 2}}"),
		receiptLine("live", u.until), receiptLine("expired", time.UnixMilli(1)))
	return u
}

func (u *messageRestore) run(status int, args ...string) string {
	u.t.Helper()
	return cluster.OnFirst(u.t, u.c, status, u.file, args...)
}

// requireRefused checks that a restore puts no key, and names a reason.
func (u *messageRestore) requireRefused(reason string, flags ...string) {
	u.t.Helper()
	before := u.run(0, "keys", "-o", "json")
	out := u.run(6, append([]string{"restore"}, flags...)...)
	for _, text := range []string{"nothing was put", reason, "new cluster", "--force-messages"} {
		require.Contains(u.t, out, text)
	}
	require.Equal(u.t, before, u.run(0, "keys", "-o", "json"))
}

const voidsGuarantee = "may be lost or repeated"

func TestRestorePutsMessagesOnlyIntoUnusedCluster(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	t.Run("new, and again after the message has ended", func(t *testing.T) {
		u := startMessageRestore(t)
		for range 2 {
			require.Regexp(t, "^"+restoreSummary(3, 0, 1)+".*the skipped keys.*\n$", u.run(0, "restore"), "no warning about messages")
		}
		saved := u.run(0, "backup")
		require.Contains(t, saved, fmt.Sprintf("{until,%d}", u.until.UnixMilli()))
		require.Contains(t, saved, `{"keys":3}`, "it omits the mark of the restore")

		u.run(0, "entity", u.message.String(), "--drop")
		u.requireRefused("(an earlier restore has put messages into it), so it may have handled those that it lacks (messages: 1, receipts: 0)")
		require.Contains(t, u.run(0, "restore", "--force-messages"), voidsGuarantee)
		u.run(0, "get", messageKey(u.message))
	})
	t.Run("interrupted", func(t *testing.T) {
		u := startMessageRestore(t)
		u.requireRefused("--prefix selects only some", "--prefix", "{paxos_kv_entity}")
		require.Contains(t, u.run(0, "restore", "--prefix", "{paxos_kv_entity}", "--force-messages"), voidsGuarantee)
		require.Contains(t, u.run(0, "restore"), "will run again")
		u.run(0, "get", messageKey(u.message))
	})
	t.Run("another state", func(t *testing.T) {
		u := startMessageRestore(t)
		u.run(0, "put", recordKey("orders", "ann"), "{idle,2}", "--mutable")
		u.requireRefused(recordKey("orders", "ann") + " differs")
		u.requireRefused("differs", "--overwrite")
	})
	for reason, key := range map[string]string{
		"differs":                       recordKey("other", "bob"),
		"message that the backup lacks": messageKey(ticketAt("other", "bob", 1)),
		"receipt that the backup lacks": receiptKey("later"),
		"a host of the kind other runs": hostKeyOf("other"),
	} {
		t.Run(reason, func(t *testing.T) {
			u := startMessageRestore(t)
			u.run(0, "put", key, "serving", "--mutable")
			u.requireRefused(reason)
		})
	}
	t.Run("a stored message keeps its failures", func(t *testing.T) {
		u := startMessageRestore(t)
		cluster.OnFirst(t, u.c, 0, cluster.BackupOf(messageLine(entitykey.Message{Ticket: u.message, Failures: 7})), "restore")
		require.Contains(t, u.run(0, "restore", "--overwrite", "--force-messages"), restoreSummary(3, 0, 1))
		require.Contains(t, u.run(0, "get", messageKey(u.message)), "failures => 7")
	})
}

func hostKeyOf(kind etf.Atom) string {
	return term.FormatStrict(entitykey.HostKey(kind, etf.Pid{Node: "host@127.0.0.1", ID: 1, Creation: 1}))
}

func TestPartOfTheEntitiesFailsOnlyIfTheyUseMessages(t *testing.T) {
	parts.Long(t)
	u := startMessageRestore(t)
	records := cluster.BackupOf(mutableLine(recordKey("orders", "ann"), "{idle,#{b => 1,a => 2}}"))
	overwrite := func(status int) string { return cluster.OnFirst(t, u.c, status, records, "restore", "--overwrite") }
	require.NotContains(t, overwrite(0), voidsGuarantee)
	u.run(0, "backup", "--prefix", "{paxos_kv_entity}")

	require.NotContains(t, u.run(0, "restore", "--prefix", "{}"), voidsGuarantee)
	require.Regexp(t, "nothing was put.*--overwrite resets", overwrite(6))
	require.Regexp(t, "nothing was put.*several backups", cluster.OnFirst(t, u.c, 6, u.file+records, "restore"))
	cluster.OnFirst(t, u.c, 0, u.file+cluster.BackupOf(mutableLine("other", "1")), "restore")
	for prefix, status := range map[string]int{"{paxos_kv_entity}": 9, "{paxos_kv_entity_mail,orders}": 9, "{}": 0, "{other}": 0} {
		u.run(status, "backup", "--prefix", prefix)
	}
}

// The file has no message, and neither has the cluster into which it is restored.
func TestRestoreRefusesBackupWithPartOfTheEntities(t *testing.T) {
	parts.Long(t)
	u := startMessageRestore(t)
	u.run(0, "restore")
	file, errs, status := cluster.Command{Cookie: u.c.Cookie()}.Run(t, "backup", "--prefix", "{paxos_kv_entity}", "--at", u.c.At(1), "--timeout", "30s")
	require.Equal(t, 9, status, errs)
	unused, _ := startSingle(t)
	require.Contains(t, cluster.OnFirst(t, unused, 6, file, "restore"), voidsGuarantee)
	require.Contains(t, cluster.OnFirst(t, unused, 0, file, "restore", "--force-messages"), restoreSummary(1, 0, 0))
}
