package hooks

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/overlay"
)

const (
	segmentEnv = "CHAOS_SEGMENT_BYTES"
	// minSegmentBytes leaves a segment enough garbage to pay for its cleaning.
	minSegmentBytes = 32 << 10
	// segmentsOfData bounds the number of segments for the preloaded data, because each segment has
	// a list of all.
	segmentsOfData = 128
)

// cleanerEdits make the cleaner run constantly: the segments are short, and little garbage makes it
// due.
var cleanerEdits = []overlay.Edit{
	{"internal/node/disk/disk.go", "segmentBytes: 0", "segmentBytes: chaosSegmentBytes"},
	{"internal/node/disk/seglog/clean.go", "min(u.live/2, ", "min(u.live/16, "},
	{"internal/node/disk/chaos.go", "", fmt.Sprintf(`package disk

import (
	"os"
	"strconv"
)

var chaosSegmentBytes, _ = strconv.ParseInt(os.Getenv(%q), 10, 64)
`, segmentEnv)},
}

// ShortSegments returns the environment variable that gives a node short segments, in a run with
// some megabytes of preloaded data.
func ShortSegments(megabytes int) string {
	return fmt.Sprint(segmentEnv, "=", max(minSegmentBytes, megabytes<<20/segmentsOfData))
}

// MinCleanedSegments is how many segments some node must clean in a run with disks.
const MinCleanedSegments = 10

// CleanedSegments returns the number of segments that the log in a data directory no longer has.
func CleanedSegments(t testing.TB, dataDir string) int {
	t.Helper()
	files, err := os.ReadDir(dataDir)
	require.NoError(t, err)
	last, remaining := 0, 0
	for _, file := range files {
		if number, err := strconv.Atoi(strings.TrimPrefix(filepath.Ext(file.Name()), ".log-")); err == nil {
			last, remaining = max(last, number), remaining+1
		}
	}
	return last - remaining
}
