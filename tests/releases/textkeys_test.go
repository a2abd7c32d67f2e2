package releases

import (
	"net"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// While a node of release 0.4 runs, a lock or a permanent key with named bytes also excludes the
// programs that use only its list form, as a handle without Text does.
func TestNamedBytesHaveOneHolderBesideReleasedMember(t *testing.T) {
	release.EachOf(t, release.Between(release.V04, release.V04), func(t *testing.T, r release.Release) {
		_, plain, _ := startBesideRelease(t, r, "leases")
		ctx, ip := apptest.Context(t), net.IP{10, 0, 0, 7}
		forms := []any{etf.Tuple{ip}, etf.Tuple{[]byte(ip)}}

		l, err := plain.Text().Lock(ctx, etf.Tuple{ip})
		require.NoError(t, err)
		require.NoError(t, l.Set(ctx, "address"))
		for _, form := range forms {
			_, err = plain.TryLock(ctx, form)
			require.ErrorIs(t, err, paxoskv.ErrLocked)
			require.ErrorContains(t, err, "address")
		}
		require.NoError(t, l.UnlockContext(ctx))

		e, err := plain.Text().Put(ctx, etf.Tuple{ip}, "first")
		require.NoError(t, err)
		require.True(t, e.Created)
		for _, form := range forms {
			holder, err := paxoskv.As[string](plain.Put(ctx, form, "second"))
			require.NoError(t, err)
			require.Equal(t, "first", holder)
		}
	})
}
