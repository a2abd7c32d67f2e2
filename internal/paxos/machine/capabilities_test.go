package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A peer may run another version after a restart, so its capabilities hold for one connection and
// incarnation.
func TestCapabilitiesHoldForOneIncarnation(t *testing.T) {
	l := running(t, 3, "a", "b", "c")
	a := l.Nodes["a"]
	support := func() paxos.Support { return a.Member.Supports("b", paxos.CapExchange) }
	reply := func(incarnation uint64, names ...paxos.Capability) {
		l.Input(a, func(out *paxos.Output) { a.SetCapabilities(l.Now, "b", incarnation, names, out) })
	}
	require.Equal(t, paxos.IsSupported, a.Member.Supports("a", paxos.CapExchange))
	require.Equal(t, paxos.SupportUnknown, support())
	reply(1, paxos.CapExchange, "of a later version")
	require.Equal(t, paxos.IsSupported, support())

	l.again("b", 2)
	require.Equal(t, paxos.SupportUnknown, support())
	l.Run(100)
	reply(1, paxos.CapExchange)
	require.Equal(t, paxos.SupportUnknown, support(), "a late reply of the earlier incarnation")
	incarnation, needs := a.Member.NeedsCapabilities("b")
	require.True(t, needs)
	reply(incarnation)
	require.Equal(t, paxos.Unsupported, support())

	hello := paxos.Hello{Size: 3, Incarnation: 3, Creation: 3, Config: *a.Member.Config()}
	l.Deliver(paxos.Envelope{From: l.Nodes["b"].id, To: a.id, Body: hello})
	require.Equal(t, paxos.SupportUnknown, support(), "a restart that the network has not reported")
}
