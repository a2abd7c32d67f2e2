package restore

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// restoreBesideHost restores a record and two messages into a cluster in which a host starts after
// a number of puts.
func restoreBesideHost(t *testing.T, startsAfter int, isForced bool) (puts []archive.Role, notices []string, _ error) {
	var lines string
	for _, key := range []string{"{paxos_kv_entity_mail,a,1}", "{paxos_kv_entity,a,<<1>>}", "{paxos_kv_entity_mail,a,2}"} {
		lines += fmt.Sprintf(`{"key":%q,"value":"1","bucket":"PaxosKV"}`, key)
	}
	file, err := archive.Read(strings.NewReader(lines + `{"keys":3}`))
	require.NoError(t, err)
	defer file.Close()

	host := etf.Tuple{entitykey.HostKey(etf.Atom("a"), etf.Pid{Node: "late@h", ID: 1, Creation: 1}), entitykey.Serving, remotetest.AnyRev, etf.List{}}
	var mu sync.Mutex
	member := remotetest.SoleMember(t, false, func(r etf.Tuple) etf.Term {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case r[0] == etf.Atom("keys") && len(puts) >= startsAfter:
			return etf.Tuple{etf.Atom("ok"), etf.List{host}, etf.Atom("done")}
		case r[0] == etf.Atom("keys"):
			return etf.Tuple{etf.Atom("ok"), etf.List{}, etf.Atom("done")}
		case r[0] == etf.Atom("get"):
			return remotetest.Error("not_found")
		}
		key, _ := term.Key(r[1]) // it has arrived as a term
		puts = append(puts, archive.RoleOf(key))
		return etf.Tuple{etf.Atom("ok"), r[2], remotetest.AnyRev, true, etf.List{}}
	})
	o := Options{ForceMessages: isForced, Notify: func(text string) { notices = append(notices, text) }, Warn: func(err error) { t.Error(err) }}
	_, err = Run(t.Context(), clusterOfFakes(t, member), file, o)
	mu.Lock()
	defer mu.Unlock()
	return puts, notices, err
}

var allPuts = []archive.Role{archive.EntityRecord, archive.Message, archive.Message, archive.Derived, archive.Derived}

func TestRestoreIntoUsedClusterIsRefusedBeforeAnyPut(t *testing.T) {
	t.Parallel()
	puts, _, err := restoreBesideHost(t, 0, false)
	require.ErrorIs(t, err, ErrMessagesAtRisk)
	require.Regexp(t, `^nothing was put: .*late@h.*messages: 2, .*new cluster.*--force-messages`, err.Error())
	require.Empty(t, puts)
}

func TestHostThatStartsMeanwhileStopsRestoreBeforeMessages(t *testing.T) {
	t.Parallel()
	puts, _, err := restoreBesideHost(t, 1, false)
	require.ErrorIs(t, err, ErrMessagesAtRisk)
	require.ErrorContains(t, err, "late@h, and has started during the restore")
	require.NotContains(t, puts, archive.Message)
}

func TestHostThatStartsDuringMessagesFailsRestore(t *testing.T) {
	t.Parallel()
	puts, _, err := restoreBesideHost(t, 2, false)
	require.ErrorIs(t, err, ErrMessagesAtRisk)
	require.Equal(t, allPuts, puts)
}

func TestForcedRestorePutsMessagesLastAndReportsHost(t *testing.T) {
	t.Parallel()
	for startsAfter := range 3 {
		puts, notices, err := restoreBesideHost(t, startsAfter, true)
		require.NoError(t, err)
		require.Equal(t, allPuts, puts)
		require.Len(t, notices, 1)
		require.Contains(t, notices[0], "late@h")
	}
}
