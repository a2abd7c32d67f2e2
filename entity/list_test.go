package entity_test

import (
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestListReadsNoStateFromDisk(t *testing.T) {
	t.Parallel()
	store := app.Options{DataDir: t.TempDir(), Limits: paxoskv.Limits{Cache: 1}}
	f := startWith(t, 1, entity.Kind{}, paxoskvtest.Options{Store: store})
	long, err := term.Encode(make([]byte, 4000))
	require.NoError(t, err)
	for id, state := range map[string]term.Raw{"long": long, "stateless": nil} {
		_, err = f.Store(0).Set(t.Context(), f.key(id), entitykey.Content{State: state}.Value(entitykey.Idle))
		require.NoError(t, err)
	}
	reads := &f.stats(0).ValueReads
	expect.Eventually(t, "the eviction of the state", func() bool {
		_, err := f.Store(0).Get(t.Context(), f.key("long"))
		return err == nil && reads.Load() > 0
	})
	before := reads.Load()
	require.Equal(t, []string{"long"}, f.listedIDs())
	require.Equal(t, before, reads.Load())
}

func TestListOmitsStatelessRecordWithLongNodeName(t *testing.T) {
	t.Parallel()
	f := startWith(t, 1, entity.Kind{}, paxoskvtest.Options{})
	owner := etf.Tuple{etf.Pid{Node: etf.Atom("n@" + strings.Repeat("h", 253)), ID: 1, Creation: 1}, 1 << 60}
	short, err := term.Encode(1)
	require.NoError(t, err)
	for id, state := range map[string]term.Raw{"saved": short, "stateless": nil} {
		_, err = f.Store(0).Set(t.Context(), f.key(id), entitykey.Content{State: state}.Value(owner))
		require.NoError(t, err)
	}
	require.Equal(t, []string{"saved"}, f.listedIDs())
}

func (f *fixture) listedIDs() (listed []string) {
	for id, err := range f.List(f.t.Context(), f.Store(0)) {
		require.NoError(f.t, err)
		listed = append(listed, id)
	}
	return listed
}
