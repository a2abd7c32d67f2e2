package paxoskv

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"strings"
	"sync/atomic"

	"github.com/ergo-services/ergo/node"

	"github.com/paxoskv/paxoskv/internal/serve/cleanstop"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Store is a handle to one bucket of the cluster, through a node of this program. Start returns
// one. Its methods are safe for concurrent use.
type Store struct {
	// on is the node's store. It is nil for Default, which looks the store up on each call.
	on *bucket.Store
	// node, if set, is the node whose store a handle without on looks up; see scoped.
	node   node.Node
	bucket string
	view
	// last caches the result of findBucket.
	last atomic.Pointer[bucket.Bucket]
}

var defaultStore = &Store{bucket: bucket.DefaultBucket}

// Default returns a handle that looks up this program's running store on each call, so it can be
// used to wait for a node that has not started yet. If several stores run, it uses the first;
// package paxoskvtest describes an exception for its nodes. The package-level functions, such as
// Put and Get, use this handle.
func Default() *Store { return defaultStore }

// Of returns the store of an ergo node on which this program runs package app or sup. It returns
// ErrClosed if no supervisor of either package has started on that node.
//
// A store needs sup.Cluster, which may start after the buckets and after Of. Until then, the
// handle's calls return an error that names the missing service. [Store.Err] checks that at once.
func Of(n node.Node) (*Store, error) {
	on := bucket.OfNode(n)
	if on == nil {
		return nil, fmt.Errorf("%w: no store runs on node %s; add app.New to its applications, or sup.Cluster to your supervisor", ErrClosed, n.Name())
	}
	return &Store{on: on, bucket: bucket.DefaultBucket}, nil
}

// Bucket returns a handle to another bucket of the same store; "" means the default bucket. The
// bucket must be started on this node, by the [Buckets] option or package sup; until then the
// handle's methods return ErrUnknownBucket.
func (s *Store) Bucket(name string) *Store {
	return &Store{on: s.on, bucket: cmp.Or(name, bucket.DefaultBucket), view: s.view}
}

// view is the per-handle state that WithValue, WithPrefix and Text set.
type view struct {
	// lockValue is the value that locks put under their key; nil means the node name.
	lockValue *any
	// prefix restricts Keys, Scan, Range, WatchAll and DeletePrefix; nil means all keys.
	prefix *any
	// text makes Go strings binaries.
	text bool
}

func (s *Store) withView(v view) *Store { return &Store{on: s.on, bucket: s.bucket, view: v} }

// WithValue returns a handle whose Lock, TryLock and Campaign store value under the key instead of
// the node name. A typical value is this program's address:
//
//	err = kv.WithValue("10.0.0.1:9000").Campaign(ctx, "leader", lead)
func (s *Store) WithValue(value any) *Store {
	v := s.view
	v.lockValue = &value
	return s.withView(v)
}

// WithPrefix returns a handle whose Keys, Scan, Range and WatchAll cover only keys that start with
// prefix. A string prefix matches leading characters, and a tuple prefix matches leading elements:
//
//	for e, err := range kv.WithPrefix(etf.Tuple{"worker"}).Keys(ctx) // {"worker", 7}
//
// The prefix is a filter, not a namespace: keys are always given in full, calls on single keys
// ignore it, and another WithPrefix replaces it. [Store.DeletePrefix] and [Store.Empty] fail
// instead of erasing keys outside it.
//
// The members filter the keys. The first such call makes them index the bucket, so that the cost of
// later ones depends on the number of matches and not on the size of the bucket.
func (s *Store) WithPrefix(prefix any) *Store {
	v := s.view
	v.prefix = &prefix
	return s.withView(v)
}

// selection returns the keys with the prefix, or nil for all keys.
func (v *view) selection() (*bucket.Selection, error) {
	if v.prefix == nil {
		return nil, nil
	}
	return bucket.WithPrefix(v.toTerm(*v.prefix))
}

// WaitForBucket waits until the bucket is running on this node. It returns ErrUnknownBucket if ctx
// is canceled first, and ErrClosed if the store has stopped.
func (s *Store) WaitForBucket(ctx context.Context) error {
	s = s.scoped(ctx)
	return s.wait(ctx, s.errUnknownBucket, func(on *bucket.Store) bool { return on.Bucket(s.bucket) != nil })
}

// WaitForQuorum waits until a quorum is reachable, directly or through a relay. It returns
// ErrNoQuorum if ctx is canceled first, and ErrClosed if the store has stopped.
func (s *Store) WaitForQuorum(ctx context.Context) error {
	return s.waitForQuorum(ctx, bucket.Serves)
}

func (s *Store) waitForQuorum(ctx context.Context, holds func(*bucket.Store) bool) error {
	err := s.wait(ctx, func() error { return ErrNoQuorum }, holds)
	if on := s.scoped(ctx).resolve(); on != nil {
		err = explain(on, err)
	}
	return err
}

func (s *Store) wait(ctx context.Context, missing func() error, holds func(*bucket.Store) bool) error {
	s = s.scoped(ctx)
	err := bucket.Await(ctx, s.resolve, holds)
	if err == nil || ctx.Err() == nil {
		return err
	}
	if s.resolve() == nil {
		return fmt.Errorf("%w: %s (%w)", missing(), s.describeMissing(), err)
	}
	return fmt.Errorf("%w (%w)", missing(), err)
}

// Done returns a channel that is closed when the store has stopped on this node; Err returns the
// cause. A store that fails, for example because of its disk, also stops its node if Start created
// that node. A program that depends on the store should then exit and be restarted. Any other node
// keeps running; see package sup.
func (s *Store) Done() <-chan struct{} {
	if on := s.resolve(); on != nil {
		return on.Driver.Ended()
	}
	done := make(chan struct{})
	close(done)
	return done
}

