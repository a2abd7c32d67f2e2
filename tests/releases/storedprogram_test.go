package releases

import (
	"net"
	"slices"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// distant is the time of the alarm, the timer and the receipt that are still pending.
var distant = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)

// requireProgramContinues runs the current version of the program that has written a fixture. role
// makes the name of its node unique, so that bucket.Any finds its store.
func requireProgramContinues(t *testing.T, c *cluster.Cluster, role, version string) {
	if !isSince(version, "0.4") {
		return
	}
	name := role + version[2:] + "@127.0.0.1"
	kv := cluster.JoinAs(t, c, name)
	require.NoError(t, kv.WaitForQuorum(apptest.Context(t)))
	for _, key := range []string{"permanent", "mutable"} {
		ip, err := paxoskv.As[net.IP](kv.Text().Get(apptest.Context(t), etf.Tuple{key, net.IP{10, 0, 0, 7}}))
		require.NoError(t, err, key)
		require.Equal(t, net.IP{10, 0, 0, 1}, ip, key)
	}
	n := bucket.Any(name).Node()
	requireRememberedEntities(t, n)
	if isSince(version, "0.5") {
		requireAlarms(t, n, kv)
	}
	if isSince(version, "0.6") {
		requireMessagesAndReceipt(t, n, isSince(version, "0.7"))
	}
}

func host(t *testing.T, n node.Node, spec gen.SupervisorChildSpec) {
	_, err := n.Spawn("", gen.ProcessOptions{}, apptest.Supervisor(spec))
	require.NoError(t, err)
}

// account is an entity that reports its id and its saved count when it starts.
type account struct {
	gen.Server
	started chan etf.Tuple
}

func (a *account) Init(p *gen.ServerProcess, args ...etf.Term) error {
	var visits int
	err := entity.Load(p, &visits)
	a.started <- etf.Tuple{args[0], visits}
	return err
}

// The entities start without a request.
func requireRememberedEntities(t *testing.T, n node.Node) {
	a := &account{started: make(chan etf.Tuple, 16)}
	host(t, n, entity.Kind{Name: "accounts", Actor: a, Remember: true}.Host())
	started := []etf.Tuple{expect.Receive(t, "a start", a.started), expect.Receive(t, "another start", a.started)}
	require.ElementsMatch(t, []etf.Tuple{{"alice", 2}, {"bob", 1}}, started)
}

type clock struct {
	Name  string
	Rings int
}

// The overdue alarm fires without a request, and the distant one stays.
func requireAlarms(t *testing.T, n node.Node, kv *paxoskv.Store) {
	clocks := &entity.Type[clock]{Kind: entity.Kind{Name: "clocks"}, Alarm: func(s *clock, _ *entity.Context) error {
		s.Rings++
		return nil
	}}
	alarm := entity.Handle(clocks, "alarm", func(_ *clock, c *entity.Context, _ int) (int64, error) {
		return c.Alarm().UnixMilli(), nil
	})
	host(t, n, clocks.Host())
	for state, err := range clocks.Watch(apptest.Context(t), kv, "overdue") {
		require.NoError(t, err)
		if state.Rings > 0 {
			require.Equal(t, clock{"overdue", 1}, *state)
			break
		}
	}
	at, err := alarm(apptest.Context(t), n, "distant", 0)
	require.NoError(t, err)
	require.Equal(t, distant.UnixMilli(), at)
}

type ledger struct {
	Notes []string
	Timer entity.Ticket
}

// The messages run once and in order, and the repeated call gets its saved reply.
func requireMessagesAndReceipt(t *testing.T, n node.Node, hasFingerprint bool) {
	ledgers := &entity.Type[ledger]{Kind: entity.Kind{Name: "ledgers"}, Repeatable: true}
	note := entity.Handle(ledgers, "note", func(s *ledger, _ *entity.Context, text string) (int, error) {
		s.Notes = append(s.Notes, text)
		return len(s.Notes), nil
	})
	read := entity.Handle(ledgers, "read", func(s *ledger, _ *entity.Context, _ int) ([]string, error) { return s.Notes, nil })
	host(t, n, ledgers.Host())
	notes := func(id string) []string {
		all, err := read(apptest.Context(t), n, id, 0)
		require.NoError(t, err)
		return all
	}
	expect.Eventually(t, "the last message runs", func() bool { return slices.Equal(notes("follower"), []string{"third"}) })
	require.Equal(t, []string{"first", "second"}, notes("receiver"))
	require.Empty(t, notes("sender"), "the timer has fired early")

	key := entity.Key{ID: "k", Until: distant}
	reply, err := note.OnceAs(apptest.Context(t), n, "called", "once", key)
	require.NoError(t, err)
	require.Equal(t, 1, reply)
	if hasFingerprint {
		_, err = note.OnceAs(apptest.Context(t), n, "called", "other", key)
		require.ErrorIs(t, err, entity.ErrKeyReused)
	}
	require.Equal(t, []string{"once"}, notes("called"))
}
