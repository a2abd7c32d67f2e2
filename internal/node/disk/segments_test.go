package disk

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// smallSegment is the length of a segment in tests that need several.
const smallSegment = 16 << 10

// operations are the ways in which a store with small segments reports that its disk works.
var operations = map[string]func(*disk) error{
	"append":   func(s *disk) error { return s.Append([]paxos.Write{record("next", 1, 10)}) },
	"rotation": func(s *disk) error { return s.Append([]paxos.Write{record("next", 1, 3*smallSegment)}) },
	"probe":    (*disk).Probe,
}

// segmentsIn returns the paths of the segments in a directory.
func segmentsIn(t *testing.T, fsys vfs.FS, dir string) []string {
	t.Helper()
	paths, err := seglog.Segments(fsys, filepath.Join(dir, FileName))
	require.NoError(t, err)
	return paths
}
