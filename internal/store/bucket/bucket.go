package bucket

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"golang.org/x/sync/semaphore"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/readcache"
	"github.com/paxoskv/paxoskv/term"
)

// Bucket is one key namespace on this node, with its own actors and read cache. The state machine
// is shared: it has the records and operations of all buckets.
type Bucket struct {
	store *Store
	name  string
	// prefix begins every key of the bucket.
	prefix string
	// pauseKey is the internal key that exists while a backup of the bucket runs.
	pauseKey paxos.Key

	// open reports, for each role, whether its actor is running.
	open [roles]atomic.Bool

	// kind is permanent unless the bucket was declared; the cluster then decides it. kindTie is the
	// tie to the internal key that records the decision.
	kind        atomic.Int32
	declaration atomic.Pointer[Declaration]
	kindTie     atomic.Pointer[paxos.Tie]
	stopped     atomic.Bool
	// kindResets counts the calls of resetKind. kindMu protects it, and orders the changes of kind
	// and declaration.
	kindResets uint64
	kindMu     sync.Mutex
	// registering is held while a supervisor with EndsWithLast joins or leaves the bucket.
	registering *semaphore.Weighted
	// proposerExited is when the proposer actor last exited, in milliseconds of status.Monotonic.
	proposerExited atomic.Int64
	// proposer is the lifetime of the latest proposer actor; nil if there has been none.
	proposer atomic.Pointer[driver.Lifetime]

	// starting orders a start of the bucket against the stop of the previous run.
	starting sync.Mutex
	// presence lasts until the bucket is gone or the store stops; nil before the first proposer.
	// presenceMu orders its end against the start of a proposer.
	presence   atomic.Pointer[driver.Lifetime]
	presenceMu sync.Mutex

	// scope connects the driver's calls to this bucket.
	scope driver.Scope
	cache readcache.Cache

	updates   updateQueues
	receivers dueReceivers
}

// Prefix returns the prefix of all keys of the bucket. It is not a key itself, because no term has
// an empty encoding.
func (b *Bucket) Prefix() paxos.Key { return paxos.Key(b.prefix) }

// Name returns the bucket's name.
func (b *Bucket) Name() string { return b.name }

// Bucket returns the named bucket if all its actors are running on this node, or nil.
func (s *Store) Bucket(name string) *Bucket {
	s.mu.RLock()
	b := s.buckets[name]
	s.mu.RUnlock()
	if b == nil || !b.Ready() {
		return nil
	}
	return b
}

// Started returns the named bucket if it was started on this node and not stopped cleanly, or nil.
func (s *Store) Started(name string) *Bucket {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if b := s.buckets[name]; b != nil && !b.stopped.Load() {
		return b
	}
	return nil
}

// Buckets returns the buckets that were started on this node and not stopped cleanly, sorted by
// name.
func (s *Store) Buckets() []*Bucket {
	s.mu.RLock()
	defer s.mu.RUnlock()
	bs := make([]*Bucket, 0, len(s.buckets))
	for _, b := range s.buckets {
		if !b.stopped.Load() {
			bs = append(bs, b)
		}
	}
	slices.SortFunc(bs, func(x, y *Bucket) int { return strings.Compare(x.name, y.name) })
	return bs
}

