package app_test

import (
	"bytes"
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// The application starts the cluster service and the default bucket, and logs changes of
// the quorum.
func TestApplicationStartsServiceAndDefaultBucket(t *testing.T) {
	var log spawn.Logs
	n := apptest.Node(t, app.New(app.Options{Size: 1, InMemory: true, Logger: slog.New(slog.NewTextHandler(&log, nil))}))
	apptest.Ready(t)
	expect.Eventually(t, "the log tells of the quorum", func() bool {
		return bytes.Contains([]byte(log.String()), []byte("nodes connected: 1; size of the cluster: 1 [quorum:yes]"))
	})
	for _, name := range []string{"PaxosKV.Cluster", "PaxosKV.Monitor", "PaxosKV.Proposer", "PaxosKV.Acceptor", "PaxosKV.Learner"} {
		require.NotNil(t, n.ProcessByName(name), name)
	}
	require.Equal(t, app.Name, n.WhichApplications()[0].Name)

	_, err := paxoskv.Put(apptest.Context(t), "k", 7)
	require.NoError(t, err)
}

func TestApplicationStartsEachExtraBucketOnce(t *testing.T) {
	apptest.Node(t, actors.Application(actors.Cluster(driver.Options{Size: 1}), bucket.Spec{Name: "more"}, bucket.Spec{Name: bucket.DefaultBucket},
		bucket.Spec{Name: "more"}))
	apptest.Ready(t)
	kv := paxoskv.Default().Bucket("more")
	require.NoError(t, kv.WaitForBucket(apptest.Context(t)))
	_, err := kv.Put(apptest.Context(t), "k", 7)
	require.NoError(t, err)
}

// When the proposer exits, processes with a put or read in flight get an error, while Go callers
// keep waiting. An exit of the learner fails no request.
func TestProposerExitFailsOnlyProcessRequests(t *testing.T) {
	n := withoutQuorum(t)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		_, err := paxoskv.Put(ctx, "go", 1)
		ended <- err
	}()
	callers := map[string]*apptest.Actor{toProposer: apptest.Spawn(t, n), toLearner: apptest.Spawn(t, n)}
	replies := map[string]chan etf.Term{toProposer: make(chan etf.Term, 1), toLearner: make(chan etf.Term, 1)}
	for server, message := range map[string]etf.Term{
		toProposer: tuple{atom("put"), "k", 1, list{}},
		toLearner:  tuple{atom("get"), "k", list{tuple{atom("timeout"), 3000}}},
	} {
		go func() { replies[server] <- callers[server].Ask(t, server, message) }()
	}
	stats := &bucket.Any("").Driver.Stats
	expect.Eventually(t, "all are in flight", func() bool { return stats.Puts.Load() == 2 && stats.Gets.Load() == 1 })
	end := func(name string) {
		_, _ = n.ProcessByName("PaxosKV.Sup").Children() // returns once the supervisor has finished the last restart
		apptest.KillAndAwaitRestart(t, n, name)
	}
	end(toLearner)
	require.Empty(t, replies[toLearner])
	require.Empty(t, ended)
	all := func() bool { return len(replies[toProposer]) == 1 && len(replies[toLearner]) == 1 }
	for kills := 0; !all(); kills++ {
		// A counted request may have started just after the kill; then the next kill fails it.
		require.Less(t, kills, 9)
		end(toProposer)
		expect.Within(time.Second, all)
	}
	require.Empty(t, ended)
	cancel()
	require.ErrorIs(t, expect.Receive(t, "the Go caller", ended), context.Canceled)
	for server, c := range replies {
		require.Equal(t, failed(atom("closed")), expect.Receive(t, server, c))
	}
}

// cast subscribes a process to the quorum, or unsubscribes it.
func cast(n node.Node, request atom, pid etf.Pid) error {
	return n.ProcessByPid(pid).Send(driver.ClusterName, tuple{atom("$gen_cast"), tuple{request, pid}})
}

// A subscriber gets the current state. It is removed when it exits, and not when the service does.
func TestSubscriberGetsStateUntilExit(t *testing.T) {
	n := apptest.Store(t)
	a := apptest.Spawn(t, n)
	reached := func() {
		t.Helper()
		require.Equal(t, atom("quorum_reached"), expect.Receive(t, "the present state", a.Messages))
	}
	require.NoError(t, cast(n, "subscribe", a.Self()))
	reached()
	require.NoError(t, cast(n, "subscribe", a.Self()))
	reached()
	service := func() []etf.Pid { return n.ProcessByName(driver.ClusterName).Monitors() }
	require.Equal(t, []etf.Pid{a.Self()}, service(), "it is monitored once")
	require.NoError(t, cast(n, "unsubscribe", a.Self()))
	expect.Eventually(t, "it is forgotten", func() bool { return len(service()) == 0 })

	require.Equal(t, atom("ok"), a.Ask(t, driver.ClusterName, tuple{atom("subscribe"), a.Self()}))
	reached()
	apptest.KillAndAwaitRestart(t, n, driver.ClusterName)
	expect.Eventually(t, "the service takes calls again", func() bool { return paxoskv.Default().Err() == nil })
	require.Equal(t, atom("pong"), a.Ask(t, driver.ClusterName, atom("ping")))
	require.Equal(t, []etf.Pid{a.Self()}, service(), "the new service monitors it")

	b := apptest.Spawn(t, n)
	require.NoError(t, cast(n, "subscribe", b.Self()))
	require.Equal(t, atom("quorum_reached"), expect.Receive(t, "the present state", b.Messages))
	b.Kill()
	expect.Eventually(t, "one that ended is forgotten", func() bool { return len(service()) == 1 })
	require.Empty(t, a.Messages)
}
