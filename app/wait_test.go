package app_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/dist"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/pauseuntil"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// An application that starts with the node may wait until the store has a quorum of nodes.
func TestApplicationCanWaitForQuorumAtStart(t *testing.T) {
	names := []string{"w1@127.0.0.1", "w2@127.0.0.1", "w3@127.0.0.1"}
	port := ports.One(t)
	var wait sync.WaitGroup
	for i, name := range names {
		wait.Go(func() {
			began, waited := time.Now(), make(chan error, 1)
			first := func(ctx context.Context) error {
				kv, err := paxoskv.Of(bucket.Any(name).Node()) // this program has three, so Default would be any of them
				if err == nil {
					err = kv.WaitForQuorum(ctx)
				}
				if err == nil {
					_, err = kv.Put(ctx, "began", i)
				}
				waited <- err
				return err
			}
			service := apptest.Application("service", apptest.Supervisor(pauseuntil.Child("", expect.Timeout, first)))
			wire, n, err := dist.Start(context.Background(), name, node.Options{
				System:       node.System{DisableAnonMetrics: true},
				Applications: []gen.ApplicationBehavior{app.New(app.Options{InMemory: true}), service},
			}, dist.Options{Cookie: "secret", EPMD: dist.EPMD{Port: port}, Connect: names})
			if err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { n.Stop(); wire.Stop() })
			if err := <-waited; err != nil {
				t.Error(fmt.Errorf("%s, after %v: %w", name, time.Since(began), err))
			}
		})
	}
	wait.Wait()
	require.False(t, t.Failed())
}
