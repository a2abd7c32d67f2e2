package backup

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
)

// serveLostKeys lists a lost key, and then version 2 of a Config. A get finds version 1 lost.
func serveLostKeys(r etf.Tuple) etf.Term {
	const failed, damaged = etf.Atom("error"), etf.Atom("damaged")
	isSecondPage := func(option etf.Term) bool { return remote.SameTerm(option, etf.Tuple{etf.Atom("page"), morePages}) }
	switch options, _ := r[len(r)-1].(etf.List); {
	case r[0] == etf.Atom("get"):
		return etf.Tuple{failed, etf.Tuple{damaged, []byte("damaged: version 1")}}
	case r[0] != etf.Atom("keys"):
		return etf.Atom("ok")
	case slices.ContainsFunc(options, isSecondPage):
		entry := etf.Tuple{archive.VersionKey(etf.Atom("k"), 2), 2, remotetest.AnyRev, etf.List{}}
		return etf.Tuple{etf.Atom("ok"), etf.List{entry}, lastPage}
	}
	return etf.Tuple{failed, etf.Tuple{damaged, []byte("damaged: listed"), etf.Atom("listed"), morePages}}
}

func TestBackupByListingOmitsAndNamesLostKeys(t *testing.T) {
	t.Parallel()
	for name, isStalled := range map[string]bool{"during a pause": false, "read-only": true} {
		t.Run(name, func(t *testing.T) {
			var out bytes.Buffer
			var notices []string
			o := Options{Notify: func(text string) { notices = append(notices, text) }}
			_, err := Write(t.Context(), oldClusterOfOne(t, isStalled, serveLostKeys), &out, o)
			require.ErrorIs(t, err, ErrIncomplete)
			require.ErrorContains(t, err, "the damaged keys above (2)")
			require.Subset(t, notices, []string{"not saved: damaged: listed", "not saved: damaged: version 1"})
			require.Equal(t, isStalled, slices.Contains(notices, readOnlyNotice))
			require.Contains(t, out.String(), `{"key":"{config,k,2}","value":"2"`)
			require.True(t, strings.HasSuffix(out.String(), "{\"keys\":1}\n"), out.String())
		})
	}
}
