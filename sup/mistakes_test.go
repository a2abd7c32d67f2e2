package sup_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	logs "github.com/paxoskv/paxoskv/tests/support/spawn"
)

// supervise starts a plain gen.Supervisor, which hangs its spawner if a child fails to start.
func supervise(t *testing.T, n node.Node, children ...gen.SupervisorChildSpec) gen.Process {
	t.Helper()
	return spawn(t, n, "", &tree{strategy: permanent, children: func() []gen.SupervisorChildSpec { return children }})
}

func child(b gen.ProcessBehavior) gen.SupervisorChildSpec { return gen.SupervisorChildSpec{Child: b} }

// echoing returns a kind with one method, and a name that no parallel test uses.
func echoing() (*entity.Type[int], entity.Method[int, int]) {
	kind := &entity.Type[int]{Kind: entity.Kind{Name: rand.Text()}}
	return kind, entity.Handle(kind, "echo", func(_ *int, _ *entity.Context, n int) (int, error) { return n, nil })
}

// briefly returns a context for a call that cannot succeed.
func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

func TestBucketLeavesItsNameToKind(t *testing.T) {
	for name, start := range map[string]func(*testing.T, node.Node, *entity.Type[int]){
		"the bucket runs before Host is called": func(t *testing.T, n node.Node, kind *entity.Type[int]) {
			supervise(t, n, child(sup.Bucket(kind.Name)))
			supervise(t, n, kind.Host())
		},
		"the bucket is an earlier child": func(t *testing.T, n node.Node, kind *entity.Type[int]) {
			supervise(t, n, child(sup.Bucket(kind.Name)), kind.Host())
		},
		"the bucket is a later child": func(t *testing.T, n node.Node, kind *entity.Type[int]) {
			supervise(t, n, kind.Host(), child(sup.Bucket(kind.Name)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log, ctx := new(logs.Logs), apptest.Context(t)
			n := apptest.Node(t, app.New(app.Options{Size: 1, InMemory: true, Logger: slog.New(slog.NewTextHandler(log, nil))}))
			kind, echo := echoing()
			start(t, n, kind)
			_, err := echo(ctx, n, "a", 1)
			require.NoError(t, err)
			put(t, apptest.Handle(t, n).Bucket(kind.Name), "k", 1)
			expect.Eventually(t, "the log names the clash", func() (bool, any) {
				return strings.Contains(log.String(), "a bucket and a kind of entities have the same name"), log.String()
			})

			host, bucket := n.ProcessByName(kind.Name), n.ProcessByName(kind.Name+".Proposer").Parent()
			require.NoError(t, bucket.Exit("shutdown"))
			apptest.WaitExit(t, n, bucket.Self())
			require.Equal(t, host, n.ProcessByName(kind.Name), "the host keeps the name when the bucket restarts")
		})
	}
}

func TestBucketKeepsItsNameFromKindOnAnotherNode(t *testing.T) {
	t.Parallel()
	before, hosting, after := apptest.Store(t), apptest.Store(t), apptest.Store(t)
	kind, _ := echoing()
	first := spawn(t, before, "", sup.Bucket(kind.Name))
	supervise(t, hosting, kind.Host())
	second := spawn(t, after, "", sup.Bucket(kind.Name))
	require.True(t, before.ProcessByName(kind.Name) == first)
	require.True(t, after.ProcessByName(kind.Name) == second)
}

// A program may build the specification of a host, and start it only in another role.
func TestSupervisorNameIsNeverYielded(t *testing.T) {
	t.Parallel()
	before, hosting, after := apptest.Store(t), apptest.Store(t), apptest.Store(t)
	kind, _ := echoing()
	options := sup.BucketOptions{SupervisorName: kind.Name}
	first := spawn(t, before, "", sup.BucketWith("b", options))
	spec := kind.Host()
	second := spawn(t, after, "", sup.BucketWith("b", options))
	requireNames := func() {
		t.Helper()
		require.True(t, before.ProcessByName(kind.Name) == first)
		require.True(t, after.ProcessByName(kind.Name) == second)
	}
	requireNames()
	supervise(t, hosting, spec)
	requireNames()
}

func TestSupervisorNameOfKindIsLogged(t *testing.T) {
	t.Parallel()
	log := new(logs.Logs)
	n := apptest.Node(t, app.New(app.Options{Size: 1, InMemory: true, Logger: slog.New(slog.NewTextHandler(log, nil))}))
	kind, _ := echoing()
	kind.Host()
	spawn(t, n, "", sup.BucketWith("b", sup.BucketOptions{SupervisorName: kind.Name}))
	expect.Eventually(t, "the log names the clash", func() (bool, any) {
		return strings.Contains(log.String(), "choose another SupervisorName"), log.String()
	})
}

// The bucket restarts first, while the name of the host is free.
func TestBucketLeavesNameToRestartingHost(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kind, _ := echoing()
	spec := kind.Host()
	host, err := n.Spawn(spec.Name, spec.Options, spec.Child)
	require.NoError(t, err)
	host.Kill()
	apptest.WaitNameFree(t, n, kind.Name)
	spawn(t, n, "", sup.Bucket(kind.Name))
	supervise(t, n, spec)
}

// The handle works once the program has started the service.
func TestMissingClusterServiceIsNamed(t *testing.T) {
	t.Parallel()
	n := apptest.Node(t)
	kind, echo := echoing()
	supervise(t, n, child(sup.Bucket("")), kind.Host())
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)

	require.ErrorIs(t, kv.Err(), paxoskv.ErrClosed)
	_, errGet := kv.Get(briefly(t), "k")
	_, errCall := echo(briefly(t), n, "a", 1)
	for _, err := range []error{kv.Err(), errGet, errCall, kv.WaitForQuorum(briefly(t))} {
		require.ErrorContains(t, err, "add sup.Cluster")
		require.NotContains(t, err.Error(), "paxoskv.Start")
	}

	supervise(t, n, child(sup.Cluster(sup.Options{Size: 1, InMemory: true})))
	require.NoError(t, kv.Err())
	put(t, kv, "k", 1)
	holds(t, apptest.Handle(t, n), "k", 1)
}

