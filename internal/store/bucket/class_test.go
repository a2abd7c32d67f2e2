package bucket_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const cartKind = etf.Atom("cart")

// fullBucket is the bucket of a node whose quota is too small for any data.
type fullBucket struct {
	*bucket.Bucket
	t *testing.T
}

func newFullBucket(t *testing.T) fullBucket {
	t.Parallel()
	return fullBucket{buckettest.Alone(t, driver.Options{Limits: driver.Limits{Stored: 1}}).Bucket, t}
}

func mutableQuery(key, value any) bucket.Query {
	q := bucket.Query{Key: key, Value: value}
	q.Mutable()
	return q
}

func (b fullBucket) put(q bucket.Query) error {
	_, err := bucket.Propose(b.t.Context(), b.Bucket, q)
	return err
}

// restore creates a key beyond the quota.
func (b fullBucket) restore(key, value any) {
	q := mutableQuery(key, value)
	q.Restores = true
	require.NoError(b.t, b.put(q))
}

func (b fullBucket) swap(key, value any) error {
	a, err := bucket.Read(b.t.Context(), b.Bucket, bucket.Query{Key: key})
	require.NoError(b.t, err)
	_, err = bucket.Swap(b.t.Context(), b.Bucket, bucket.Query{Key: key, Value: value}, a.Rev)
	return err
}

func TestFullNodeAdmitsOnlyNewKeysThatCoordinate(t *testing.T) {
	b := newFullBucket(t)
	b.restore("session", 1)
	tied := func(key, value any) bucket.Query {
		q := bucket.Query{Key: key, Value: value}
		q.Tie(bucket.TieToKey("session"))
		return q
	}
	expiring := func(key any) bucket.Query {
		q := bucket.Query{Key: key, Value: 1}
		q.Expire(bucket.After(time.Hour))
		return q
	}
	for name, c := range map[string]struct {
		bucket.Query
		want error
	}{
		"lock":             {tied("lock", 1), nil},
		"session":          {expiring(etf.Tuple{bucket.SessionTag, 1}), nil},
		"hint":             {mutableQuery(entitykey.Remembered("id").Key(cartKind), 0), nil},
		"large tied value": {tied("large", make([]byte, 4000)), status.ErrFull},
		"key with a TTL":   {expiring("ttl"), status.ErrFull},
		"receipt":          {expiring(entitykey.ReceiptKey(cartKind, "id", "key")), status.ErrFull},
		"message":          {mutableQuery(entitykey.Ticket{Kind: cartKind, ID: "id"}.Key(), 1), status.ErrFull},
	} {
		require.ErrorIs(t, b.put(c.Query), c.want, name)
	}
	require.NoError(t, b.swap("lock", "a longer value"), "it keeps the tie")
	require.ErrorIs(t, b.swap("session", "a longer value"), status.ErrFull)
}

func ownerOn(node etf.Atom) etf.Term {
	return entitykey.Owner{Pid: etf.Pid{Node: node}, Token: 1 << 50}.Term()
}

func TestFullNodeAdmitsClaimsButNoGrowingSaves(t *testing.T) {
	b, key := newFullBucket(t), entitykey.RecordKey(cartKind, "id")
	record := func(owner etf.Term, stateBytes int) etf.Term {
		return etf.Tuple{owner, strings.Repeat("s", stateBytes)}
	}
	b.restore(key, record(entitykey.Idle, 5000))
	require.NoError(t, b.swap(key, record(ownerOn("a@h"), 5000)))
	require.NoError(t, b.swap(key, record(ownerOn("a@host"), 5000)))
	require.ErrorIs(t, b.swap(key, record(ownerOn("a@host"), 5001)), status.ErrFull)
	require.ErrorIs(t, b.swap(key, record(entitykey.Idle, 9000)), status.ErrFull)
}

func TestFullNodeCreatesOnlyEntitiesWithDueMessages(t *testing.T) {
	b, now := newFullBucket(t), time.Now()
	post := func(id string, at time.Time) {
		b.restore(entitykey.Ticket{Kind: cartKind, ID: id, Position: entitykey.Position{At: at.UnixMilli()}}.Key(), 1)
	}
	create := func(id string, state ...etf.Term) error {
		return b.put(mutableQuery(entitykey.RecordKey(cartKind, id), append(etf.Tuple{ownerOn("a@h")}, state...)))
	}
	post("due", now)
	post("later", now.Add(time.Hour))
	require.ErrorIs(t, create("due", "state"), status.ErrFull)
	require.ErrorIs(t, create("later"), status.ErrFull)
	require.ErrorIs(t, create("other"), status.ErrFull)
	require.NoError(t, create("due"))
	post("other", now)
	expect.Eventually(t, "the node finds the new message", func() bool { return create("other") == nil })
}
