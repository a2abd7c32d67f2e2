package bucket

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestOnlyASuccessorWithAnotherNameIsAReplacement(t *testing.T) {
	id := func(name string) paxos.NodeID { return paxos.NodeID{Name: name, Incarnation: 1} }
	r := replacements{hadQuorum: true}
	adopt := func(cfg paxos.Config) *paxos.Config {
		r.adopt(&cfg, time.UnixMilli(100*int64(cfg.Epoch)))
		return &cfg
	}
	first := adopt(paxos.NewConfig(1, 3, []paxos.NodeID{id("a"), id("b"), id("c")}))
	cfg := adopt(first.Replace(id("a"), paxos.NodeID{Name: "a", Incarnation: 2}))
	cfg = adopt(cfg.Vacate(id("c")))
	require.Zero(t, r.last, "a restart without the state, and a vacated seat")

	cfg = adopt(cfg.Replace(id("c").Placeholder(), id("d")))
	want := status.Replacement{Epoch: 4, Old: []string{"c"}, New: []string{"d"}, At: 400}
	require.Equal(t, want, r.last)

	adopt(*first)
	cfg = adopt(cfg.Grow())
	cfg = adopt(cfg.Replace(paxos.NodeID{}, id("standby")))
	cfg = adopt(cfg.Shrink(id("b")))
	require.Equal(t, want, r.last, "an outdated configuration, and resizes")

	late := replacements{adopted: first}
	late.adopt(cfg, time.UnixMilli(900))
	require.Equal(t, status.Replacement{Epoch: 6, Old: []string{"b", "c"}, New: []string{"d", "standby"}}, late.last)

	adopt(paxos.NewConfig(2, 3, []paxos.NodeID{id("e")}))
	require.Zero(t, r.last, "another cluster")
}
