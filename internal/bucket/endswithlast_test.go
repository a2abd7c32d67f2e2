package bucket_test

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/bucket/buckettest"
	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// inUse starts the bucket "jobs", which ends with its last supervisor, and puts a key.
func inUse(t *testing.T, s *bucket.Store, key string) (b *bucket.Bucket, leave func()) {
	leave = bucket.DeclareEndsWithLast(s, "jobs")
	b = buckettest.Open(s, "jobs")
	_, err := bucket.Propose(t.Context(), b, bucket.Query{Key: key, Value: 1})
	require.NoError(t, err)
	return b, leave
}

// The node of the last supervisor is partitioned just before it empties the bucket. The keys of a
// supervisor that starts in the meantime must survive.
func TestPartitionedLastSupervisorKeepsNewKeys(t *testing.T) {
	n, bs := buckettest.NewNet(t, 3, 3, nil)
	own := bs[0].Store().Own()
	generation, err := own.Key(bucket.OwnKey(etf.Atom("generation"), "jobs"))
	require.NoError(t, err)
	mine, err := own.Key(bucket.OwnKey(bucket.SupervisorKey, "jobs", bs[0].Store().Name()))
	require.NoError(t, err)
	last, leave := inUse(t, bs[0].Store(), "old")

	var released atomic.Bool
	cut := make(chan struct{})
	isCut := sync.OnceFunc(func() {
		n.Cut(bs[0], bs[1], true)
		n.Cut(bs[0], bs[2], true)
		close(cut)
	})
	n.SetLeaves(func(from *drivertest.Life[*bucket.Store], frame []byte) {
		var d codec.Decoder
		_, _, envs, err := d.Decode(frame)
		if err != nil || from.Node.Called != bs[0].Store().Name() {
			return
		}
		for _, env := range envs {
			switch m := env.Body.(type) {
			case paxos.Prepare:
				if m.Key == mine && m.Entry != nil && m.Entry.Tombstone {
					released.Store(true)
				}
			case paxos.Query:
				if m.Key == generation && released.Load() {
					isCut()
				}
			}
		}
	})
	last.MarkStopped()
	left := make(chan struct{})
	go func() {
		defer close(left)
		leave()
	}()
	expect.Receive(t, "the cut", cut)
	next, _ := inUse(t, bs[1].Store(), "new")
	n.Cut(bs[0], bs[1], false)
	n.Cut(bs[0], bs[2], false)
	expect.Receive(t, "the end of the supervisor", left)
	_, err = bucket.Read(t.Context(), next, bucket.Query{Key: "new"})
	require.NoError(t, err)
}
