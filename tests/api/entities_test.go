package api_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

var (
	tallies = &entity.Type[int]{Kind: entity.Kind{Name: "tallies"}}
	tally   = entity.Handle(tallies, "add", func(n *int, _ *entity.Context, _ any) (int, error) {
		*n++
		return *n, nil
	})
)

func requireTally(t *testing.T, on entity.Local, want int) {
	t.Helper()
	n, err := tally(apptest.Context(t), on, "a", nil)
	require.NoError(t, err)
	require.Equal(t, want, n)
}

// readinessOf returns the explanations of /readyz.
func readinessOf(kv *paxoskv.Store) string {
	response := httptest.NewRecorder()
	kv.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/readyz?verbose", nil))
	return response.Body.String()
}

// farewell is a plain actor that saves only in Terminate. It replies whether it has loaded a state.
type farewell struct{ gen.Server }

func (*farewell) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, _ etf.Term) (etf.Term, gen.ServerStatus) {
	var isSaved bool
	err := entity.Load(p, &isSaved)
	return isSaved, err
}

func (*farewell) Terminate(p *gen.ServerProcess, _ string) { _ = entity.Save(p, true) }

func TestStartHostsEntitiesAndCloseDrainsThem(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	for role, option := range map[string]paxoskv.StartOption{"NoSeat": paxoskv.NoSeat(), "Standby": paxoskv.Standby()} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			n, farewells := storetest.NewNetworkOfOne(t), entity.Kind{Name: "farewells", Actor: &farewell{}}
			router := n.Start(0, paxoskv.Size(1), paxoskv.Entities(tallies.Kind))
			require.Empty(t, tallies.Hosts(router))
			require.Contains(t, readinessOf(router), "[+] entities")
			for run := range 2 {
				kv := n.Start(1, option, paxoskv.Entities(tallies), paxoskv.Entities(farewells))
				require.Equal(t, storetest.NodeNames[1:2], tallies.Hosts(kv))
				require.Equal(t, storetest.NodeNames[1:2], farewells.Hosts(kv))
				require.Contains(t, readinessOf(kv), "[+] entities")
				requireTally(t, router, run+1)
				var isSaved bool
				require.NoError(t, farewells.Call(apptest.Context(t), kv, "a", 0, &isSaved))
				require.Equal(t, run > 0, isSaved)
				require.NoError(t, kv.Close())
			}
		})
	}
}

func TestEveryHandleCallsEntitiesUntilClose(t *testing.T) {
	for range 2 { // Default follows the restart
		kv := storetest.NewNetworkOfOne(t).Start(0, paxoskv.Size(1), paxoskv.Buckets("jobs"), paxoskv.Entities(tallies))
		handles := []*paxoskv.Store{kv, kv.Text(), kv.Bucket("jobs"), paxoskv.Default(), paxoskv.Default().Bucket("unknown")}
		for i, handle := range handles {
			requireTally(t, handle, i+1)
			require.Zero(t, testing.AllocsPerRun(1000, func() { handle.ProcessByName(tallies.Name) }))
		}
		require.NoError(t, kv.Close())
		for _, handle := range handles {
			_, err := tally(t.Context(), handle, "a", nil)
			require.ErrorIs(t, err, paxoskv.ErrClosed)
		}
	}
}

func TestReadinessWaitsOnlyForKindsOfStart(t *testing.T) {
	parts.Long(t)
	n, started := storetest.NewNetwork(t), make(chan error, 1)
	go func() {
		_, err := n.TryStart(0, paxoskv.Size(2), paxoskv.HandoverTimeout(0), paxoskv.Entities(tallies))
		started <- err
	}()
	require.NoError(t, paxoskv.Default().WaitForBucket(apptest.Context(t)))
	defer paxoskv.Close()
	require.Contains(t, readinessOf(paxoskv.Default()), `[-] entities: kind "tallies"`)

	other := n.Start(1, paxoskv.Size(2))
	require.NoError(t, expect.Receive(t, "the start", started))
	require.Contains(t, readinessOf(paxoskv.Default()), "[+] entities")
	_, err := storetest.Internals(other).Node().Spawn("", gen.ProcessOptions{}, apptest.Supervisor(tallies.Router()))
	require.NoError(t, err)
	require.NotContains(t, readinessOf(other), "entities")
}

func TestCrashedHostRestarts(t *testing.T) {
	t.Parallel()
	kv := storetest.NewNetworkOfOne(t).Start(0, paxoskv.Size(1), paxoskv.Entities(tallies))
	requireTally(t, kv, 1)
	apptest.KillAndAwaitRestart(t, storetest.Internals(kv).Node(), tallies.Name)
	expect.Eventually(t, "readiness", func() bool { return strings.Contains(readinessOf(kv), "[+] entities") })
	requireTally(t, kv, 2)
}

func TestCrashingHostNeverStopsStore(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	kv := storetest.NewNetworkOfOne(t).Start(0, paxoskv.Size(1), paxoskv.Entities(tallies))
	for range 12 { // more than the restart intensity of the store's own supervisors
		apptest.KillAndAwaitRestart(t, storetest.Internals(kv).Node(), tallies.Name)
	}
	require.NoError(t, kv.Err())
	requireTally(t, kv, 1)
}

