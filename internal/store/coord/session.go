package coord

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// A session is the holder for a client that has no process on a node: a key with a deadline, to
// which the client's keys and locks are tied. So a renewal changes none of them. Like a name, the
// key is in the bucket of those keys. It cannot be an internal one, because released nodes take
// every tie to an internal key for the generation of an emptiable bucket.

// MinSessionTTL and MaxSessionTTL bound the TTL of a session.
const MinSessionTTL, MaxSessionTTL = time.Second, time.Hour

// sessionIDLength is the number of characters of an ID, by which all nodes recognize the key of a
// session. rand.Text returns at least as many, and may return more in a later version of Go.
const sessionIDLength = 26

// ErrForeignSession is returned for a session that another owner has opened.
var ErrForeignSession = errors.New("the session belongs to another access token")

// A Session is a session that has been opened. It may have ended since.
type Session struct {
	ID  string
	TTL time.Duration

	bucket *bucket.Bucket
	// since is the first rev of its key's tenure.
	since paxos.Rev
}

// sessionValue is the value of a session's key.
type sessionValue struct {
	Owner []byte `etf:"owner"`
	TTL   int64  `etf:"ttl_ms"`
}

// SessionKey returns the key of a session.
func SessionKey(id string) etf.Term { return etf.Tuple{bucket.SessionTag, []byte(id)} }

// IsSessionKey reports whether a decoded key is that of a session.
func IsSessionKey(key any) bool {
	t, _ := key.(etf.Tuple)
	return len(t) == 2 && t[0] == bucket.SessionTag
}

// OpenSession starts a session that ends unless its owner renews it within ttl. After an error a
// session may exist, but no client knows it, so the error is never ErrIndeterminate.
func OpenSession(ctx context.Context, b *bucket.Bucket, owner string, ttl time.Duration) (*Session, error) {
	if ttl < MinSessionTTL || ttl > MaxSessionTTL {
		return nil, fmt.Errorf("%w: the TTL of a session must be from %v to %v, not %v", status.ErrInvalidValue, MinSessionTTL, MaxSessionTTL, ttl)
	}
	if err := b.Store().RequireSwaps(ctx, driver.Retry); err != nil { // it could not be renewed
		return nil, err
	}
	s := &Session{ID: rand.Text()[:sessionIDLength], TTL: ttl, bucket: b}
	q := bucket.Query{Key: SessionKey(s.ID), Value: sessionValue{[]byte(owner), ttl.Milliseconds()}}
	q.Expire(bucket.After(ttl))
	a, err := bucket.Propose(ctx, b, q)
	for err == status.ErrIndeterminate { // overtaken, and not canceled
		a, err = bucket.Propose(ctx, b, q)
	}
	if err != nil {
		return nil, b.Store().WithoutIndeterminate(err)
	}
	s.since = a.Since()
	return s, nil
}

// FindSession returns a live session of an owner. Its error is ErrErased if the session has ended,
// or ErrForeignSession.
func FindSession(ctx context.Context, b *bucket.Bucket, id, owner string) (*Session, error) {
	return readSession(ctx, b, id, owner, false)
}

// RecallSession is FindSession, except that it may return a session that has ended, and then
// usually sends no message. A session's owner and TTL never change, so that suffices for Renew and
// Tie.
func RecallSession(ctx context.Context, b *bucket.Bucket, id, owner string) (*Session, error) {
	return readSession(ctx, b, id, owner, true)
}

// readSession is RecallSession if stale is set, and otherwise FindSession.
func readSession(ctx context.Context, b *bucket.Bucket, id, owner string, stale bool) (*Session, error) {
	s := &Session{ID: id, bucket: b}
	a, err := s.read(ctx, bucket.Query{Stale: stale})
	if err != nil {
		return nil, err
	}
	var value sessionValue
	if err := term.DecodeInto(term.Raw(a.Value), &value); err != nil || string(value.Owner) != owner {
		if a.Stale { // an ended session has no owner
			return FindSession(ctx, b, id, owner)
		}
		return nil, ErrForeignSession
	}
	s.TTL, s.since = time.Duration(value.TTL)*time.Millisecond, a.Since()
	return s, nil
}

// EndSession closes a live session of any owner. Its error is ErrErased if the session has ended.
func EndSession(ctx context.Context, b *bucket.Bucket, id string) error {
	s := &Session{ID: id, bucket: b}
	a, err := s.read(ctx, bucket.Query{WithoutValue: true})
	if err != nil {
		return err
	}
	s.since = a.Since()
	return s.Close(ctx)
}

// read returns the entry of the session's key, or ErrErased. It sets the key of q.
func (s *Session) read(ctx context.Context, q bucket.Query) (bucket.Answer, error) {
	q.Key = SessionKey(s.ID)
	a, err := bucket.Read(ctx, s.bucket, q)
	if errors.Is(err, status.ErrNotFound) {
		return a, s.errEnded()
	}
	return a, err
}

func (s *Session) errEnded() error {
	return fmt.Errorf("%w: the bucket %q has no session %.40q: it has expired or was closed; open a new one", status.ErrErased, s.bucket.Name(), s.ID)
}

// Renew makes the session last for its TTL from the start of the call. It is safe to repeat.
func (s *Session) Renew(ctx context.Context) error {
	_, err := bucket.Extend(ctx, s.bucket, bucket.Query{Key: SessionKey(s.ID)}, s.since, bucket.After(s.TTL))
	switch {
	case errors.Is(err, status.ErrErased):
		return s.errEnded()
	case !errors.Is(err, status.ErrInvalidValue) || errors.Is(err, status.ErrIndeterminate):
		return err
	case s.hasEnded(ctx): // the deadline has passed by this node's estimate of the clocks, which may be wrong
		return s.errEnded()
	}
	return status.Indeterminate(err)
}

// hasEnded reports whether a quorum confirms that the session has ended.
func (s *Session) hasEnded(ctx context.Context) bool {
	_, err := bucket.Read(ctx, s.bucket, bucket.Query{Key: SessionKey(s.ID), WithoutValue: true})
	return errors.Is(err, status.ErrNotFound)
}

// Close ends the session, and with it the keys that are tied to it.
func (s *Session) Close(ctx context.Context) error {
	if err := s.bucket.Release(ctx, SessionKey(s.ID), s.since, driver.Retry); err != nil {
		return err
	}
	// Messages between two nodes are ordered, so the quorum that answers this read has learned of
	// the erasure. Every later request reaches one of those members, which reports the tie as gone.
	_, err := bucket.Read(ctx, s.bucket, bucket.Query{Key: SessionKey(s.ID), WithoutValue: true})
	if errors.Is(err, status.ErrNotFound) {
		return nil
	}
	return status.Indeterminate(err)
}

// Tie returns the tie to the session, for a Query. The write reads the session before it proposes
// anything. Explain converts its error.
func (s *Session) Tie() (paxos.Tie, error) {
	tie, err := bucket.TieToKey(SessionKey(s.ID))
	tie.Rev = s.since
	return tie, err
}

// Explain returns ErrErased if a write whose only tie is the session has had no effect, and the
// session has ended. That takes precedence over a false condition, which a write finds before it
// reads the session. Explain returns other errors unchanged.
func (s *Session) Explain(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, status.ErrIndeterminate) {
		return err
	}
	if errors.Is(err, status.ErrInvalidValue) || s.hasEnded(ctx) {
		return s.errEnded()
	}
	return err
}
