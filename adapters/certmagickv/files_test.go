package certmagickv_test

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"sync"
	"testing"

	"github.com/caddyserver/certmagic"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/adapters/certmagickv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// observe returns what the reading methods report about a name, without times and the sizes of
// directories.
func observe(ctx context.Context, s certmagic.Storage, name string) map[string]any {
	outcome := func(result any, err error) []any { return []any{result, err == nil, os.IsNotExist(err)} }
	info, err := s.Stat(ctx, name)
	seen := map[string]any{
		"exists": s.Exists(ctx, name),
		"stat":   outcome([]any{info.Key, info.IsTerminal}, err),
		"list":   outcome(s.List(ctx, name, false)),
		"walk":   outcome(s.List(ctx, name, true)),
	}
	if info.IsTerminal || err != nil {
		content, err := s.Load(ctx, name)
		seen["load"], seen["size"] = outcome(string(content), err), info.Size
	}
	return seen
}

func TestFilesBehaveLikeFileStorage(t *testing.T) {
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	disk, writer, reader := &certmagic.FileStorage{Path: t.TempDir()}, certmagickv.New(c.Store(0)), certmagickv.New(c.Store(1))
	require.NoError(t, writer.Lock(ctx, "a"), "a lock is not a file")
	step := func(change func(certmagic.Storage) error) {
		t.Helper()
		require.NoError(t, change(disk))
		require.NoError(t, change(writer))
		for _, name := range []string{"", "a", "a/", "/a", "a/b", "a//b/c", "a/b/d", "a/b.x", "a/empty", "ab", "ab/é", "missing", "a/missing"} {
			require.Equal(t, observe(ctx, disk, name), observe(ctx, reader, name), "name %q", name)
		}
	}
	for _, f := range [][2]string{{"a/b/c", "one"}, {"a/b/d", "\x00\xff"}, {"a/b.x", "x"}, {"a/empty", ""}, {"ab/é", "é"}, {"a/b/c", "replaced"}} {
		step(func(s certmagic.Storage) error { return s.Store(ctx, f[0], []byte(f[1])) })
	}
	for _, name := range []string{"missing", "a/b/c", "a/b/c", "a/b", "a"} {
		step(func(s certmagic.Storage) error { return s.Delete(ctx, name) })
	}
	step(func(s certmagic.Storage) error { return s.Store(ctx, "a/b/c", nil) })

	require.NoError(t, writer.Store(ctx, "a/b/d", nil))
	modified := func(name string) int64 {
		info, err := reader.Stat(ctx, name)
		require.NoError(t, err)
		return info.Modified.UnixNano()
	}
	require.Less(t, modified("a/b/c"), modified("a/b/d"))
	require.Equal(t, modified("a/b/d"), modified("a"))
	require.ErrorIs(t, writer.Store(ctx, "/", nil), fs.ErrInvalid)

	// certmagic would request a new certificate if a failure looked like a missing file.
	c.Stop(1)
	_, loadErr := reader.Load(ctx, "a/b/c")
	_, listErr := reader.List(ctx, "a", false)
	_, statErr := reader.Stat(ctx, "a")
	for _, err := range []error{loadErr, listErr, statErr, reader.Delete(ctx, "a")} {
		require.Error(t, err)
		require.NotErrorIs(t, err, fs.ErrNotExist)
	}
}

func TestConcurrentStoresLeaveOneWholeFile(t *testing.T) {
	c, ctx := apptest.Cluster(t, 3), apptest.Context(t)
	var servers sync.WaitGroup
	for i := range 3 {
		s := certmagickv.New(c.Store(i))
		servers.Go(func() {
			for range 20 {
				assert.NoError(t, s.Store(ctx, "shared", bytes.Repeat([]byte{byte(i)}, 4096)))
			}
		})
	}
	servers.Wait()
	content, err := certmagickv.New(c.Store(0)).Load(ctx, "shared")
	require.NoError(t, err)
	require.Equal(t, bytes.Repeat(content[:1], 4096), content)
}
