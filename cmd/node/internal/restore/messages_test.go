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
func restoreBesideHost(t *testing.T, startsAfter int) (result Result, puts []archive.Role, notices []string) {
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
	o := Options{Notify: func(text string) { notices = append(notices, text) }, Warn: func(err error) { t.Error(err) }}
	result, err = Run(t.Context(), clusterOfFakes(t, member), file, o)
	require.NoError(t, err)
	mu.Lock()
	defer mu.Unlock()
	return result, puts, notices
}

func TestMessagesAreWithheldFromUsedCluster(t *testing.T) {
	t.Parallel()
	result, puts, notices := restoreBesideHost(t, 0)
	require.NotContains(t, puts, archive.Message, "a message was put into a used cluster")
	require.Equal(t, Result{Restored: 1, WithheldMessages: 2}, result)
	require.Len(t, notices, 1)
	require.Contains(t, notices[0], "--force-messages")
}

// A restore that stopped for the host would lose the remaining messages.
func TestMessagesArePutLastAndHostThatStartsMeanwhileIsReported(t *testing.T) {
	t.Parallel()
	result, puts, notices := restoreBesideHost(t, 1)
	require.Equal(t, Result{Restored: 3}, result)
	require.Equal(t, []archive.Role{archive.EntityRecord, archive.Message, archive.Message, archive.Derived, archive.Derived}, puts)
	require.Len(t, notices, 1)
	require.Contains(t, notices[0], "late@h, and has started during the restore")
}
