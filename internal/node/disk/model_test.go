package disk

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// Package seglog tests the log through crashes. This test covers the translation of every kind of
// write, while the cleaner moves votes past their promises and past demotions.
func TestStoreHasStateOfReplica(t *testing.T) {
	for seed := range uint64(4) {
		dir, random, model := memoryDir(t), rand.New(rand.NewPCG(seed, 5)), newModel()
		for range 20 {
			s := openSmall(t, dir, 1, 16<<10)
			require.Equal(t, state(model), state(replica(t, s)), "seed %d", seed)
			for range 30 {
				appendBoth(t, s, model, drawWrites(random))
			}
			require.NoError(t, s.Close())
			s, err := openWith(dir, nodeA, 1, s.options)
			require.NoError(t, err)
			require.Equal(t, state(model), state(replica(t, s)), "seed %d", seed)
			require.NoError(t, s.Close())
		}
		segments, err := seglog.Segments(vfs.OS{}, dir+"/"+FileName)
		require.NoError(t, err)
		require.NotContains(t, segments, seglog.FirstSegment(dir+"/"+FileName), "the cleaner has not run")
	}
}
