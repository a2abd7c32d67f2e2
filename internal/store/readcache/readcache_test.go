package readcache

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func newCache() *Cache { return &Cache{MaxBytes: func() int { return 1 << 20 }} }

func rev(n uint64) paxos.Rev { return paxos.Rev{Counter: n} }

var tie = []paxos.Tie{{Kind: paxos.TieTime, Deadline: 1}}

// What a node remembers after it has learned some entries of one key, in this order.
func TestCacheKeepsNewestLiveEntry(t *testing.T) {
	free := func(n uint64) *paxos.Entry { return &paxos.Entry{Rev: rev(n), Value: "v"} }
	tied := func(n uint64) *paxos.Entry { return &paxos.Entry{Rev: rev(n), Value: "v", Ties: tie} }
	stone := func(n uint64) *paxos.Entry { return &paxos.Entry{Rev: rev(n), Tombstone: true} }
	for name, c := range map[string]struct {
		entries []*paxos.Entry
		news    []bool
		rev     uint64 // 0 for none
		final   bool
	}{
		"nothing":                {},
		"one without ties":       {[]*paxos.Entry{free(1)}, []bool{true}, 1, true},
		"one with ties":          {[]*paxos.Entry{tied(1)}, []bool{true}, 1, false},
		"the same again":         {[]*paxos.Entry{tied(1), tied(1)}, []bool{true, false}, 1, false},
		"an older one":           {[]*paxos.Entry{tied(2), tied(1)}, []bool{true, false}, 2, false},
		"a newer one":            {[]*paxos.Entry{tied(1), free(2)}, []bool{true, true}, 2, true},
		"a tombstone":            {[]*paxos.Entry{tied(1), stone(2)}, []bool{true, true}, 0, false},
		"a tombstone of nothing": {[]*paxos.Entry{stone(2)}, []bool{true}, 0, false},
		"an older tombstone":     {[]*paxos.Entry{tied(3), stone(2)}, []bool{true, false}, 3, false},
		"after a tombstone":      {[]*paxos.Entry{stone(2), free(3)}, []bool{true, true}, 3, true},
	} {
		t.Run(name, func(t *testing.T) {
			l := newCache()
			for i, e := range c.entries {
				require.Equal(t, c.news[i], l.Add(paxos.Learned{Key: "k", Entry: e}))
			}
			e, final := l.Get("k")
			require.Equal(t, c.final, final)
			if c.rev == 0 {
				require.Nil(t, e)
			} else {
				require.Equal(t, rev(c.rev), e.Rev)
			}
			_, final = l.Get("other")
			require.False(t, final)
		})
	}
}

// Entries of one cluster mean nothing in another.
func TestClusterChangeClearsCache(t *testing.T) {
	l := newCache()
	l.SetCluster(1)
	l.Add(paxos.Learned{Cluster: 1, Key: "k", Entry: &paxos.Entry{Rev: rev(5)}})
	l.SetCluster(1)
	_, final := l.Get("k")
	require.True(t, final, "a change of configuration loses nothing")
	l.SetCluster(2)
	e, _ := l.Get("k")
	require.Nil(t, e)
	late := paxos.Learned{Cluster: 1, Key: "k", Entry: &paxos.Entry{Rev: rev(9)}}
	require.False(t, l.Add(late), "what the former cluster chose comes late")
	require.True(t, l.Add(paxos.Learned{Cluster: 2, Key: "k", Entry: &paxos.Entry{Rev: rev(1)}}), "revs begin anew")
}
