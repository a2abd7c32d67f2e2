package api_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

func TestCloseHandsOverToSpares(t *testing.T) {
	parts.Long(t)
	ctx, free := apptest.Context(t), ports.Free(t, 6)
	name := func(i int) string { return fmt.Sprintf("handover%d@127.0.0.1", i) }
	var all []string
	for i, port := range free {
		all = append(all, fmt.Sprintf("%s:%d", name(i), port))
	}
	stores := make([]*paxoskv.Store, len(free))
	together := func(from, to int, f func(i int) error) {
		var group sync.WaitGroup
		for i := from; i < to; i++ {
			group.Go(func() { assert.NoError(t, f(i)) })
		}
		group.Wait()
		require.False(t, t.Failed())
	}
	start := func(i int) (err error) {
		stores[i], err = paxoskv.Start(ctx, name(i), paxoskv.InMemory(), paxoskv.Cookie("secret"), paxoskv.NoEPMD(),
			paxoskv.Listen(fmt.Sprintf("127.0.0.1:%d", free[i])), paxoskv.Join(all[:max(i, 3)]...))
		return err
	}
	stop := func(i int) error { return stores[i].Close() }

	together(0, 3, start)
	first, err := stores[0].Put(ctx, "k", 1)
	require.NoError(t, err)
	for i := 3; i < 6; i++ {
		require.NoError(t, start(i))
		defer stop(i)
	}
	for _, kv := range stores {
		expect.Eventually(t, "all nodes are connected", func() (bool, any) {
			info := kv.Cluster()
			return len(info.Nodes) == len(stores), info
		})
	}
	together(0, 3, stop)
	again, err := stores[5].Put(ctx, "k", 2)
	require.NoError(t, err)
	require.Equal(t, first.Rev, again.Rev)
}
