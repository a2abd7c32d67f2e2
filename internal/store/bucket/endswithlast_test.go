package bucket_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/internal/store/bucket/roster"
	"github.com/paxoskv/paxoskv/internal/store/txn"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// inUse starts the bucket "jobs", which ends with its last supervisor, and puts a key.
func inUse(t *testing.T, s *bucket.Store, key string) (b *bucket.Bucket, leave func(context.Context) error) {
	leave = bucket.DeclareEndsWithLast(s, "jobs")
	b = buckettest.Open(s, "jobs")
	putJob(t, b, key)
	return b, leave
}

func putJob(t *testing.T, b *bucket.Bucket, key string) {
	t.Helper()
	_, err := bucket.Propose(t.Context(), b, bucket.Query{Key: key, Value: 1, Ties: []paxos.Tie{paxos.Mutable}})
	require.NoError(t, err)
}

// hasJob reports whether the bucket "jobs" has a key, whether or not it runs.
func hasJob(t *testing.T, s *bucket.Store, key string) bool {
	t.Helper()
	_, err := bucket.Read(t.Context(), s.Unstarted("jobs", bucket.Declaration{}), bucket.Query{Key: key})
	if !errors.Is(err, status.ErrNotFound) {
		require.NoError(t, err)
	}
	return err == nil
}

// partitionedService is a cluster service that loses all frames from the one that releases the
// generation of "jobs" until isHealed is set.
type partitionedService struct {
	*drivertest.Life[buckettest.Peer]
	generation            paxos.Key
	hasReleased, isHealed atomic.Bool
}

func (p *partitionedService) Send(to any, message etf.Term) error {
	frame, _ := message.([]byte)
	_, _, envelopes, _ := new(codec.Decoder).Decode(frame) // other messages have no envelopes
	if slices.ContainsFunc(envelopes, p.releasesGeneration) {
		p.hasReleased.Store(true)
	}
	if p.hasReleased.Load() && !p.isHealed.Load() {
		return nil
	}
	return p.Life.Send(to, message)
}

func (p *partitionedService) releasesGeneration(env paxos.Envelope) bool {
	switch m := env.Body.(type) {
	case paxos.Prepare:
		return m.Key == p.generation && m.Entry != nil && m.Entry.Tombstone
	case paxos.Accept:
		return m.Key == p.generation && m.Entry.Tombstone
	}
	return false
}

// releaseScene is a cluster of three. The node last is partitioned when it releases the generation.
type releaseScene struct {
	net               *drivertest.Net[buckettest.Peer]
	service           *partitionedService
	last, next, third *bucket.Store
}

func newReleaseScene(t *testing.T) *releaseScene {
	c := new(releaseScene)
	net, nodes := drivertest.NewCluster(t, 3, 3, func(p *drivertest.Life[buckettest.Peer]) buckettest.Peer {
		s, service := bucket.Of(&p.Node, p), &partitionedService{Life: p}
		if c.service == nil {
			c.service, service.generation = service, bucket.GenerationKey(s, "jobs")
		}
		require.NoError(t, s.Driver.Attach(service, driver.Options{Size: 3}, nil))
		return buckettest.PeerOf(s)
	})
	c.net, c.last, c.next, c.third = net, nodes[0].Store, nodes[1].Store, nodes[2].Store
	return c
}

func (c *releaseScene) isolateLast(cut bool) {
	c.net.SetCut(buckettest.PeerOf(c.last), buckettest.PeerOf(c.next), cut)
	c.net.SetCut(buckettest.PeerOf(c.last), buckettest.PeerOf(c.third), cut)
}

// partitionDuring runs release up to the partition, and returns the channel of its result.
func (c *releaseScene) partitionDuring(ctx context.Context, t *testing.T, release func(context.Context) error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- release(ctx) }()
	expect.Eventually(t, "the release of the generation", c.service.hasReleased.Load)
	c.isolateLast(true)
	return result
}

func (c *releaseScene) heal() {
	c.service.isHealed.Store(true)
	c.isolateLast(false)
}

// The node of the last supervisor is partitioned just as it empties the bucket. The keys of a
// supervisor that starts in the meantime must survive.
func TestPartitionedLastSupervisorKeepsNewKeys(t *testing.T) {
	t.Parallel()
	c := newReleaseScene(t)
	_, leave := inUse(t, c.last, "old")
	left := c.partitionDuring(t.Context(), t, leave)
	inUse(t, c.next, "new")
	c.heal()
	require.NoError(t, expect.Receive(t, "the end of the supervisor", left))
	require.True(t, hasJob(t, c.last, "new"))
	require.False(t, hasJob(t, c.last, "old"))
}

func TestPartitionedLastSupervisorKeepsRestoredKeys(t *testing.T) {
	t.Parallel()
	c := newReleaseScene(t)
	_, leave := inUse(t, c.last, "old")
	left := c.partitionDuring(t.Context(), t, leave)
	target := c.next.Unstarted("jobs", bucket.Declaration{})
	_, err := bucket.DeclareEmptiable(t.Context(), target)
	require.NoError(t, err)
	putJob(t, target, "restored")
	c.heal()
	require.NoError(t, expect.Receive(t, "the end of the supervisor", left))
	inUse(t, c.next, "new")
	require.True(t, hasJob(t, c.last, "restored"))
}

