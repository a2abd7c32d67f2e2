package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Each entity scenario works with a few entities. A warm call uses no store operation, and a save
// uses one.
func TestSmallestEntityScenarios(t *testing.T) {
	o := options{each: 20 * time.Millisecond, memory: t.TempDir()}
	stores, err := choose(ours)
	require.NoError(t, err)
	measure := func(t *testing.T, operation string, entities int) figures {
		c, err := o.newCluster(t.Context(), stores[0], here)
		defer c.close()
		require.NoError(t, err)
		f, err := c.measure(scenario{operation, entities, ofEntities, here}, o)
		require.NoError(t, err, c.logs.Excerpt())
		return f
	}
	for operation, want := range map[string]float64{warmCall: 0, oneSave: 1} {
		t.Run(operation, func(t *testing.T) {
			f := measure(t, operation, 0)
			require.Positive(t, f[ratio])
			require.Equal(t, want, f[storeOperations])
		})
	}
	t.Run(movedBack, func(t *testing.T) { require.Positive(t, measure(t, movedBack, 30)[seconds]) }) // it includes a kill
	t.Run(deployed, func(t *testing.T) { require.Positive(t, measure(t, deployed, 30)[succeeded]) })
	t.Run(overloaded, func(t *testing.T) {
		f := measure(t, overloaded, 0)
		require.Positive(t, f[capacity])
		require.InDelta(t, 2*f[capacity]*7*o.each.Seconds(), f[succeeded]+f[failed], 1.1, "the offered calls")
	})
	t.Run(besideCrashes, func(t *testing.T) {
		f := measure(t, besideCrashes, 0)
		require.Positive(t, f[crashes])
		require.Positive(t, f[succeeded])
		require.Zero(t, f[failed])
	})
	o.each = 2 * time.Millisecond // the remaining scenarios wait for large multiples of it
	t.Run(besideFinished, func(t *testing.T) {
		const finished = 200
		f := measure(t, besideFinished, finished)
		require.Positive(t, f[failoverReads])
		require.Greater(t, f[repairReads], float64(finished), "the count must include the reads of listings")
	})
	t.Run(idling, func(t *testing.T) {
		f := measure(t, idling, 30)
		require.Positive(t, f[idleCPU])
		require.Greater(t, f[idleCPUWithGC], f[idleCPU])
	})
	t.Run(firedTogether, func(t *testing.T) { require.Positive(t, measure(t, firedTogether, 30)[p99ms]) })
}

func TestSuccessRateOmitsCallsOutsideItsWindow(t *testing.T) {
	var l entityLoad
	from := time.Now()
	for _, offset := range []time.Duration{-2, -1, 1, 2, 3, 5} {
		l.successes = append(l.successes, from.Add(offset*time.Second))
	}
	require.Equal(t, 0.75, l.successRate(from, 4*time.Second))
}

func TestLateAlarmsCountAndEarlyOnesFail(t *testing.T) {
	f, err := delayFigures([]time.Duration{0, time.Millisecond, time.Second, 2 * time.Second})
	require.NoError(t, err)
	require.Equal(t, 75.0, f[percent])
	require.InEpsilon(t, 2000, f[p99ms], 0.02)
	_, err = delayFigures([]time.Duration{-time.Millisecond})
	require.ErrorContains(t, err, "1ms early")
}

func TestEntityTargetsCanBeMissed(t *testing.T) {
	r := &results{stores: allContenders}
	for of, rounds := range map[scenario][]figures{
		entityOverload: {{percent: 79}},
		entityCrashes:  {{succeeded: 9}, {succeeded: 8, failed: 1}, {succeeded: 9}},
		noneFinished:   {{failoverReads: 100, startReads: 100}},
		manyFinished:   {{failoverReads: 201, startReads: 201}},
		nonePending:    {{idleCPU: 10}},
		manyPending:    {{idleCPU: 16}},
		alarmBurst:     {{percent: 98}},
	} {
		for round, f := range rounds {
			r.rows = append(r.rows, row{Round: round, Store: ours, Scenario: of.String(), Figures: f})
		}
	}
	targets := summary{results: r}.Targets()
	require.Equal(t, 6, strings.Count(targets, missed), targets)
	require.Contains(t, targets, "| 16.0, 1.60× that with none | at most 1.5× |")
}

func TestEntityPartsLeaveOtherResults(t *testing.T) {
	docs := docsDir(t)
	require.NoError(t, summary{Rounds: 3, results: madeUp(t)}.write(docs))
	pages := func() string { return readFile(t, docs, benchmarksFile) + readFile(t, docs, "performance.md") }
	before := pages()
	require.Contains(t, before, "\n| running again after a kill | 100000 | 11.0 |")
	require.Contains(t, before, "\n| Failed calls during a rolling deploy | 12.0 of 11.0 |\n")

	again := &results{stores: allContenders}
	for _, of := range slices.Concat(entityScenarios...) {
		again.rows = append(again.rows, row{Store: ours, Scenario: of.String(), Figures: figures{seconds: 7}})
	}
	require.NoError(t, summary{Rounds: 1, results: again}.writeParts(docs, "entity"))
	after := pages()
	require.Contains(t, after, "\n| running again after a kill | 100000 | 7.00 |")
	require.Contains(t, after, "\n| 100,000 entities of a killed node run again | 7.00 s, measured once |\n")
	ofEntities := regexp.MustCompile(`(?s)<!--bench:entity.*?<!--/bench-->`)
	require.Equal(t, ofEntities.ReplaceAllString(before, ""), ofEntities.ReplaceAllString(after, ""))

	require.NoError(t, os.Remove(filepath.Join(docs, benchmarksFile)))
	require.Error(t, summary{results: again}.writeParts(docs, "entity"))
}

func TestOneSectionIsRewritten(t *testing.T) {
	docs := docsDir(t)
	require.NoError(t, summary{Rounds: 3, results: madeUp(t)}.write(docs))
	before := readFile(t, docs, benchmarksFile)

	again := madeUp(t)
	for i := range again.rows {
		again.rows[i].Figures[p50] = 777
	}
	require.NoError(t, summary{Rounds: 3, results: again}.writeParts(docs, "Erlang"))
	after := readFile(t, docs, benchmarksFile)
	section := regexp.MustCompile(`(?s)\n## Erlang calls\n.*?\n## `)
	require.Contains(t, section.FindString(after), "| 777 |")
	require.Equal(t, section.ReplaceAllString(before, ""), section.ReplaceAllString(after, ""))
}
