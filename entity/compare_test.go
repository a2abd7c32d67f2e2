package entity_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

func TestReusedKeyIsRefused(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*notes){
		"cluster": (*notes).startCluster,
		"World":   func(n *notes) { n.on = entitytest.New(n.t) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNotes(t)
			n.kind.Repeatable = true
			start(n)
			requireReply := func(want, text string, key entity.Key) {
				t.Helper()
				reply, err := n.replace.OnceAs(n.ctx, n.on, "a", &note{Text: text}, key)
				require.NoError(t, err)
				require.Equal(t, want, reply.Text)
			}
			requireReply("5", "5", keyForAnHour("pay"))
			_, err := n.replace.OnceAs(n.ctx, n.on, "a", &note{Text: "700"}, keyForAnHour("pay"))
			require.ErrorIs(t, err, entity.ErrKeyReused)
			require.NotErrorIs(t, err, paxoskv.ErrIndeterminate)
			_, err = n.run.OnceAs(n.ctx, n.on, "a", &note{Text: "5"}, keyForAnHour("pay"))
			require.ErrorIs(t, err, entity.ErrKeyReused, "the method is not compared")
			requireReply("5", "5", keyForAnHour("pay"))
			require.Equal(t, "5", n.text())

			// A rejection saves no state, and is compared too.
			n.script.Store(func(*note, *entity.Context) error { return errSoldOut })
			_, err = n.run.OnceAs(n.ctx, n.on, "a", 1, keyForAnHour("rejected"))
			require.Equal(t, errSoldOut, err)
			_, err = n.run.OnceAs(n.ctx, n.on, "a", 2, keyForAnHour("rejected"))
			require.ErrorIs(t, err, entity.ErrKeyReused)
		})
	}
}

// Two requests with one key are queued together, so with Batch they could share a save.
func TestConcurrentReuseOfKeyIsRefused(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		busy := newGate(t)
		send := func(key string, s script) pending {
			number := r.register(s)
			return inBackground(func() (string, error) { return r.play.OnceAs(r.ctx, r.Node(0), "a", number, keyForAnHour(key)) })
		}
		running := send("running", onFirstRun(busy.pass, appendText("a")))
		busy.awaitEntered(t)
		reused := send("running", appendText("b"))
		queued := []pending{send("queued", appendText("c")), send("queued", appendText("c"))}
		r.probe()
		busy.open()

		_, err := running()
		require.NoError(t, err)
		_, err = reused()
		require.ErrorIs(t, err, entity.ErrKeyReused)
		_, first := queued[0]()
		_, second := queued[1]()
		if first != nil {
			first, second = second, first
		}
		require.NoError(t, first)
		require.ErrorIs(t, second, entity.ErrKeyReused)
		require.Equal(t, "ac", r.text("a"))
	})
}

// A fingerprint outlasts its receipt, whose key may get a new receipt meanwhile.
func TestFingerprintBelongsToOneReceipt(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	key := keyForAnHour("key")
	_, err := r.play.OnceAs(r.ctx, r.Node(0), "a", r.register(appendText("a")), key)
	require.NoError(t, err)
	receipt, err := r.Store(0).Get(r.ctx, entitykey.ReceiptKey(r.atom(), "a", key.ID))
	require.NoError(t, err)
	fingerprint, err := r.Store(0).Get(r.ctx, entitykey.FingerprintKey(r.atom(), "a", key.ID, receipt.Ties.Until.UnixMilli()))
	require.NoError(t, err)
	require.True(t, fingerprint.Ties.Until.After(receipt.Ties.Until))
	require.NoError(t, r.Store(0).Delete(r.ctx, receipt))

	second := r.register(appendText("b"))
	for range 2 {
		key.Retention = 2 * time.Hour
		text, err := r.play.OnceAs(r.ctx, r.Node(0), "a", second, key)
		require.NoError(t, err)
		require.Equal(t, "ab", text)
	}
}

// A caller of release 0.7 sends a fingerprint only on request.
func TestKeyOfOldCallerIsCompared(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	options := etf.Map{etf.Atom("key"): []byte("key"), etf.Atom("until"): time.Now().Add(time.Hour).UnixMilli(), etf.Atom("retention"): 1}
	first := r.register(appendText("a"))
	request := func(number int64) string { return fmt.Sprintf("{play,%d}", number) }
	require.Contains(t, r.deliverOnce(request(first), options), "{ok,")
	require.Equal(t, "{error,key_reused}", r.deliverOnce(request(r.register(appendText("b"))), options))
	text, err := r.play.OnceAs(r.ctx, r.Node(0), "a", first, keyForAnHour("key"))
	require.NoError(t, err)
	require.Equal(t, "a", text)
}
