package releases

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/roster"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// supervisorReleases are a release without swaps and one with them.
var supervisorReleases = []release.Version{release.V02, release.V05}

// An older member and a current spare supervise one bucket. Either keeps the keys for the other,
// and empties the bucket if it is the last.
func TestEndsWithLastBesideReleasedSupervisor(t *testing.T) {
	release.EachOf(t, supervisorReleases, func(t *testing.T, r release.Release) {
		older, kv, store := startBesideReleasedSupervisor(t, r)
		command := func(line string) {
			_, err := fmt.Fprintln(older.In, line)
			require.NoError(t, err)
		}
		for _, olderIsLast := range []bool{true, false} {
			command("start")
			current, err := store.Node().Spawn("", gen.ProcessOptions{}, sup.BucketWith("jobs", sup.BucketOptions{EndsWithLast: true}))
			require.NoError(t, err)
			require.NoError(t, kv.WaitForBucket(apptest.Context(t)))
			e, err := kv.Put(apptest.Context(t), "k", 1)
			require.NoError(t, err)
			require.True(t, e.Created)
			awaitInternalKeys(t, store, roster.Generation, roster.Registration, roster.Registration)

			stopFirst, stopLast := func() { command("stop") }, func() { require.NoError(t, current.Exit("shutdown")) }
			if olderIsLast {
				stopFirst, stopLast = stopLast, stopFirst
			}
			stopFirst()
			awaitInternalKeys(t, store, roster.Generation, roster.Registration)
			stopLast()
			awaitInternalKeys(t, store)
		}
	})
}

// startBesideReleasedSupervisor starts the program in testdata, and a spare in this program.
func startBesideReleasedSupervisor(t *testing.T, r release.Release) (older *spawn.Process, jobs *paxoskv.Store, spare *bucket.Store) {
	program := buildSupervisor(t, r)
	c := cluster.New(t, cluster.Setup{Size: 1})
	_, address, _ := strings.Cut(c.At(1), "@")
	older, err := spawn.Start(spawn.Main(), new(spawn.Logs), program, []string{"-test.run=^TestReleasedSupervisor$"},
		[]string{"NAME=" + c.Name(1), "COOKIE=" + c.Cookie(), "LISTEN=" + address})
	require.NoError(t, err)
	t.Cleanup(older.Kill)

	name := "supervisor" + strings.ReplaceAll(string(r.Version), ".", "") + "@127.0.0.1"
	_, address, _ = strings.Cut(c.At(2), "@")
	kv, err := paxoskv.Start(t.Context(), name, paxoskv.Join(c.At(1)), paxoskv.Cookie(c.Cookie()), paxoskv.NoEPMD(),
		paxoskv.Listen(address), paxoskv.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	t.Cleanup(func() { kv.Close() })
	require.NoError(t, kv.WaitForQuorum(apptest.Context(t)))
	return older, kv.Bucket("jobs"), bucket.Any(name)
}

// awaitInternalKeys waits until the internal keys, apart from kinds, have the given sorted types.
func awaitInternalKeys(t *testing.T, s *bucket.Store, want ...etf.Atom) {
	t.Helper()
	expect.Eventually(t, fmt.Sprint("the internal keys ", want), func() (bool, any) {
		var types []etf.Atom
		for e, err := range bucket.Scan(apptest.Context(t), s.Own(), nil) {
			require.NoError(t, err)
			if what := bucket.DecodeKey(e.Key).(etf.Tuple)[0].(etf.Atom); what != roster.Kind {
				types = append(types, what)
			}
		}
		slices.Sort(types)
		return slices.Equal(want, types), types
	})
}
