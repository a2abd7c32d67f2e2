// Package certmagickv provides storage and cluster-wide locks for github.com/caddyserver/certmagic,
// so that one machine obtains a certificate and the others reuse it.
//
// Without a quorum, a call fails after 10 seconds, even if its context has no deadline. During a
// TLS handshake it fails as soon as the node has no quorum, and a read after at most a second, so
// that certmagic serves the cached certificate. Lock waits for another holder as long as certmagic
// requires, but only while the cluster responds.
package certmagickv

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
)

// New returns a storage that keeps certificates, private keys and ACME accounts in the bucket of
// kv, with the locks of [Storage]. The servers need no other storage.
//
//	certmagic.Default.Storage = certmagickv.New(kv.Bucket("certificates"))
//
// Give the nodes data directories: an in-memory cluster loses the certificates when it stops, and
// certificate authorities limit how often they issue new ones. The private keys are stored
// unencrypted, so every node and client of the cluster can read them, as can anyone with access to
// its HTTP reads, data directories or backups.
//
// It behaves like certmagic.FileStorage, except that directories are implicit: a directory exists
// while it contains a file, Load returns fs.ErrNotExist for it, and a file may have the same name.
//
// The first List, Delete, or Stat or Exists of a name that is not a file reads the whole bucket, so
// use one without other keys. The node then keeps it indexed in memory until the storage is garbage
// collected, and later calls cost one round trip and the files that they find.
func New(kv *paxoskv.Store) certmagic.Storage {
	return &storage{files: &clusterFiles{kv: kv}, kv: kv, claims: make(map[string]*claim)}
}

// Storage wraps s, such as an S3 bucket or a shared disk, and replaces its locks with the
// cluster's. A lock is released when its machine fails, so it needs no timeout. The result also
// implements certmagic.TryLocker.
//
//	certmagic.Default.Storage = certmagickv.Storage(certmagic.Default.Storage, kv)
//
// Unlock gets only a name, and cannot distinguish a former holder from its successor. So if a lock
// is lost in a partition, its name stays taken in this Storage until the former holder unlocks it.
// Other machines can acquire the lock meanwhile. certmagic cannot stop the former holder, so two
// machines may then request the same certificate.
func Storage(s certmagic.Storage, kv *paxoskv.Store) certmagic.Storage {
	return &storage{files: s, kv: kv, claims: make(map[string]*claim)}
}

// files is certmagic.Storage without its locks.
type files interface {
	Store(ctx context.Context, key string, value []byte) error
	Load(ctx context.Context, key string) ([]byte, error)
	Delete(ctx context.Context, key string) error
	Exists(ctx context.Context, key string) bool
	List(ctx context.Context, path string, recursive bool) ([]string, error)
	Stat(ctx context.Context, key string) (certmagic.KeyInfo, error)
}

type storage struct {
	files
	kv *paxoskv.Store

	mu     sync.Mutex
	claims map[string]*claim
}

// claim reserves a name for one caller, from the start of its Lock or TryLock until its Unlock.
type claim struct {
	// lock is nil until the caller has acquired it, and again while it is released.
	lock *paxoskv.Lock
	// dropped is closed when the name is free again.
	dropped chan struct{}
}

func (s *storage) Lock(ctx context.Context, name string) error {
	for {
		c, mine := s.claim(name)
		if mine {
			return s.acquire(ctx, name, c, s.awaitLock)
		}
		var err error
		select {
		case <-c.dropped:
		case <-time.After(requestTimeout):
			err = checkQuorum(ctx, s.kv)
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err != nil {
			return fmt.Errorf("lock %s: %w", name, err)
		}
	}
}

// awaitLock waits for the cluster's lock while the cluster keeps confirming that it has another
// holder. That wait has no limit of its own, because a holder may retry an issuance for days, and
// certmagic does not repeat a failed Lock.
func (s *storage) awaitLock(ctx context.Context, key any) (*paxoskv.Lock, error) {
	for {
		l, err := s.tryLock(ctx, key)
		if !errors.Is(err, paxoskv.ErrLocked) {
			return l, err
		}
		waiting, cancel := context.WithTimeout(ctx, requestTimeout)
		l, err = s.kv.Lock(waiting, key)
		expired := waiting.Err() != nil && ctx.Err() == nil
		cancel()
		if err == nil || !expired {
			return l, err
		}
	}
}

func (s *storage) tryLock(ctx context.Context, key any) (l *paxoskv.Lock, err error) {
	err = request(ctx, s.kv, func(ctx context.Context) (err error) {
		l, err = s.kv.TryLock(ctx, key)
		return err
	})
	return l, err
}

// TryLock returns false without an error if another caller has the lock.
func (s *storage) TryLock(ctx context.Context, name string) (bool, error) {
	c, mine := s.claim(name)
	if !mine {
		return false, nil
	}
	err := s.acquire(ctx, name, c, s.tryLock)
	if errors.Is(err, paxoskv.ErrLocked) {
		return false, nil
	}
	return err == nil, err
}

// Unlock does not wait for a quorum, because certmagic passes a context that is never canceled.
func (s *storage) Unlock(_ context.Context, name string) error {
	var l *paxoskv.Lock
	s.mu.Lock()
	c := s.claims[name]
	if c != nil {
		l, c.lock = c.lock, nil
	}
	s.mu.Unlock()
	if l == nil {
		return fmt.Errorf("unlock %s: it is not locked here", name)
	}
	l.Unlock()
	s.drop(name, c)
	return nil
}

// claim returns the claim on a name, and reports whether this call created it.
func (s *storage) claim(name string) (c *claim, mine bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c = s.claims[name]; c != nil {
		return c, false
	}
	c = &claim{dropped: make(chan struct{})}
	s.claims[name] = c
	return c, true
}

// acquire takes the cluster's lock for a claim, and drops the claim if that fails.
func (s *storage) acquire(ctx context.Context, name string, c *claim, lock func(context.Context, any) (*paxoskv.Lock, error)) error {
	l, err := lock(ctx, etf.Tuple{etf.Atom("certmagic"), name})
	if err != nil {
		s.drop(name, c)
		return fmt.Errorf("lock %s: %w", name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c.lock = l
	return nil
}

// drop frees a name for the next caller.
func (s *storage) drop(name string, c *claim) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.claims, name)
	close(c.dropped)
}
