package report

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

func usageOf(t *testing.T, bucketName string, keys ...any) status.Census {
	var u usage
	for _, key := range keys {
		canonical, err := term.Key(key)
		require.NoError(t, err)
		u.add(bucketName, term.Raw(canonical), 10)
	}
	return u.result()
}

func TestKeysAreGroupedByTheirFirstSegment(t *testing.T) {
	for want, keys := range map[string][]any{
		"app/":      {[]byte("app/a/b"), []byte("app/"), "app/a"},
		"/app/":     {[]byte("/app/a")},
		"Zoë/":      {[]byte("Zoë/a")},
		`"\xff\n/"`: {[]byte("\xff\n/a")},
		"{user}":    {etf.Tuple{etf.Atom("user"), 42}, etf.Tuple{etf.Atom("user")}},
		"": {[]byte("secret"), []byte("/"), []byte{}, "", 7, etf.Atom("a/b"), etf.Tuple{}, etf.Tuple{1},
			[]byte(strings.Repeat("x", maxSegmentBytes) + "/")},
	} {
		got := usageOf(t, "B", keys...).Prefixes
		require.Len(t, got, 1, want)
		require.Equal(t, want, got[0].Name)
	}
}

func TestRecordsMessagesAndReceiptsCountForTheirKind(t *testing.T) {
	carts := etf.Atom("carts")
	keys := []any{entitykey.RecordKey(carts, "a"), entitykey.RecordKey(carts, "b"), entitykey.IndexKey(carts),
		entitykey.Ticket{Kind: carts, ID: "a"}.Key(), entitykey.ReceiptKey(carts, "a", "key")}
	require.Equal(t, []status.Group{{Name: "carts", Keys: 4, Bytes: 40}}, usageOf(t, bucket.DefaultBucket, keys...).Kinds)
	require.Empty(t, usageOf(t, "B", keys...).Kinds)
}

func TestLargestGroupsAreFoundAmongManySmallOnes(t *testing.T) {
	const small, size = 100_000, 100
	var all tally
	largest := 0
	for i := range small {
		all.add(groupID{name: strconv.Itoa(i)}, size)
		if i%1000 == 0 {
			all.add(groupID{name: "spread"}, size)
		}
		largest = max(largest, len(all.groups))
	}
	all.add(groupID{name: "late"}, 20*size)
	require.LessOrEqual(t, largest, maxTallied)

	got := all.largest()
	require.Len(t, got, maxGroups+1)
	require.Equal(t, []string{"spread", "late"}, []string{got[0].Name, got[1].Name})
	require.InDelta(t, small/1000*size, got[0].Bytes, float64(2*all.bytes/maxTallied))
	var sum int64
	for _, g := range got {
		sum += g.Bytes
	}
	require.Equal(t, all.bytes, sum)
}

func TestCensusIsRepeatedSoonOnlyInASmallStoreThatHasChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		taking := func(d time.Duration) *census { return &census{startedAt: time.Now().Add(-d), finishedAt: time.Now()} }
		small, large := taking(time.Millisecond), taking(time.Minute)
		time.Sleep(time.Second)
		require.True(t, small.isOutdated(1))
		require.False(t, large.isOutdated(1))
		time.Sleep(censusMaxAge)
		require.True(t, large.isOutdated(1))
		require.False(t, small.isOutdated(0), "an idle node")
	})
}

func TestRejectedMessagesAreCountedByKind(t *testing.T) {
	ticket := entitykey.Ticket{Kind: "carts", ID: "ann"}
	got := usageOf(t, bucket.DefaultBucket, ticket.Key(), ticket.RejectedKey(), ticket.TimerKey(), entitykey.Chunk{}.Key(ticket.Kind))
	require.Equal(t, []status.Group{{Name: "carts", Keys: 4, Bytes: 40}}, got.Kinds)
	require.Equal(t, []status.Group{{Name: "carts", Keys: 1, Bytes: 10}}, got.Rejected)
}
