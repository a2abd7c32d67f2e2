package bucket

import (
	"context"

	"golang.org/x/sync/singleflight"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket/roster"
	"github.com/paxoskv/paxoskv/internal/store/readcache"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// Internals for the external tests. Package buckettest imports this package, so only external tests
// can use it.

const (
	PageBytes            = pageBytes
	InspectTimeout       = inspectTimeout
	MaxHistoryValueBytes = maxHistoryValueBytes
	MaxHistoryPerSecond  = maxHistoryPerSecond
)

var (
	CheckConnected = checkConnected
	CountNoVotes   = countNoVotes
	ErasureCause   = (*Store).erasureCause
	Deregister     = (*Store).deregister
	SetCluster     = (*Bucket).setCluster
	Gone           = (*Bucket).isGone
)

func ListenerOf(s *Store) driver.Listener { return listener{s} }

func CacheOf(b *Bucket) *readcache.Cache { return &b.cache }

func PollsOf(s *Store) *singleflight.Group { return &s.polls }

// WaitingKeys returns the number of senders and keys that have a put which is not submitted yet.
func WaitingKeys(o *PutOrder) int { return len(o.last) }

// BackdateProposerExit makes the last exit of the proposer older than the time allowed for a
// restart.
func BackdateProposerExit(b *Bucket) { b.proposerExited.Store(-maxRestartWait.Milliseconds()) }

// Declare records a start of a bucket without a supervisor.
func (s *Store) Declare(name string, d Declaration) { s.bucketNamed(name).declare(&d) }

// DeclareEndsWithLast declares a bucket with EndsWithLast, which registers only with its first
// write. leave stops its supervisor cleanly, and leaves the bucket at once.
func DeclareEndsWithLast(s *Store, name string) (leave func(context.Context) error) {
	r := declareRun(s, name, Options{EndsWithLast: true})
	return func(ctx context.Context) error {
		r.stop()
		return r.leave(ctx)
	}
}

func GenerationKey(s *Store, name string) paxos.Key { return s.newBucket(name).ownKey(generation) }

func RosterKeysOf(b *Bucket) roster.Store { return rosterKeys{b} }

// CommitThrough is Commit, except that the owner calls before ahead of each of its operations.
func CommitThrough(ctx context.Context, b *Bucket, steps []Step, before func(paxos.Request)) error {
	keys := txnKeys{b, driver.Retry}
	encoded, _, err := keys.encodeSteps(steps)
	if err != nil {
		return err
	}
	return b.store.txns.Run(ctx, &hookedKeys{keys, before}, nil, func([]*paxos.Entry) ([]txn.Step, error) { return encoded, nil })
}

type hookedKeys struct {
	txnKeys
	before func(paxos.Request)
}

func (k *hookedKeys) Run(ctx context.Context, r paxos.Request) (paxos.Result, error) {
	k.before(r)
	return k.txnKeys.Run(ctx, r)
}

func (k *hookedKeys) Begin(ctx context.Context, r paxos.Request) txn.Pending {
	return txn.Go(ctx, k, r)
}

// HasCachedFinal reports whether a read of a key needs no lock of the node.
func (b *Bucket) HasCachedFinal(key paxos.Key) bool { return b.cachedFinal(key) != nil }
