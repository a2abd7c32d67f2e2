package readcache

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func learnedWithSize(key any, counter uint64, valueBytes int) paxos.Learned {
	e := &paxos.Entry{Rev: paxos.Rev{Counter: counter}, Value: paxos.Value(strings.Repeat("v", valueBytes))}
	return paxos.Learned{Key: paxos.Key(fmt.Sprint(key)), Entry: e}
}

func cacheWith(b *Budget) *Cache { return &Cache{MaxBytes: func() int { return 1 << 30 }, Long: b} }

func TestCachesShareTheBudgetForLongEntries(t *testing.T) {
	var b Budget
	first, second := cacheWith(&b), cacheWith(&b)
	first.Add(learnedWithSize("short", 1, paxos.MaxInlineBytes))
	first.Add(learnedWithSize("of a spare", 1, 100_000))
	require.Len(t, first.entries, 2)

	require.True(t, b.Set(true, 43_000))
	require.False(t, b.Set(true, 43_000))
	first.EvictLong()
	for i := range 100 {
		first.Add(learnedWithSize(i, 1, 4000))
		second.Add(learnedWithSize(i, 1, 4000))
	}
	second.Add(learnedWithSize("above the budget", 1, 100_000))
	require.Len(t, first.entries, 6)
	require.Len(t, second.entries, 5)
	require.Contains(t, first.entries, paxos.Key("short"))
	require.Contains(t, second.entries, paxos.Key("99"))
}

func TestStubRemovesOnlyAnOlderEntry(t *testing.T) {
	c := cacheWith(nil)
	c.Add(learnedWithSize("k", 2, 4000))
	for counter, remaining := range []int{1, 1, 1, 0} {
		x := learnedWithSize("k", uint64(counter), 4000)
		x.Entry = x.Entry.Stub()
		c.Add(x)
		require.Len(t, c.entries, remaining)
	}
}
