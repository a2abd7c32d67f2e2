package backup

import (
	"bytes"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
)

// savedPage returns the reply to a request backup, with one key.
func savedPage(key etf.Atom, value, next etf.Term, outdated ...etf.Term) etf.Term {
	return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{key, value, remotetest.AnyRev, etf.List{}}}, append(etf.List{}, outdated...), next}
}

var savedPair = regexp.MustCompile(`"key":"(\w+)","value":"(\w+)"`)

// backUpPages runs a backup on a node that replies to the request backup with pages in turn, and
// lists listed=0 during a pause. It returns the saved keys as KEY=VALUE, and the last line.
func backUpPages(t *testing.T, pages ...etf.Term) (saved []string) {
	var served atomic.Int32
	c := clusterOfOne(t, false, func(r etf.Tuple) etf.Term {
		switch r[0] {
		case etf.Atom("backup"):
			return pages[served.Add(1)-1]
		case etf.Atom("keys"):
			return etf.Tuple{etf.Atom("ok"), etf.List{etf.Tuple{etf.Atom("listed"), 0, remotetest.AnyRev, etf.List{}}}, etf.Atom("done")}
		}
		return etf.Atom("ok")
	})
	var out bytes.Buffer
	require.NoError(t, writeAll(t, c, &out))
	require.EqualValues(t, len(pages), served.Load())
	for _, pair := range savedPair.FindAllStringSubmatch(out.String(), -1) {
		saved = append(saved, pair[1]+"="+pair[2])
	}
	lines := strings.Fields(out.String())
	return append(saved, lines[len(lines)-1])
}

var morePages, lastPage = []byte("cursor"), etf.Atom("done")

func TestBackupKeepsLastStateOfEachKey(t *testing.T) {
	t.Parallel()
	saved := backUpPages(t, savedPage("a", 1, morePages), savedPage("b", 1, morePages), savedPage("c", 1, morePages),
		savedPage("a", 2, lastPage, etf.Atom("a"), etf.Atom("b")))
	require.Equal(t, []string{"c=1", "a=2", `{"keys":2}`}, saved)
}

func TestInterruptedBackupStartsAgain(t *testing.T) {
	t.Parallel()
	saved := backUpPages(t, savedPage("a", 1, morePages), remotetest.Error("expired"), savedPage("b", 1, lastPage))
	require.Equal(t, []string{"b=1", `{"keys":1}`}, saved)
}

func TestBackupFallsBackToFullPause(t *testing.T) {
	t.Parallel()
	listed, first := []string{"listed=0", `{"keys":1}`}, savedPage("a", 1, morePages)
	require.Equal(t, listed, backUpPages(t, remotetest.Error("expired"), remotetest.Error("busy"), first, remotetest.Error("expired")))
	require.Equal(t, listed, backUpPages(t, first, remotetest.Error("refused")))
}

func TestBackupNeedsNoTemporaryFile(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	large := savedPage("a", bytes.Repeat([]byte("x"), 3<<20), morePages)
	require.Equal(t, []string{"listed=0", `{"keys":1}`}, backUpPages(t, large, large, large))
}
