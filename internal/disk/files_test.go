package disk

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// files are the tree and the journals at one moment: what a process leaves that is killed
// then. A file that is nil is missing.
type files struct {
	tree     []byte
	journals [2][]byte
}

func (f files) names(dir string) map[string][]byte {
	return map[string][]byte{filepath.Join(dir, FileName): f.tree,
		filepath.Join(dir, JournalNames[0]): f.journals[0], filepath.Join(dir, JournalNames[1]): f.journals[1]}
}

func filesIn(t *testing.T, dir string) (f files) {
	t.Helper()
	read := func(name string) []byte {
		b, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		return b
	}
	f.tree = read(FileName)
	for { // a page that is being written, while something is folded, would be half old
		again := read(FileName)
		if slices.Equal(f.tree, again) {
			break
		}
		f.tree = again
	}
	f.journals = [2][]byte{read(JournalNames[0]), read(JournalNames[1])}
	return f
}

func (f files) put(t *testing.T, dir string) {
	t.Helper()
	for path, b := range f.names(dir) {
		if b == nil {
			require.NoError(t, os.RemoveAll(path))
			continue
		}
		require.NoError(t, os.WriteFile(path, b, 0o600))
	}
}

// content starts a node from the files and returns what it finds, or why it refuses them.
func (f files) content(t *testing.T, dir string) ([]paxos.Write, error) {
	t.Helper()
	f.put(t, dir)
	s, err := Open(dir, nodeA, 1)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	r, err := load(s)
	if err != nil {
		return nil, err
	}
	return state(r), nil
}

// mix takes some sectors of a journal as it is now, and the others as they were before: which
// has a bit for each of the first sectors.
func mix(before, now []byte, which int) []byte {
	b := slices.Clone(before)
	for i := 0; which>>i > 0; i++ {
		if which>>i&1 == 1 {
			copy(b[i*sectorSize:][:sectorSize], now[i*sectorSize:])
		}
	}
	return b
}

func newModel() *machine.Replica {
	return machine.NewReplica(paxos.NodeID{Name: nodeA, Incarnation: 1}, 1, 3, 1, paxos.DefaultTiming)
}

// appendBoth writes a batch to the store and to the model of what it should hold.
func appendBoth(t *testing.T, s Store, model *machine.Replica, ws []paxos.Write) {
	t.Helper()
	require.NoError(t, s.Append(ws))
	for _, w := range ws {
		model.Load(w)
	}
}
