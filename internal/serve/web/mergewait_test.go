package web_test

import (
	"net/http"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// pausedResize returns a member of a cluster that has no quorum after a resize until resume is
// called. Nodes of a drivertest.Net have no capabilities, so they do not vote while they merge.
func pausedResize(t *testing.T) (_ *bucket.Store, resume func()) {
	network, buckets := buckettest.NewNet(t, 2, 2, nil)
	first, second := buckettest.PeerOf(buckets[0].Store()), buckettest.PeerOf(buckets[1].Store())
	buckettest.Open(first.Store, bucket.DefaultBucket)
	before, _, _ := first.Membership()
	var muting sync.Once
	muted := make(chan bool, 1)
	network.SetLeaves(func(_ *drivertest.Life[buckettest.Peer], frame []byte) {
		_, _, messages, err := new(codec.Decoder).Decode(frame)
		if assert.NoError(t, err) && messages[len(messages)-1].Epoch > before.Epoch {
			muting.Do(func() {
				network.SetMute(first, second, true)
				muted <- true
			})
		}
	})
	first.Resize(t.Context(), 3, func(error) {})
	expect.Receive(t, "a message of the new epoch", muted)
	expect.Eventually(t, "the pause", func() bool { return !first.Serves() })
	return first.Store, func() { network.SetMute(first, second, false) }
}

func TestReadWaitsWhileMembersMerge(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]int{
		"/v1/kv/k": http.StatusNotFound, "/v1/key?key=k&raw": http.StatusNotFound, "/v1/key?key=k": http.StatusOK,
	} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			store, resume := pausedResize(t)
			codes := make(chan int, 1)
			go func() {
				code, _ := site{t, web.Handler(store, web.Options{OwnAuthentication: true})}.get(path)
				codes <- code
			}()
			expect.Eventually(t, "the read", func() bool { return store.Driver.Stats.Gets.Load() > 0 })
			resume()
			require.Equal(t, want, expect.Receive(t, "the response", codes))
		})
	}
}
