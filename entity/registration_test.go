package entity_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// A monitor fails between the handshake and ergo's registration of the connection. A host must not
// take that for the exit of another. The test is not parallel, because it delays all connections.
func TestNewConnectionMakesNoEntityCallIndeterminate(t *testing.T) {
	c := apptest.Cluster(t, 3)
	kind := entity.Kind{Name: "idle"}
	for i, actor := range []gen.ServerBehavior{nil, &struct{ gen.Server }{}} {
		host := entity.Kind{Name: kind.Name, Actor: actor}.Host()
		_, err := c.Node(i).Spawn(host.Name, host.Options, host.Child, host.Args...)
		require.NoError(t, err)
	}
	caller := c.Node(0)
	expect.Eventually(t, "the caller knows the host", func() bool { return len(kind.Hosts(caller)) == 1 })
	c.Partition(0)

	var healing sync.WaitGroup
	defer healing.Wait()
	ergoext.GlobalMu.Lock() // ergo registers no connection meanwhile
	defer ergoext.GlobalMu.Unlock()
	healing.Go(c.Heal)
	expect.Eventually(t, "the handshake is complete", func() bool {
		_, serial := bucket.OfNode(caller).Driver.Peers().Transport().Link(c.Node(1).Name())
		return serial != 0
	})

	call := func() {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		assert.ErrorIs(t, kind.Call(ctx, caller, "id", "request", nil), entity.ErrUnavailable)
	}
	expect.Together(slices.Repeat([]func(){call}, 500)...)
}
