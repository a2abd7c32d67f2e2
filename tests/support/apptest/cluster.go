package apptest

import (
	"cmp"
	"testing"

	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Cluster is paxoskvtest.Start with the silence timeout expect.Silence.
func Cluster(t testing.TB, nodes int) *paxoskvtest.Cluster {
	t.Helper()
	return ClusterWith(t, nodes, paxoskvtest.Options{})
}

// ClusterWith is paxoskvtest.StartWith, but the silence timeout defaults to expect.Silence.
func ClusterWith(t testing.TB, nodes int, o paxoskvtest.Options) *paxoskvtest.Cluster {
	t.Helper()
	o.Silence = cmp.Or(o.Silence, expect.Silence)
	return paxoskvtest.StartWith(t, nodes, o)
}
