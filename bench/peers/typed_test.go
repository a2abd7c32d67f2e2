package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

func TestSmallestTypedScenarios(t *testing.T) {
	stores, err := choose(ours + "," + oursDisk + "," + protoName)
	require.NoError(t, err)
	for _, store := range stores {
		t.Run(store.name, func(t *testing.T) {
			o := options{each: 10 * time.Millisecond, memory: t.TempDir(), disk: t.TempDir()}
			c, err := o.newCluster(t.Context(), store, here)
			defer c.close()
			require.NoError(t, err)
			require.NoError(t, c.prepareTyped(o.each), c.logs.Excerpt())
			for _, w := range typedWorkloads {
				s := typedScenario(w.operation)
				if !store.does(s) {
					continue
				}
				s.clients = min(s.clients, max(s.clients/10, typedCallers))
				f, err := c.measure(s, o)
				require.NoError(t, err, "%v\n%s", s, c.logs.Excerpt())
				if s.operation == footprint {
					require.Positive(t, f[liveKB])
					continue
				}
				require.Positive(t, f[rate], s)
				require.Equal(t, store.disk, f[syncsPerCall] > 0, s)
			}
		})
	}
}

func TestTypedCallersDetectWrongReplies(t *testing.T) {
	wrong := func(string, int64) (int64, error) { return -1, nil }
	for _, w := range typedWorkloads {
		o := typedOrder{Operation: w.operation, Entities: 1}
		require.ErrorContains(t, o.newCaller(wrong, 0)(0), "has replied -1", w.operation)
	}
	unchanged := func(string, int64) (int64, error) { return initialCount(0), nil }
	require.ErrorContains(t, typedOrder{Entities: 1, Added: 1}.checkCounts(unchanged), "grown by 0 after 1")
}

func TestLargeStatesHaveTheSameSize(t *testing.T) {
	for _, payload := range []any{structsPayload(), bytesPayload()} {
		encoded, err := term.Encode(payload)
		require.NoError(t, err)
		require.InDelta(t, largeStateBytes, len(encoded), 50)
	}
}

func TestTypedSummaryComparesWithTheReference(t *testing.T) {
	docs := docsDir(t)
	require.NoError(t, summary{Rounds: 3, results: madeUp(t)}.write(docs))
	again := &results{stores: allContenders, rows: []row{
		{Store: ours, Scenario: typedScenario(unchangedSmall).String(), Figures: figures{rate: 300}},
		{Store: protoName, Scenario: typedScenario(readSmall).String(), Figures: figures{rate: 200}},
	}}
	require.NoError(t, summary{Rounds: 1, results: again}.writeParts(docs, "Typed"))
	require.Contains(t, readFile(t, docs, benchmarksFile), "\n| read of 16 B | Proto.Actor | 200 |")
	require.Contains(t, readFile(t, docs, "performance.md"), "\n| The same with `Handle` | 300 | Proto.Actor | 200 | 1.50 |\n")
}
