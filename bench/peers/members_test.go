package main

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// The other operations would take too long, because of their fixed waits.
func TestMembersCountAndCatchUp(t *testing.T) {
	parts.Need(t, parts.Network)
	stores, err := choose(oursDisk + "," + etcdDisk)
	require.NoError(t, err)
	for _, store := range stores {
		t.Run(store.name, func(t *testing.T) {
			t.Parallel()
			r := &results{file: filepath.Join(t.TempDir(), "results")}
			o := options{each: 10 * time.Millisecond, disk: t.TempDir(), largeMB: 1, stepTimeout: patience}
			quiet, withClients := memberScenario(quietCatchUp, largeData), memberScenario(catchUp, largeData)
			some := []scenario{memberScenario(firstCount, largeData), quiet, withClients}
			_, err := (&turn{options: o, store: store, results: r}).inCluster(t.Context(), some)
			require.NoError(t, err)
			require.Empty(t, summary{results: r}.Failures())
			require.Greater(t, r.value(store.name, quiet, sentPerByte), 0.005)
			require.Positive(t, r.value(store.name, withClients, succeeded))
		})
	}
}

func TestGapIncludesFailedCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		f := repeatCall(ctx, func(i int) error {
			switch i {
			case 1, 2:
				time.Sleep(time.Second)
				return errors.New("made up")
			case 4:
				stop()
			}
			return nil
		})
		require.Equal(t, figures{succeeded: 3, failed: 2, longest: ms(2*time.Second + 3*callInterval)}, f)
	})
}

func TestDataSetsHaveTheRequestedSizes(t *testing.T) {
	o := options{largeMB: 500, smallKeys: 1000}
	for name, want := range map[string]float64{largeData: 500e6, largeTenth: 50e6, smallData: 32_000, smallTenth: 3200} {
		require.InEpsilon(t, want, o.dataSet(name).bytes(), 0.01, name)
	}
}
