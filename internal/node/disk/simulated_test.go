package disk

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// simulatedDir is the data directory in a simulated file system.
var simulatedDir, _ = filepath.Abs("/simulated/data")

// onSimulated returns the options for a simulated file system, with segments of 32 KiB.
func onSimulated(fsys *vfstest.FS) options { return options{fs: fsys, segmentBytes: 32 << 10} }

// tryStart opens and loads a store in a simulated file system, and returns its content.
func tryStart(fsys *vfstest.FS, name string, draw uint64) (*disk, []paxos.Write, error) {
	s, err := openWith(simulatedDir, name, draw, onSimulated(fsys))
	if err != nil {
		return nil, nil, err
	}
	// No crash may look like a mixture, however old the marks are that it leaves.
	if s.log != nil {
		if err := s.refuseMixture(paxos.Run{Incarnation: 1}); err != nil {
			s.Close()
			return nil, nil, err
		}
	}
	r, err := load(s)
	if err != nil {
		s.Close()
		return nil, nil, err
	}
	return s, state(r), nil
}

// mustStart is tryStart for nodeA and an intact directory.
func mustStart(t *testing.T, fsys *vfstest.FS) (*disk, []paxos.Write) {
	t.Helper()
	s, content, err := tryStart(fsys, nodeA, 1)
	require.NoError(t, err)
	return s, content
}

// crashEverywhere runs an operation on copies of a file system, and crashes each run at a later
// call, until one completes. It passes to check what a kill and several power cuts leave of each.
func crashEverywhere(t *testing.T, initial *vfstest.FS, run func(*vfstest.FS) error, check func(*vfstest.FS)) {
	t.Helper()
	const powerCuts = 3
	for n := 1; ; n++ {
		fsys := initial.Clone(uint64(n))
		fsys.CrashAt(n)
		err := run(fsys)
		for seed := range uint64(powerCuts) {
			cut := fsys.Clone(uint64(n)*powerCuts + seed)
			cut.PowerCut()
			check(cut)
		}
		check(fsys.Clone(0))
		if !fsys.HasCrashed() {
			require.NoError(t, err)
			require.Greater(t, n, 5)
			return
		}
	}
}

// stateAfter returns the content of a store to which batches were appended.
func stateAfter(batches ...[]paxos.Write) []paxos.Write {
	model := newModel()
	for _, batch := range batches {
		for _, w := range batch {
			model.Load(w)
		}
	}
	return state(model)
}
