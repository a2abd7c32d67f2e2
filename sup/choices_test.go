package sup_test

import (
	"log"
	"log/slog"
	"strings"
	"testing"

	"github.com/ergo-services/ergo"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	logs "github.com/paxoskv/paxoskv/tests/support/spawn"
)

// captureDefaultLog returns the output of slog.Default. The test must not be parallel.
func captureDefaultLog(t *testing.T) *logs.Logs {
	captured, logger, writer, flags := new(logs.Logs), slog.Default(), log.Writer(), log.Flags()
	t.Cleanup(func() {
		slog.SetDefault(logger)
		log.SetOutput(writer) // SetDefault has redirected package log too
		log.SetFlags(flags)
	})
	slog.SetDefault(slog.New(slog.NewTextHandler(captured, nil)))
	return captured
}

func TestStoreLogsToDefaultLogger(t *testing.T) {
	captured := captureDefaultLog(t)
	apptest.Store(t)
	expect.Eventually(t, "the configuration is logged", func() (bool, any) {
		return strings.Contains(captured.String(), "1 of 1 seats"), captured.String()
	})
}

// ergo cannot return the error of a supervisor's child.
func TestRefusedChildReportsItsCause(t *testing.T) {
	captured, n := captureDefaultLog(t), apptest.Node(t)
	supervise(t, n, child(sup.Cluster(sup.Options{Size: 1})), child(sup.Bucket("")))
	require.Contains(t, captured.String(), "Options.InMemory")
	kv, err := paxoskv.Of(n)
	if err == nil {
		err = kv.Err()
	}
	require.ErrorIs(t, err, paxoskv.ErrRefused)
	require.ErrorContains(t, err, "Options.InMemory")
}

func TestRefusedClusterLeavesRunningStore(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	_, err := apptest.Start(t, n, "", sup.Cluster(sup.Options{}))
	require.ErrorIs(t, err, paxoskv.ErrRefused)
	put(t, apptest.Handle(t, n), "k", 1)
}

func TestStoreRefusesNodeWithEmptyCookie(t *testing.T) {
	options := sup.Options{Size: 1, InMemory: true}
	start := func(applications ...gen.ApplicationBehavior) (node.Node, error) {
		return ergo.StartNode("open@127.0.0.1", "", node.Options{Applications: applications, StaticRoutesOnly: true,
			Registrar: agent.NoRegistrar{}, Listeners: []node.Listener{{Hostname: "127.0.0.1", Listen: ports.One(t)}},
			System: node.System{DisableAnonMetrics: true}})
	}
	_, err := start(app.New(options))
	require.ErrorContains(t, err, "the cookie of node open@127.0.0.1 is empty")

	n, err := start()
	require.NoError(t, err)
	defer n.Stop()
	_, err = apptest.Start(t, n, "", sup.Cluster(options))
	require.ErrorIs(t, err, paxoskv.ErrRefused)
}
