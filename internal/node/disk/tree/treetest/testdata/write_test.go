package disk

import (
	"archive/tar"
	"compress/gzip"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/disk/treetest"
)

// This file belongs into release 0.6: see package treetest.
func TestWriteHistories(t *testing.T) {
	for _, h := range treetest.All {
		out, err := os.Create(filepath.Join(flag.Arg(0), h.Name+".tar.gz"))
		require.NoError(t, err)
		zipped, err := gzip.NewWriterLevel(out, gzip.BestCompression)
		require.NoError(t, err)
		archive := tar.NewWriter(zipped)
		for i, f := range writeHistory(t, h) {
			for path, content := range f.names(fmt.Sprint(i)) {
				require.NoError(t, archive.WriteHeader(&tar.Header{Name: path, Mode: 0o600, Size: int64(len(content))}))
				_, err := archive.Write(content)
				require.NoError(t, err)
			}
		}
		require.NoError(t, archive.Close())
		require.NoError(t, zipped.Close())
		require.NoError(t, out.Close())
	}
}

func writeHistory(t *testing.T, h treetest.History) (all []files) {
	dir := t.TempDir()
	s := openSmall(t, dir, 1, h.Sectors).(*disk)
	var lagging []byte
	for _, ws := range h.Batches {
		before, journal := filesIn(t, dir), s.current
		switch {
		case ws == nil:
			require.NoError(t, s.Close())
			s = openSmall(t, dir, 1, h.Sectors).(*disk)
			require.NoError(t, s.checkWritable())
		case h.IsDirect:
			require.NoError(t, s.commitWrites(ws))
		default:
			require.NoError(t, s.Append(ws))
		}
		require.NoError(t, s.awaitCheckpoint())
		if s.current != journal {
			lagging = before.tree
		}
		all = append(all, filesIn(t, dir))
	}
	if h.OnlyLast {
		return []files{{lagging, all[len(all)-1].journals}}
	}
	return all
}
