package backup

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// oldClusterOfOne is clusterOfOne for a node of release 0.4, which lacks the request backup.
func oldClusterOfOne(t *testing.T, isStalled bool, serve func(etf.Tuple) etf.Term) *remote.Cluster {
	return clusterOfOne(t, isStalled, func(r etf.Tuple) etf.Term {
		if r[0] != etf.Atom("backup") {
			return serve(r)
		}
		assert.False(t, isStalled, "the backup may write")
		return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte("expected {put, Key, Value, Opts}")}}
	})
}

// clusterOfOne returns a cluster of one remotetest.SoleMember.
func clusterOfOne(t *testing.T, isStalled bool, serve func(etf.Tuple) etf.Term) *remote.Cluster {
	client, nodes := remotetest.Start(t, remotetest.SoleMember(t, isStalled, serve))
	c := &remote.Cluster{Client: client, Bucket: bucket.DefaultBucket, Timeout: time.Minute}
	c.SetNodes(nodes)
	return c
}

// writeAll writes a backup of all keys.
func writeAll(t *testing.T, c *remote.Cluster, to io.Writer) error {
	_, err := Write(t.Context(), c, to, Options{Notify: func(text string) { t.Log(text) }})
	return err
}

// appendBackup runs a backup that appends to a file with one line, and returns the file's content.
func appendBackup(t *testing.T, c *remote.Cluster) (string, error) {
	path := filepath.Join(t.TempDir(), "keys.json")
	require.NoError(t, os.WriteFile(path, []byte("earlier\n"), 0o600))
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	require.NoError(t, err)
	defer file.Close()
	failure := writeAll(t, c, file)
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content), failure
}

func TestFailedBackupLeavesNoPartialFile(t *testing.T) {
	t.Parallel()
	var hasStopped atomic.Bool
	content, err := appendBackup(t, oldClusterOfOne(t, false, func(etf.Tuple) etf.Term {
		if hasStopped.Swap(true) {
			return remotetest.Error("closed")
		}
		return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{"k", 1, remotetest.AnyRev, etf.List{}}}, []byte("cursor")}
	}))
	require.ErrorContains(t, err, "has failed")
	require.NotErrorIs(t, err, ErrIncomplete)
	require.EqualValues(t, "closed", request.ReasonOf(err))
	require.Equal(t, "earlier\n", content)
}

// The disks may recover while a backup runs without a pause.
func TestBackupWithoutPauseFailsIfKeysChange(t *testing.T) {
	t.Parallel()
	var token atomic.Int64
	content, err := appendBackup(t, oldClusterOfOne(t, true, func(etf.Tuple) etf.Term {
		rev := etf.Tuple{token.Add(1), []byte("n@h"), 1}
		return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{"k", 1, rev, etf.List{}}}, etf.Atom("done")}
	}))
	require.ErrorIs(t, err, errChangedWithoutPause)
	require.Contains(t, content, `"value":"1"`, "it may be the last copy")
	require.NotContains(t, content, `"keys"`)
}

// Of two Sets during a backup, the listing may find only the second. The backup has both.
func TestBackupSavesVersionsThatListingMissed(t *testing.T) {
	t.Parallel()
	version := func(n int64) etf.Tuple { return archive.VersionKey(etf.Atom("k"), n) }
	c := oldClusterOfOne(t, false, func(r etf.Tuple) etf.Term {
		switch {
		case r[0] == etf.Atom("keys"):
			listed := etf.List{etf.Tuple{version(3), 3, remotetest.AnyRev, etf.List{}}, etf.Tuple{version(1), 1, remotetest.AnyRev, etf.List{}}}
			return etf.Tuple{etf.Atom("ok"), listed, etf.Atom("done")}
		case remote.SameTerm(r[1], version(2)):
			return etf.Tuple{etf.Atom("ok"), etf.Atom("missed"), remotetest.AnyRev, false, etf.List{}}
		}
		return remotetest.Error("not_found")
	})
	var out bytes.Buffer
	require.NoError(t, writeAll(t, c, &out))
	require.Contains(t, out.String(), `{"key":"{config,k,2}","value":"missed"`)
	require.True(t, strings.HasSuffix(out.String(), "{\"keys\":3}\n"), out.String())
}
