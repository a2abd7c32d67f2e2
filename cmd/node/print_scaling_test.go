package main

import (
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

// allocatedBy returns how many bytes f allocates.
func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestPrintingNestedTermsIsLinear(t *testing.T) {
	p := printer{columns: []string{"value"}}
	for name, around := range map[string][2]string{"lists": {"[a,b,c,", "]"}, "map keys": {"#{", " => [a,b,c]}"}} {
		cost := func(depth int) uint64 {
			v, err := term.Parse(strings.Repeat(around[0], depth) + "a" + strings.Repeat(around[1], depth))
			require.NoError(t, err)
			return allocatedBy(func() {
				textOf(v)
				require.NoError(t, p.printJSON(io.Discard, []any{termCell{v}}))
			})
		}
		require.Less(t, cost(1000), 30*cost(100), name)
	}
}

func TestSplittingScriptWordsIsLinear(t *testing.T) {
	cost := func(n int) uint64 {
		word := strings.Repeat("x", n)
		return allocatedBy(func() {
			words, err := scriptWords(`'a b' ` + word + ` "" # note`)
			require.NoError(t, err)
			require.Equal(t, []string{"a b", word, ""}, words)
		})
	}
	require.Less(t, cost(50_000), 30*cost(5_000))
}
