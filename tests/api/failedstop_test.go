package api_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

func TestStopFailsIfDataDirectoryWasMoved(t *testing.T) {
	t.Parallel()
	const failure = "may not find its data.*paxoskv.db.* was removed or moved"
	for name, start := range map[string]func(node.Node, sup.Options) (gen.Process, error){
		"app": func(n node.Node, o sup.Options) (gen.Process, error) {
			if _, err := n.ApplicationLoad(app.New(o)); err != nil {
				return nil, err
			}
			return n.ApplicationStart(app.Name)
		},
		"sup": func(n node.Node, o sup.Options) (gen.Process, error) {
			if _, err := n.Spawn("", gen.ProcessOptions{}, sup.Bucket("")); err != nil {
				return nil, err
			}
			return n.Spawn("", gen.ProcessOptions{}, sup.Cluster(o))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, logs, n := filepath.Join(t.TempDir(), "data"), new(spawn.Logs), apptest.Node(t)
			p, err := start(n, sup.Options{Size: 1, DataDir: dir, Logger: slog.New(slog.NewTextHandler(logs, nil))})
			require.NoError(t, err)
			kv, monitor := apptest.Handle(t, n), apptest.Spawn(t, n)
			_, err = kv.Put(apptest.Context(t), "k", 1)
			require.NoError(t, err)
			monitor.MonitorProcess(p.Self())

			require.NoError(t, os.Rename(dir, dir+".old"))
			require.NoError(t, p.Exit("normal"))
			require.Regexp(t, failure, expect.Receive(t, "the exit", monitor.Messages).(gen.MessageDown).Reason)
			require.Regexp(t, "level=ERROR.*"+failure, logs.String())
			err = kv.Close()
			require.Error(t, err)
			require.Regexp(t, failure, err.Error())
		})
	}
}