// Err returns nil while the store is running on this node, and otherwise an ErrClosed with the
// cause.
func (s *Store) Err() error {
	_, err := s.running()
	return err
}

// Close stops the store's node cleanly. Keys that are tied to the node or its processes are erased.
//
// It first hands over the node's entities and singletons, within the shutdown time of each kind.
// It then waits while other nodes need this one, for at most the [HandoverTimeout]. From then on
// new calls, watches and waiting locks return ErrClosed, and running calls get 5 s to finish. See
// "Stopping a node" in docs/operating/restart.md.
//
// Close returns an error if the next start may not find the node's data: the disk has failed or
// hangs, or the data directory was removed, moved, replaced or unmounted while the node ran.
func (s *Store) Close() error {
	on := s.resolve()
	if on == nil {
		return s.Err()
	}
	cleanstop.Prepare(on)
	on.Stop()
	return on.Driver.StopError()
}

// resolve returns the handle's store, running or not, or nil if there is none.
func (s *Store) resolve() *bucket.Store {
	switch {
	case s.on != nil:
		return s.on
	case s.node != nil:
		return bucket.OfNode(s.node)
	}
	return bucket.Any("")
}

// scoped returns the handle for a call with ctx. That is s, unless s is derived from Default and
// ctx from a process of a test cluster: the call then goes to the store of that process's node.
func (s *Store) scoped(ctx context.Context) *Store {
	if s.on == nil {
		if n := bucket.NodeOf(ctx); n != nil {
			return &Store{node: n, bucket: s.bucket, view: s.view}
		}
	}
	return s
}

// running returns the store if it is running, and otherwise an ErrClosed with the cause.
func (s *Store) running() (*bucket.Store, error) {
	on := s.resolve()
	switch {
	case on != nil && on.Driver.Running():
		return on, nil
	case on != nil && on.Driver.Err() != nil:
		return nil, on.Driver.Err()
	}
	return nil, fmt.Errorf("%w: %s", ErrClosed, s.describeMissing())
}

// describeMissing returns the error text for a store that is not running, with the names of the
// stores that are.
func (s *Store) describeMissing() string {
	on, names := s.resolve(), bucket.Names()
	switch {
	case on == nil:
		return "no store runs in this program; call paxoskv.Start, or add app.New or sup.Cluster to your ergo node"
	case on.LacksClusterService():
		return on.MissingClusterService()
	case len(names) == 0:
		return fmt.Sprintf("the store of %s is not running", on.Name())
	}
	return fmt.Sprintf("the store of %s is not running (running stores: %s)", on.Name(), strings.Join(names, ", "))
}

func (s *Store) errUnknownBucket() error {
	if on := s.resolve(); on != nil {
		return on.ErrUnknownBucket(s.bucket)
	}
	return fmt.Errorf("%w: %q", ErrUnknownBucket, s.bucket)
}

// admit is findBucket for a call that a clean stop finishes. The call must end with leave.
func (s *Store) admit(ctx context.Context) (*bucket.Bucket, error) {
	b, err := s.findBucket(ctx)
	if err != nil {
		return nil, err
	}
	return b, b.Store().Gate.Enter()
}

// leave ends a call that admit has admitted.
func leave(b *bucket.Bucket) { b.Store().Gate.Leave() }

// findBucket returns the handle's bucket, or an error if the node refuses requests. It waits
// briefly if an actor of the bucket or the store is restarting.
func (s *Store) findBucket(ctx context.Context) (*bucket.Bucket, error) {
	s = s.scoped(ctx)
	if b := s.last.Load(); b != nil && b.Up() {
		return b, b.Store().Gate.Err()
	}
	if on := s.resolve(); on != nil {
		if b := on.Started(s.bucket); b != nil && (b.Up() || b.AwaitUp(ctx)) {
			s.last.Store(b)
			return b, on.Gate.Err()
		}
	}
	switch on, err := s.running(); {
	case err != nil:
		return nil, err
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case !on.Driver.Attached():
		return nil, fmt.Errorf("%w: the cluster service of %s has exited", ErrClosed, on.Name())
	}
	return nil, s.errUnknownBucket()
}

// Put calls [Store.Put] on the Default store.
func Put(ctx context.Context, key, value any, opts ...PutOption) (Entry, error) {
	return defaultStore.Put(ctx, key, value, opts...)
}

// Get calls [Store.Get] on the Default store.
func Get(ctx context.Context, key any, opts ...GetOption) (Entry, error) {
	return defaultStore.Get(ctx, key, opts...)
}

// Keys calls [Store.Keys] on the Default store.
func Keys(ctx context.Context) iter.Seq2[Entry, error] { return defaultStore.Keys(ctx) }

// Scan calls [Store.Scan] on the Default store.
func Scan(ctx context.Context) iter.Seq2[Entry, error] { return defaultStore.Scan(ctx) }

// Range calls [Store.Range] on the Default store.
func Range(ctx context.Context, opts ...RangeOption) iter.Seq2[Entry, error] {
	return defaultStore.Range(ctx, opts...)
}

// Info calls [Store.Info] on the Default store.
func Info(ctx context.Context, key any) (KeyInfo, error) { return defaultStore.Info(ctx, key) }

// Watch calls [Store.Watch] on the Default store.
func Watch(ctx context.Context, key any) (<-chan Event, error) { return defaultStore.Watch(ctx, key) }

// Cluster calls [Store.Cluster] on the Default store.
func Cluster() ClusterInfo { return defaultStore.Cluster() }

// Resize calls [Store.Resize] on the Default store.
func Resize(ctx context.Context, size int) error { return defaultStore.Resize(ctx, size) }

// Close calls [Store.Close] on the Default store.
func Close() error { return defaultStore.Close() }