// A supervisor of release 0.5 cancels its release when it notices the partition, but its node may
// have voted for the tombstone.
func TestJoinVoidsCanceledReleaseOfOlderSupervisor(t *testing.T) {
	t.Parallel()
	c := newReleaseScene(t)
	c.isolateLast(true) // a node that lacks the generation cannot use the fast path, and votes first
	putJob(t, c.third.Unstarted("jobs", bucket.Declaration{Unused: bucket.Unused}), "old")
	generation, err := c.third.Unstarted("jobs", bucket.Declaration{}).Generation(t.Context())
	require.NoError(t, err)
	c.isolateLast(false)
	locked, loseLock := context.WithCancel(t.Context())
	left := c.partitionDuring(locked, t, func(ctx context.Context) error {
		return c.last.Unstarted("jobs", bucket.Declaration{}).EndGeneration(ctx, generation)
	})
	loseLock()
	require.ErrorIs(t, expect.Receive(t, "the cancellation", left), status.ErrIndeterminate)
	inUse(t, c.next, "new")
	c.heal()
	require.True(t, hasJob(t, c.last, "new"))
}

func registrationsOf(t *testing.T, b *bucket.Bucket) []roster.Entry {
	t.Helper()
	all, err := bucket.RosterKeysOf(b).Registrations(t.Context())
	require.NoError(t, err)
	return all
}

func TestLateReleaseKeepsRegistrationOfNextRun(t *testing.T) {
	s := buckettest.Alone(t, driver.Options{}).Store
	b, _ := inUse(t, s, "old")
	first := registrationsOf(t, b)[0]
	inUse(t, s, "new")
	require.NoError(t, bucket.RosterKeysOf(b).Release(t.Context(), first))
	remaining := registrationsOf(t, b)
	require.Len(t, remaining, 1)
	require.Equal(t, first.Key, remaining[0].Key, "older releases deregister only this key")
	require.True(t, hasJob(t, s, "old"))
}

func TestTransactionWaitsForRegistration(t *testing.T) {
	s := buckettest.Alone(t, driver.Options{}).Store
	unsupervised := s.Unstarted("jobs", bucket.Declaration{Unused: bucket.Unused})
	var steps []bucket.Step
	for _, key := range []string{"a", "b"} {
		putJob(t, unsupervised, key)
		steps = append(steps, bucket.Step{Kind: txn.Set, Query: bucket.Query{Key: key, Value: 2}})
	}
	bucket.DeclareEndsWithLast(s, "jobs")
	b := buckettest.Open(s, "jobs")
	require.NoError(t, bucket.Commit(t.Context(), b, steps, driver.Retry))
	require.Len(t, registrationsOf(t, b), 1)
}

func TestUndecidedLastSupervisorEmptiesBucket(t *testing.T) {
	s := buckettest.Alone(t, driver.Options{}).Store
	b, _ := inUse(t, s, "old")
	leave := bucket.DeclareEndsWithLast(s, "jobs")
	require.NoError(t, leave(t.Context()))
	require.False(t, hasJob(t, s, "old"))

	_, err := b.Decide(t.Context())
	require.ErrorIs(t, err, status.ErrUnknownBucket)
	require.Empty(t, registrationsOf(t, b), "a delayed request registers no supervisor")
}

// The stop is the only event that the supervisor's goroutine can observe.
func TestSupervisorThatNeverOpensEmptiesBucket(t *testing.T) {
	t.Parallel()
	s := buckettest.Alone(t, driver.Options{}).Store
	putJob(t, s.Unstarted("jobs", bucket.Declaration{Unused: bucket.Unused}), "old")
	onExit := bucket.Supervise(s, "jobs", bucket.Options{EndsWithLast: true})
	onExit(true)
	expect.Eventually(t, "an empty bucket", func() bool { return !hasJob(t, s, "old") })
}

func TestIdleSupervisorRegistersInNewCluster(t *testing.T) {
	s := buckettest.Alone(t, driver.Options{}).Store
	t.Cleanup(s.Driver.Close)
	bucket.Supervise(s, "jobs", bucket.Options{EndsWithLast: true})
	b := buckettest.Open(s, "jobs")
	putJob(t, b, "old")
	require.NoError(t, bucket.RosterKeysOf(b).Release(t.Context(), registrationsOf(t, b)[0]))
	bucket.SetCluster(b, 1)
	expect.Eventually(t, "the registration", func() bool { return len(registrationsOf(t, b)) == 1 })
}

// Several nodes finish the same endings, on a network that loses messages.
func TestConcurrentSupervisorsKeepTheirKeys(t *testing.T) {
	t.Parallel()
	n, bs := buckettest.NewNet(t, 3, 3, nil)
	n.Loses.Store(true)
	var nodes []func()
	for _, b := range bs {
		nodes = append(nodes, func() {
			for range 3 {
				_, leave := inUse(t, b.Store(), b.Store().Name())
				require.True(t, hasJob(t, b.Store(), b.Store().Name()))
				require.NoError(t, leave(t.Context()))
			}
		})
	}
	expect.Together(nodes...)
	for _, b := range bs {
		require.False(t, hasJob(t, b.Store(), b.Store().Name()))
	}
}

// A node may put its decision after another one has released the ending.
func TestLateDecisionIsErased(t *testing.T) {
	t.Parallel()
	_, bs := buckettest.NewNet(t, 3, 3, nil)
	b, _ := inUse(t, bs[0].Store(), "k")
	keys, ctx := bucket.RosterKeysOf(b), t.Context()
	ending, err := keys.Put(ctx, roster.Key{Type: roster.Ending}, "", registrationsOf(t, b)[0])
	require.NoError(t, err)
	require.NoError(t, keys.Release(ctx, ending))
	decision, err := keys.Put(ctx, roster.Key{Type: roster.Decision, ID: ending.Rev.String()}, "", ending)
	require.NoError(t, err)
	expect.Eventually(t, "the erasure", func() bool {
		e, err := keys.Get(ctx, decision.Key)
		return err == nil && !e.Exists()
	})
}
