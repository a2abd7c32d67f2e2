package sim

import (
	"flag"
	"io"
	"os"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var backupSeedsFlag = flag.Uint64("sim.backups", 40, "how many seeds TestBackups runs, starting at -sim.from")

// runBackups runs the schedules of a range of seeds, up to the first failure.
func runBackups(t *testing.T, from, seeds uint64) (total BackupStats) {
	var trace io.Writer
	if *traceFlag {
		trace = os.Stdout
	}
	for seed := from; seed < from+seeds; seed++ {
		var stats BackupStats
		var v *Violation
		o := DrawBackups(seed)
		inBubble(t, o, func() { stats, v = RunBackups(o, trace) })
		if v != nil {
			t.Fatalf("seed %d: %v\n  replay: go test ./tests/sim -run 'TestBackups$' -sim.from=%d -sim.backups=1 -sim.trace", seed, v, seed)
		}
		sum(reflect.ValueOf(&total).Elem(), reflect.ValueOf(stats))
	}
	t.Logf("%+v", total)
	return total
}

func TestBackups(t *testing.T) {
	parts.Long(t)
	for field, count := range reflect.ValueOf(runBackups(t, *fromFlag, *backupSeedsFlag)).Fields() {
		require.Positive(t, count.Int(), field.Name)
	}
}
