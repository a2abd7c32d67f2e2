package coord

import (
	"bytes"
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// This file describes the sessions of a bucket, for operators and for the count of a node.

// WriteTokenName is the name that is shown for the empty owner.
const WriteTokenName = "(write)"

// SessionInfo describes a live session.
type SessionInfo struct {
	ID string
	// TokenName is the owner. It is WriteTokenName for the empty one, and "?" if a client has
	// overwritten the value.
	TokenName string
	TTL       time.Duration
}

var (
	// sessionKeyStart is the encoding of a session's key, up to the characters of its ID.
	sessionKeyStart = func() []byte {
		encoded, _ := term.Key(SessionKey(string(make([]byte, sessionIDLength)))) // it is a valid key
		return encoded[:len(encoded)-sessionIDLength]
	}()
	validSessionID = regexp.MustCompile(`^[A-Z2-7]+$`)
)

// SessionIDOf returns the ID in the canonical encoding of a session's key, and false for any other
// key.
func SessionIDOf(key []byte) (id string, ok bool) {
	rest, ok := bytes.CutPrefix(key, sessionKeyStart)
	if !ok || len(rest) != sessionIDLength || !validSessionID.Match(rest) {
		return "", false
	}
	return string(rest), true
}

// maxSessionValueBytes is room for the longest name of a token.
const maxSessionValueBytes = 256

// DescribeSession returns the session that has an ID and a live entry.
func DescribeSession(id string, e *paxos.Entry) SessionInfo {
	var value sessionValue
	if e.ValueBytes() > maxSessionValueBytes || term.DecodeInto(term.Raw(e.Value), &value) != nil {
		return SessionInfo{ID: id, TokenName: "?"}
	}
	return SessionInfo{id, cmp.Or(string(value.Owner), WriteTokenName), time.Duration(value.TTL) * time.Millisecond}
}

// EndedSessions returns those of the sessions that have ended. It omits any that it cannot read
// before ctx is done.
func EndedSessions(ctx context.Context, b *bucket.Bucket, ids []string) (ended []string) {
	keys := make([]paxos.Key, len(ids))
	for i, id := range ids {
		keys[i], _ = b.Key(SessionKey(id)) // it has been put
	}
	for _, i := range bucket.Absent(ctx, b, keys) {
		ended = append(ended, ids[i])
	}
	return ended
}

// A ListedSession is an element of the result of ListSessions.
type ListedSession struct {
	SessionInfo
	// Remaining is the time until it expires, by the clocks of a quorum.
	Remaining time.Duration
	// KeyCount is the number of keys and locks that are tied to it, and Keys has the first that
	// were found, sorted. Both are set by FindSessionKeys.
	KeyCount int
	Keys     []paxos.Key
}

// ListSessions returns up to limit live sessions whose IDs follow after, in the order of their
// IDs, and whether more follow. tokenName, unless it is empty, selects those of one token.
func ListSessions(ctx context.Context, b *bucket.Bucket, tokenName, after string, limit int) (sessions []ListedSession, more bool, _ error) {
	some, _ := bucket.WithPrefix(etf.Tuple{bucket.SessionTag}) // every tuple is a prefix
	from, err := b.Key(SessionKey(after))
	if err != nil {
		return nil, false, err
	}
	// One instant is converted from the quorum's time, and each deadline by its distance from that.
	reference := time.Now().UnixMilli()
	localReference := sync.OnceValues(func() (time.Time, error) { return b.Store().LocalTime(ctx, reference) })
	for e, err := range bucket.Range(ctx, b, some.WithoutValues(), from, 0) {
		if err != nil {
			return nil, false, err
		}
		id, isSession := SessionIDOf(bucket.TermOf(e.Key))
		s := ListedSession{SessionInfo: DescribeSession(id, e.Entry)}
		if !isSession || tokenName != "" && s.TokenName != tokenName {
			continue
		}
		if len(sessions) == limit {
			return sessions, true, nil
		}
		local, err := localReference()
		if err != nil {
			return nil, false, err
		}
		expiry := local.Add(time.UnixMilli(paxos.Deadline(e.Entry.Ties)).Sub(time.UnixMilli(reference)))
		s.Remaining = max(time.Until(expiry), 0)
		sessions = append(sessions, s)
	}
	return sessions, false, nil
}

// FindSessionKeys keeps up to maxListedKeys keys of each session, and maxListedKeyBytes of all.
const maxListedKeys, maxListedKeyBytes = 100, 2 << 20

// FindSessionKeys adds their keys to sessions. The members scan their records for them.
func FindSessionKeys(ctx context.Context, b *bucket.Bucket, sessions []ListedSession) error {
	if len(sessions) == 0 {
		return nil
	}
	byKey := make(map[string]*ListedSession, len(sessions))
	for i := range sessions {
		key, _ := b.Key(SessionKey(sessions[i].ID)) // it has been read
		byKey[string(key)] = &sessions[i]
	}
	room := maxListedKeyBytes
	err := bucket.VisitTied(ctx, b, sessionKeyStart, func(e watch.Event) {
		for _, tie := range e.Entry.Ties {
			s := byKey[tie.Subject]
			if tie.Kind != paxos.TieKey || s == nil {
				continue
			}
			s.KeyCount++
			if len(s.Keys) < maxListedKeys && len(e.Key) <= room {
				s.Keys = append(s.Keys, paxos.Key(strings.Clone(string(e.Key)))) // it may share the memory of a whole reply
				room -= len(e.Key)
			}
		}
	})
	for _, s := range sessions {
		slices.SortFunc(s.Keys, paxos.KeyOrder(b.Prefix()))
	}
	return err
}
