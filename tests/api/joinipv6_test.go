package api_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestJoinAcceptsIPv6Addresses(t *testing.T) {
	parts.Long(t)
	port := ports.One(t)
	options := []paxoskv.StartOption{
		paxoskv.Listen(fmt.Sprintf("[::1]:%d", port)),
		paxoskv.Join(fmt.Sprintf("n0@[::1]:%d", port)),
		paxoskv.Join("n1@::1"),
	}
	stores := apptest.Stores(t, 3, func(i int) (*paxoskv.Store, error) {
		return paxoskv.Start(apptest.Context(t), fmt.Sprintf("n%d@::1", i), options[i], paxoskv.InMemory(), paxoskv.Cookie("secret"),
			storetest.LongSilence())
	})
	_, err := stores[1].Put(apptest.Context(t), "key", "value", paxoskv.TiedToNode("n0@::1"))
	require.NoError(t, err)
	e, err := stores[2].Get(apptest.Context(t), "key")
	require.NoError(t, err)
	require.Equal(t, "n1@::1", e.Rev.Node)
}
