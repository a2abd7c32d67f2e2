package membership

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestAtMostOneOfTwoClustersIsOlder(t *testing.T) {
	const now = 1_800_000_000
	at := func(seconds int64) paxos.ClusterID { return paxos.ClusterID(now+seconds)<<32 | 1 }
	of := func(id, former paxos.ClusterID) *paxos.Config { return &paxos.Config{Cluster: id, Former: former} }
	for name, c := range map[string]struct {
		a, b  *paxos.Config
		older bool
	}{
		"earlier":             {of(at(-60), 0), of(at(-1), 0), true},
		"the same second":     {of(at(-1), 0), of(at(-1)+2, 0), true},
		"a fast clock":        {of(at(-60), 0), of(at(3600), 0), true},
		"a random ID":         {of(at(1<<30), 0), of(at(-60), 0), true},
		"re-bootstrapped":     {of(at(-1), at(-60)), of(at(-30), 0), true},
		"the same cluster":    {of(at(-1), 0), of(at(-1), 0), false},
		"uninitialized":       {of(0, 0), of(at(-1), 0), false},
		"the former cluster":  {of(at(-30), at(-60)), of(at(-1), at(-30)), false},
		"of a common cluster": {of(at(-30), at(-60)), of(at(-1), at(-60)), false},
	} {
		require.Equal(t, c.older, precedes(c.a, c.b, now*1000), name)
		require.False(t, precedes(c.b, c.a, now*1000), name)
	}
}