func TestEmptyNameMeansDefaultBucket(t *testing.T) {
	t.Parallel()
	n := apptest.Node(t)
	supervise(t, n, child(sup.Cluster(sup.Options{Size: 1, InMemory: true})))
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	kind, echo := echoing()
	supervise(t, n, kind.Host())

	_, errGet := kv.Get(briefly(t), "k")
	_, errCall := echo(briefly(t), n, "a", 1)
	for _, err := range []error{errGet, errCall, kv.WaitForBucket(briefly(t))} {
		require.ErrorContains(t, err, `sup.Bucket("")`)
		require.NotContains(t, err.Error(), "app.New")
	}

	supervise(t, n, child(sup.Bucket("")))
	put(t, apptest.Handle(t, n), "k", 1)
	holds(t, kv.Bucket(""), "k", 1)
	_, err = echo(apptest.Context(t), n, "a", 1)
	require.NoError(t, err)
}

func TestActorWithoutStoreGetsNextStep(t *testing.T) {
	t.Parallel()
	_, err := paxoskv.Servers{}.Get("k").Call(apptest.Spawn(t, apptest.Node(t)).Process)
	require.ErrorIs(t, err, paxoskv.ErrUnknownBucket)
	require.ErrorContains(t, err, "set Servers.Node")
}

func TestNextStepFitsHowStoreWasStarted(t *testing.T) {
	for name, c := range map[string]struct {
		start              func(*testing.T) *paxoskv.Store
		forBucket, forHost string
	}{
		"Start": {func(t *testing.T) *paxoskv.Store {
			return apptest.Stores(t, 1, func(int) (*paxoskv.Store, error) {
				return paxoskv.Start(apptest.Context(t), "alone@127.0.0.1", paxoskv.InMemory(), paxoskv.Size(1), paxoskv.Cookie(rand.Text()),
					paxoskv.NoEPMD(), paxoskv.Listen(fmt.Sprint("127.0.0.1:", ports.Free(t, 1)[0])), paxoskv.Logger(slog.New(slog.DiscardHandler)))
			})[0]
		}, "; pass its name to the option paxoskv.Buckets", "; pass the kind to the option paxoskv.Entities"},
		"app": {func(t *testing.T) *paxoskv.Store {
			return apptest.Handle(t, apptest.Store(t))
		}, "; pass its name to app.NewWith", "; add its Host to your supervisor"},
		"sup": {func(t *testing.T) *paxoskv.Store {
			n := apptest.Node(t)
			supervise(t, n, child(sup.Cluster(sup.Options{Size: 1, InMemory: true})), child(sup.Bucket("")))
			return apptest.Handle(t, n)
		}, `; add sup.Bucket("jobs") to your supervisor`, "; add its Host to your supervisor"},
	} {
		t.Run(name, func(t *testing.T) {
			kv := c.start(t)
			_, err := kv.Bucket("jobs").Get(t.Context(), "k")
			require.ErrorIs(t, err, paxoskv.ErrUnknownBucket)
			require.ErrorContains(t, err, c.forBucket)
			_, err = paxoskv.Servers{Bucket: "jobs"}.Get("k").Call(kv.ProcessByName("PaxosKV.Cluster"))
			require.ErrorIs(t, err, paxoskv.ErrUnknownBucket)
			require.ErrorContains(t, err, c.forBucket)
			_, echo := echoing()
			_, err = echo(t.Context(), kv, "a", 1)
			require.ErrorContains(t, err, c.forHost)
		})
	}
}

// A later child may start the missing part, so both lines appear only after some seconds.
func TestLogNamesMissingParts(t *testing.T) {
	parts.Long(t)
	log, previous := new(logs.Logs), slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(log, nil)))
	t.Cleanup(func() { slog.SetDefault(previous) })

	withoutCluster := apptest.Node(t)
	supervise(t, withoutCluster, child(sup.Bucket("devices")))
	kind, _ := echoing()
	supervise(t, apptest.Node(t), child(sup.Cluster(sup.Options{Size: 1, InMemory: true, Logger: slog.Default()})), kind.Host())
	for _, want := range []string{withoutCluster.Name() + " runs no cluster service", "add the default bucket to your supervisor"} {
		expect.Eventually(t, want, func() (bool, any) { return strings.Contains(log.String(), want), log.String() })
	}
	require.Equal(t, 1, strings.Count(log.String(), "runs no cluster service"))
}
