package main

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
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
	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

var anyRev = etf.Tuple{1, []byte("n@h"), 1}

// hasOption reports whether the last element of a request has an option of that name.
func hasOption(message etf.Term, name etf.Atom) bool {
	t := message.(etf.Tuple)
	return slices.ContainsFunc(t[len(t)-1].(etf.List), func(o etf.Term) bool {
		pair, _ := o.(etf.Tuple)
		return len(pair) == 2 && pair[0] == name || pair == nil && o == name
	})
}

// commandWithFakeMember is commandWithFakeNode for a node of release 0.4, which lacks the request
// backup.
func commandWithFakeMember(t *testing.T, isStalled bool, serve func(etf.Tuple) etf.Term) *remoteCommand {
	return commandWithFakeNode(t, isStalled, func(r etf.Tuple) etf.Term {
		if r[0] != etf.Atom("backup") {
			return serve(r)
		}
		assert.False(t, isStalled, "the backup may write")
		return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte("expected {put, Key, Value, Opts}")}}
	})
}

// commandWithFakeNode returns a command for a cluster of one fake node, whose disk may be
// stalled. serve gets the requests for keys.
func commandWithFakeNode(t *testing.T, isStalled bool, serve func(etf.Tuple) etf.Term) *remoteCommand {
	const name = "fake0@127.0.0.1"
	report := status.Report{Node: name, Size: 1, Seats: []status.Seat{{Node: name}}, Buckets: []string{bucket.DefaultBucket}, DiskStalled: isStalled}
	a := commandWithFakes(t, func(message etf.Term) etf.Term {
		r, _ := message.(etf.Tuple)
		switch {
		case len(r) == 0 || r[0] == etf.Atom("report"):
			encoded, err := term.Encode(report)
			assert.NoError(t, err)
			decoded, err := term.Decode(encoded)
			assert.NoError(t, err)
			return decoded
		case r[0] == etf.Atom("buckets"):
			return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{[]byte(bucket.DefaultBucket), etf.Atom("permanent")}}}
		case r[0] == etf.Atom("pause_commits"):
			assert.False(t, isStalled, "the backup writes")
			return etf.Tuple{etf.Atom("ok"), anyRev}
		}
		return serve(r)
	})
	a.Timeout = time.Minute
	return a
}

// appendBackup runs a backup that appends to a file with one line, and returns the file's content.
func appendBackup(t *testing.T, a *remoteCommand) (string, error) {
	path := filepath.Join(t.TempDir(), "keys.json")
	require.NoError(t, os.WriteFile(path, []byte("earlier\n"), 0o600))
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	require.NoError(t, err)
	defer file.Close()
	failure := a.backup(t.Context(), nil, keyPrefix{}, file)
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content), failure
}

func TestFailedBackupLeavesNoPartialFile(t *testing.T) {
	t.Parallel()
	var hasStopped atomic.Bool
	content, err := appendBackup(t, commandWithFakeMember(t, false, func(etf.Tuple) etf.Term {
		if hasStopped.Swap(true) {
			return errorTerm("closed")
		}
		return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{"k", 1, anyRev, etf.List{}}}, []byte("cursor")}
	}))
	require.ErrorContains(t, err, "the backup is incomplete")
	require.ErrorContains(t, err, "has stopped")
	require.Equal(t, "earlier\n", content)
}

// The disks may recover while a backup runs without a pause.
func TestBackupWithoutPauseFailsIfKeysChange(t *testing.T) {
	t.Parallel()
	var token atomic.Int64
	content, err := appendBackup(t, commandWithFakeMember(t, true, func(etf.Tuple) etf.Term {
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
	a := commandWithFakeMember(t, false, func(r etf.Tuple) etf.Term {
		switch {
		case r[0] == etf.Atom("keys"):
			listed := etf.List{etf.Tuple{version(3), 3, anyRev, etf.List{}}, etf.Tuple{version(1), 1, anyRev, etf.List{}}}
			return etf.Tuple{etf.Atom("ok"), listed, etf.Atom("done")}
		case remote.SameTerm(r[1], version(2)):
			return etf.Tuple{etf.Atom("ok"), etf.Atom("missed"), anyRev, false, etf.List{}}
		}
		return errorTerm("not_found")
	})
	var out bytes.Buffer
	require.NoError(t, a.backup(t.Context(), nil, keyPrefix{}, &out))
	require.Contains(t, out.String(), `{"key":"{config,k,2}","value":"missed"`)
	require.True(t, strings.HasSuffix(out.String(), "{\"keys\":3}\n"), out.String())
}

// A put of a restore moves to another node only with a fence for the attempt that it abandons.
func TestRestoreFencesAbandonedPut(t *testing.T) {
	t.Parallel()
	key, err := term.Encode(etf.Atom("k"))
	require.NoError(t, err)
	var fenced, unfenced atomic.Int32
	second := func(message etf.Term) etf.Term {
		if hasOption(message, "earlier") {
			fenced.Add(1)
		} else {
			unfenced.Add(1)
		}
		return etf.Tuple{etf.Atom("ok"), etf.Atom("k"), anyRev, true, etf.List{}}
	}
	put := func(replies ...etf.Term) error {
		r := &restorer{remoteCommand: commandWithFakes(t, replies...)}
		r.Timeout = time.Minute
		_, err := r.putKey(t.Context(), key, key, []request.Option{request.OptUntil(1)})
		return err
	}
	require.NoError(t, put(remotetest.Windowed{}, remotetest.Windowed{Reply: second}))
	require.Equal(t, outcomes["indeterminate"], explain(put(nil, second)), "nodes without windows")
	require.EqualValues(t, 1, fenced.Load())
	require.Zero(t, unfenced.Load())
}

// A node of release 0.2 cannot send a page of many large values. The listing continues with short
// pages.
func TestOversizedPageOfOldNodeIsShortened(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	a := commandWithFakes(t, func(message etf.Term) etf.Term {
		switch {
		case hasOption(message, "ties"):
			return etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("bad_request"), []byte("unknown option ties")}}
		case !hasOption(message, "limit"):
			return remotetest.Unresponsive{}
		}
		return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{"k", 1, anyRev, etf.List{}}}, etf.Atom("done")}
	})
	a.Timeout = 5 * time.Second
	found := 0
	require.NoError(t, a.List(t.Context(), true, func(page []request.Entry) error { found += len(page); return nil }, request.OptTies))
	require.Equal(t, 1, found)
}
