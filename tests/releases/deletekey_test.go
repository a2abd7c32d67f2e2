package releases

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// A current spare deletes a key in a cluster whose only member is older. The member's own servers
// lack the request, which its capabilities show.
func TestDeleteKeyBesideReleasedMember(t *testing.T) {
	release.EachOf(t, release.Between(release.V03, release.V04), func(t *testing.T, r release.Release) {
		name, kv, member := startBesideRelease(t, r, "deleter")
		ctx, actor := apptest.Context(t), apptest.Spawn(t, bucket.Any(name).Node())
		older := paxoskv.Servers{Node: member.Name, Timeout: expect.Timeout}
		_, err := kv.Set(ctx, "k", 1)
		require.NoError(t, err)

		_, err = older.DeleteKey("k").Call(actor)
		require.ErrorIs(t, err, errors.ErrUnsupported)
		require.ErrorContains(t, err, "capability delete_key")
		older.DeleteKey("k").Send(actor, nil)
		reply := expect.Receive(t, "the reply", actor.Messages).(paxoskv.MessageReply[struct{}])
		require.ErrorIs(t, reply.Err, errors.ErrUnsupported)

		_, err = paxoskv.Servers{Timeout: expect.Timeout}.DeleteKey("k").Call(actor)
		require.NoError(t, err)
		_, err = older.Get("k").Call(actor)
		require.ErrorIs(t, err, paxoskv.ErrNotFound)
	})
}

// startBesideRelease starts a cluster whose only member runs a release, and a current spare in this
// program. role makes the spare's name unique, so that bucket.Any finds its store.
func startBesideRelease(t *testing.T, r release.Release, role string) (name string, spare *paxoskv.Store, member *cluster.Shell) {
	c := cluster.New(t, cluster.Setup{Size: 1})
	member = c.StartProgram(r.Program, 1)
	member.Expect("cluster", cluster.ClusterLine(1, 1))
	name = role + strings.ReplaceAll(string(r.Version), ".", "") + "@127.0.0.1"
	_, address, _ := strings.Cut(c.At(2), "@")
	spare, err := paxoskv.Start(t.Context(), name, paxoskv.Join(c.At(1)), paxoskv.Cookie(c.Cookie()), paxoskv.NoEPMD(),
		paxoskv.Listen(address), paxoskv.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	t.Cleanup(func() { spare.Close() })
	require.NoError(t, spare.WaitForQuorum(apptest.Context(t)))
	return name, spare, member
}
