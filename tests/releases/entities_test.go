package releases

import (
	"testing"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// Entities need swaps, so their error names the old node. A singleton without state needs none.
func TestGoEntitiesAreRefusedUntilUpgrade(t *testing.T) {
	release.EachOf(t, []release.Version{release.V02}, func(t *testing.T, r release.Release) {
		c, today := cluster.New(t, cluster.Setup{}), cluster.Program(t)
		nodes := []*cluster.Shell{c.StartProgram(today, 1), c.StartProgram(today, 2), c.StartProgram(r.Program, 3)}
		for _, s := range nodes {
			s.Expect("cluster", cluster.ClusterLine(3, 1, 2, 3))
		}
		const host = "host@127.0.0.1" // no other test has a store of this name
		kv := cluster.JoinAs(t, c, host)
		expect.Eventually(t, "connections to all members", func() (bool, any) { return len(kv.Cluster().Members) == 3, kv.Cluster() })
		n, kind := bucket.Any(host).Node(), entity.Kind{Name: "kind", Actor: new(gen.Server)}
		singleton := sup.Singleton("solo", func(uint64) gen.SupervisorChildSpec { return gen.SupervisorChildSpec{Child: new(gen.Server)} })
		_, err := n.Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host(), singleton))
		require.NoError(t, err)

		_, err = kind.Start(apptest.Context(t), n, "id")
		require.ErrorIs(t, err, entity.ErrStartFailed)
		require.ErrorContains(t, err, paxoskv.ErrRefused.Error())
		require.ErrorContains(t, err, c.Name(3))
		expect.Eventually(t, "the singleton runs", func() (bool, any) {
			_, err := kv.WhereisSingleton(t.Context(), "solo")
			return err == nil, err
		})

		nodes[2].Kill()
		c.StartProgram(today, 3)
		expect.Eventually(t, "the entity starts", func() (bool, any) {
			_, err := kind.Start(apptest.Context(t), n, "id")
			return err == nil, err
		})
	})
}
