package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestSmallestStorageScenarios(t *testing.T) {
	parts.Need(t, parts.Network)
	t.Parallel()
	stores, err := choose(oursDisk + "," + etcdDisk)
	require.NoError(t, err)
	for _, store := range stores {
		t.Run(store.name, func(t *testing.T) {
			t.Parallel()
			r := &results{file: filepath.Join(t.TempDir(), "results")}
			o := options{each: 10 * time.Millisecond, disk: t.TempDir(), storedMB: 1, smallKeys: 100, stepTimeout: patience}
			isStorage := func(s scenario) bool { return s.at == ofStorage }
			require.NoError(t, (&turn{options: o, store: store, results: r}).run(t.Context(), isStorage))
			require.Empty(t, summary{results: r}.Failures())
			for _, b := range storageBudgets {
				require.Positive(t, r.value(store.name, b.of, b.metric), b.name)
			}
			require.Greater(t, r.value(store.name, farColdGet, roundTrips), 0.9)
		})
	}
}

func TestSmallestCapacityRunVerifiesStatesAndMemory(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	o := options{disk: t.TempDir(), capacityMB: 1, capacityLimitMiB: 1, stepTimeout: patience}
	require.ErrorContains(t, o.runCapacity(t.Context(), &out), "the limit is 1 MiB")
	require.Contains(t, out.String(), "All states are correct")
}

func TestWrongMissingAndRepeatedStatesAreFound(t *testing.T) {
	state, err := term.Encode(document{documentText(0)})
	require.NoError(t, err)
	found := make(documentCheck, 2)
	add := func(id string) error {
		_, err := found.add(entitykey.RecordKey(etf.Atom(documents.Name), id), entitykey.Content{State: state}.Value(etf.Atom("idle")))
		return err
	}
	require.NoError(t, add("0"))
	require.ErrorContains(t, found.checkComplete(), "1 is missing")
	require.ErrorContains(t, add("0"), "twice")
	require.ErrorContains(t, add("1"), "wrong state")
}
