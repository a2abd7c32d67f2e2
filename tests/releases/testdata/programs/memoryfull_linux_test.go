//go:build !release05

package programs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
)

func TestMemoryIsFullBeforeItRunsOut(t *testing.T) {
	for name, c := range map[string]struct {
		setting  string
		cacheMiB int
	}{
		"defaults":       {"GOGC=100", 0},
		"beside_a_cache": {"GOMEMLIMIT=460MiB", 370},
		"only_data":      {"GOMEMLIMIT=460MiB", 0},
	} {
		t.Run(name, func(t *testing.T) {
			onSmallMachine(t, c.setting, func() {
				require.ErrorIs(t, storeBesideCache(t, c.cacheMiB, machineMiB), paxoskv.ErrFull)
			})
		})
	}
}