func TestStartHostsEntitiesAfterCrashOfFullNode(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	n := storetest.NewNetworkOfOne(t).Persistent()
	options := []paxoskv.StartOption{paxoskv.Size(1), paxoskv.Limits{Stored: apptest.Quota}, paxoskv.Entities(tallies)}
	kv := n.Start(0, options...)
	requireTally(t, kv, 1)
	apptest.Fill(t, kv)
	storetest.Internals(kv).Stop() // leaves the host key on the disk
	requireTally(t, n.Start(0, options...), 2)
}

func TestStartDoesNotWaitForRoomForHostKey(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	n, ctx := storetest.NewNetworkOfOne(t), apptest.Context(t)
	member := n.Start(0, paxoskv.Size(1), paxoskv.Limits{Stored: apptest.Quota}, paxoskv.Entities(tallies))
	requireTally(t, member, 1)
	free := apptest.Fill(t, member)
	for i := 0; ; i++ { // spends the allowance for locks
		_, err := member.Put(ctx, i, make([]byte, 1500), paxoskv.TiedToNode(storetest.NodeNames[0]))
		if errors.Is(err, paxoskv.ErrFull) {
			break
		}
		require.NoError(t, err)
	}
	kv := n.Start(1, paxoskv.NoSeat(), paxoskv.Entities(tallies))
	// Rarely, the new node puts its key before it learns that the member is full.
	require.Contains(t, tallies.Hosts(kv), storetest.NodeNames[0])
	require.Contains(t, readinessOf(kv), "[+] entities")
	requireTally(t, kv, 2)
	free()
	expect.Eventually(t, "the second host", func() bool { return len(tallies.Hosts(kv)) == 2 })
}

func TestStartDoesNotWaitForUpgradeOfOldHost(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	n, ctx := storetest.NewNetworkOfOne(t), apptest.Context(t)
	member, versioned := n.Start(0, paxoskv.Size(1)), &entity.Type[int]{Kind: entity.Kind{Name: "versioned", Version: 1}}
	// A host of release 0.4 has a host key, and no info key.
	key := entitykey.HostKey(etf.Atom(versioned.Name), member.ProcessByName("PaxosKV").Self())
	old := succeeding(t)(member.Put(ctx, key, entitykey.Serving, paxoskv.Mutable()))
	kv := n.Start(1, paxoskv.NoSeat(), paxoskv.Entities(versioned))
	require.Equal(t, storetest.NodeNames[:1], versioned.Hosts(kv))
	require.Contains(t, readinessOf(kv), "[+] entities")
	require.NoError(t, member.Delete(ctx, old))
	expect.Eventually(t, "the new host", func() bool { return fmt.Sprint(versioned.Hosts(kv)) == fmt.Sprint(storetest.NodeNames[1:2]) })
}

func TestStartDoesNotWaitForDirectQuorumIfAnotherNodeHosts(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	n, members := storetest.NewNetwork(t), storetest.NodeNames[:3]
	apptest.Stores(t, len(members), func(i int) (*paxoskv.Store, error) {
		if i == 0 {
			return n.TryStart(i, paxoskv.Entities(tallies))
		}
		return n.TryStart(i, paxoskv.Allow(members...))
	})
	relayed := n.Start(3, paxoskv.Entities(tallies))
	require.Equal(t, members[:1], tallies.Hosts(relayed))
	require.Contains(t, readinessOf(relayed), "[+] entities")
	requireTally(t, relayed, 1)
}

// foreignKind has a Host that package entity has not made.
type foreignKind struct{}

func (foreignKind) Host() gen.SupervisorChildSpec { return gen.SupervisorChildSpec{Name: "foreign"} }

func TestStartRejectsInvalidKinds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind  paxoskv.EntityKind
		cause string
	}{
		{nil, "kind 2 of Entities: it is nil"},
		{(*entity.Type[int])(nil), "it is nil"},
		{tallies.Kind, `also has the name "tallies"`},
		{entity.Kind{}, "empty"},
		{entity.Kind{Name: "true"}, "boolean"},
		{entity.Kind{Name: "\xff"}, "UTF-8"},
		{entity.Kind{Name: strings.Repeat("x", 256)}, "255"},
		{entity.Kind{Name: "jobs"}, "a bucket"},
		{entity.Kind{Name: "later.Proposer"}, "may need that name"},
		{&entity.Type[int]{Kind: entity.Kind{Name: "both", Actor: &farewell{}}}, "has an Actor"},
		{foreignKind{}, "foreignKind"},
	} {
		_, err := storetest.NewNetworkOfOne(t).TryStart(0, paxoskv.Size(1), paxoskv.Buckets("jobs"), paxoskv.Entities(tallies, c.kind))
		require.ErrorIs(t, err, paxoskv.ErrRefused)
		require.ErrorContains(t, err, c.cause)
	}
}

func TestStartFailsIfHostCannotRun(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	_, err := storetest.NewNetworkOfOne(t).TryStart(0, paxoskv.Size(1), paxoskv.Limits{Key: 32}, paxoskv.Entities(tallies))
	require.ErrorIs(t, err, paxoskv.ErrClosed)
	require.ErrorIs(t, err, paxoskv.ErrTooLarge)
	require.ErrorContains(t, err, `kind "tallies"`)
}