// BucketOf returns the bucket that a key belongs to if it was started on this node, or nil.
func (s *Store) BucketOf(k paxos.Key) *Bucket {
	name, _, _ := splitKey(k)
	if name == "" {
		return s.own
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.buckets[name]
}

// Open records that the actor of a role is running. A new proposer cancels the gen_server requests
// of its predecessor. Requests of Go callers do not go through an actor, and continue.
func (s *Store) Open(name string, r Role) *Bucket {
	b := s.bucketNamed(name)
	if r == Proposer {
		b.proposerExited.Store(status.Monotonic().Milliseconds()) // an actor that crashed did not call Close
		b.proposer.Swap(driver.NewLifetime(context.Background())).End(status.ErrClosed)
	}
	b.presenceMu.Lock()
	if l := b.presence.Load(); r == Proposer && (l == nil || l.Err() != nil) {
		b.presence.Store(driver.NewLifetime(s.Driver.Context()))
	}
	b.open[r].Store(true)
	b.presenceMu.Unlock()
	s.propagateCluster()
	s.Driver.NotifyChange()
	return b
}

// bucketNamed returns the named bucket, and creates it if necessary.
func (s *Store) bucketNamed(name string) *Bucket {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.buckets[name]
	if b == nil {
		b = s.newBucket(name)
		s.buckets[name] = b
	}
	return b
}

func (s *Store) newBucket(name string) *Bucket {
	b := &Bucket{store: s, name: name, prefix: string(makeKey(name, nil)), registering: semaphore.NewWeighted(1)}
	b.pauseKey = b.ownKey(pauseKey)
	b.scope = driver.Scope{Check: b.errIfGone, Cache: func(l paxos.Learned) { b.cache.Add(l) }, Damaged: errDamagedResult}
	b.cache.MaxBytes = func() int { return s.Driver.Limits().Learned }
	b.cache.Long = &s.longEntries
	return b
}

// ProposerContext returns a context that is canceled with ErrClosed when the bucket's current
// proposer actor exits. Puts and reads that arrive as gen_server requests run under it; those of Go
// callers do not.
func (b *Bucket) ProposerContext() context.Context {
	if l := b.proposer.Load(); l != nil {
		return l
	}
	return context.Background()
}

// isGone reports whether the bucket was stopped, or its proposer was not restarted within
// maxRestartWait.
func (b *Bucket) isGone() bool {
	return b.stopped.Load() || !b.open[Proposer].Load() && status.Monotonic().Milliseconds()-b.proposerExited.Load() >= maxRestartWait.Milliseconds()
}

// Context returns a context that is canceled with ErrClosed when the bucket is stopped or not
// restarted, or the store stops. Watches and holders end with it, because they could no longer read
// their keys.
func (b *Bucket) Context() context.Context {
	if l := b.presence.Load(); l != nil {
		return l
	}
	return b.store.Driver.Context()
}

// cancelCallsIfGone cancels the bucket's Context and all calls in flight if the bucket is gone.
func (b *Bucket) cancelCallsIfGone() {
	b.presenceMu.Lock()
	err := b.errIfGone()
	if err != nil {
		b.presence.Load().End(fmt.Errorf("%w: %w", status.ErrClosed, err))
	}
	b.presenceMu.Unlock()
	if err != nil {
		b.store.Driver.CancelCalls(&b.scope, err)
	}
}

// errIfGone returns ErrUnknownBucket if the bucket is gone.
func (b *Bucket) errIfGone() error {
	if !b.isGone() {
		return nil
	}
	return b.errStopped()
}

func (b *Bucket) errStopped() error {
	return fmt.Errorf("%w: %q was stopped", status.ErrUnknownBucket, b.name)
}

// Close records that the actor of a role has exited.
func (b *Bucket) Close(r Role) {
	if r == Proposer {
		b.proposerExited.Store(status.Monotonic().Milliseconds())
		if !b.store.Driver.IsStopped() { // otherwise the store cancels the calls, and the timer would keep it in memory
			time.AfterFunc(maxRestartWait, b.cancelCallsIfGone)
		}
	}
	b.open[r].Store(false)
	if r == Proposer {
		b.proposer.Load().End(status.ErrClosed)
	}
	b.store.Driver.InterruptWatches(b.Prefix())
	b.store.Driver.NotifyChange()
}

// Up reports whether the bucket accepts requests.
func (b *Bucket) Up() bool { return b.store.Driver.Attached() && b.Ready() }

// maxRestartWait is how long Go callers wait for an actor that has exited. Its supervisor usually
// restarts it within milliseconds.
const maxRestartWait = time.Second

// AwaitUp waits up to maxRestartWait for the bucket to accept requests, and reports whether it
// does.
func (b *Bucket) AwaitUp(ctx context.Context) bool {
	short, cancel := context.WithTimeout(ctx, maxRestartWait)
	defer cancel()
	return Await(short, b.Store, func(*Store) bool { return b.Up() || b.stopped.Load() }) == nil && !b.stopped.Load()
}

// Ready reports whether the actors of all roles are running.
func (b *Bucket) Ready() bool {
	for r := range b.open {
		if !b.open[r].Load() {
			return false
		}
	}
	return true
}

// DefaultBucket is the bucket that the application starts.
const DefaultBucket = "PaxosKV"

// Role identifies one of a bucket's actors.
type Role uint8

// The roles.
const (
	Proposer Role = iota
	Acceptor
	Learner
	roles
)

var roleNames = [...]string{".Proposer", ".Acceptor", ".Learner"}

// maxNameLength is the maximum length of a bucket name, in characters. The names of its actors are
// atoms, which are limited to 255.
const maxNameLength = 245

// CheckBucket returns an error if name is not a valid bucket name.
func CheckBucket(name string) error {
	if n := utf8.RuneCountInString(name); n < 1 || n > maxNameLength || !utf8.ValidString(name) {
		return fmt.Errorf("a bucket name must be 1 to %d characters of valid UTF-8, got %d", maxNameLength, n)
	}
	return nil
}

// ActorName returns the registered name of the actor of a role, such as PaxosKV.Proposer.
func ActorName(bucket string, r Role) string { return bucket + roleNames[r] }

// Key encodes a term as a key of this bucket. Its error wraps term.ErrBadTerm or ErrTooLarge.
func (b *Bucket) Key(k any) (paxos.Key, error) {
	buf := keyBuffers.Get().(*[]byte)
	defer keyBuffers.Put(buf)
	err := b.writeKey(buf, k)
	return paxos.Key(*buf), err
}

// keyBuffers are for encoding keys.
var keyBuffers = sync.Pool{New: func() any { return new([]byte) }}

// writeKey writes the key of a term into buf, which is empty after an error.
func (b *Bucket) writeKey(buf *[]byte, k any) (err error) {
	*buf, err = term.AppendKey(append((*buf)[:0], b.prefix...), k)
	switch limit := b.store.Driver.Limits().Key; {
	case err != nil:
		err = fmt.Errorf("key: %w", err)
	case len(*buf)-len(b.prefix) > limit:
		err = driver.TooLarge("key", len(*buf)-len(b.prefix), limit)
	default:
		return nil
	}
	*buf = (*buf)[:0]
	return err
}

// TermOf returns the encoded term of a key, without the bucket prefix.
func TermOf(k paxos.Key) term.Raw {
	_, canonical, _ := splitKey(k)
	return term.Raw(canonical)
}

// DecodeKey returns the Go value of a key's term, or nil if it has none.
func DecodeKey(k paxos.Key) any {
	_, canonical, _ := splitKey(k)
	if text := term.Text(canonical); text != "" {
		return strings.Clone(text) // k may share its memory with other keys
	}
	decoded, _ := term.Decode([]byte(canonical))
	return decoded
}

// makeKey joins a bucket name and the canonical encoding of a term. The name is length-prefixed, so
// two buckets never share a key.
func makeKey(bucket string, canonical []byte) paxos.Key {
	key := append(binary.AppendUvarint(nil, uint64(len(bucket))), bucket...)
	return paxos.Key(append(key, canonical...))
}

// splitKey is the inverse of makeKey.
func splitKey(k paxos.Key) (bucket, canonical string, ok bool) {
	n, used := binary.Uvarint([]byte(k[:min(len(k), binary.MaxVarintLen64)]))
	if used <= 0 || n > uint64(len(k)-used) {
		return "", "", false
	}
	return string(k[used : used+int(n)]), string(k[used+int(n):]), true
}

// BucketNameOf returns the name of the bucket of a key; it is empty for internal keys.
func BucketNameOf(k paxos.Key) string {
	name, _, _ := splitKey(k)
	return name
}
