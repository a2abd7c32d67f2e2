package preload

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func second(n int) time.Time { return time.Unix(int64(n), 0) }

func TestCompareFindsEachDifference(t *testing.T) {
	value := []byte("value")
	keys := []*key{{name: "same", value: value}, {name: "absent"},
		{name: "missing", value: value}, {name: "wrong", value: value}, {name: "undeleted"}}
	stored := map[string]uint32{"same": checksum(value), "wrong": checksum([]byte("old")), "undeleted": checksum(value)}
	require.Equal(t, difference{[]string{"missing"}, []string{"wrong"}, []string{"undeleted"}}, compare(keys, stored))
	require.Empty(t, compare(keys[:2], stored).String())
	for _, k := range keys[2:] {
		require.Contains(t, compare([]*key{k}, stored).String(), "["+k.name+"]")
	}
}

func TestOnlyRepeatedDeleteMayFindNoKey(t *testing.T) {
	k := &key{kind: deleted, value: []byte("value")}
	d, lost := &Data{pending: []*key{k}}, errors.New("no response")
	require.ErrorIs(t, d.ChangeNext(func(_, _ string, expected ...int) error {
		require.Empty(t, expected)
		return lost
	}), lost)
	require.NoError(t, d.ChangeNext(func(_, _ string, expected ...int) error {
		require.Equal(t, []int{http.StatusNotFound}, expected)
		return nil
	}))
	require.Nil(t, k.value)
}

func TestCopyCountsOnlyWithHalfOfTheData(t *testing.T) {
	c := newCopies(1000)
	c.observe("a", sample{hasQuorum: 1, slotsBehind: 9}, second(0))
	c.observe("a", sample{hasQuorum: 1, copiedBytes: 400}, second(60))
	require.Empty(t, c.durations())

	c.observe("a", sample{hasQuorum: 1, slotsBehind: 9, copiedBytes: 700}, second(70))
	c.observe("a", sample{}, second(80)) // a restart
	c.observe("a", sample{hasQuorum: 1, copiedBytes: 300}, second(95))
	require.Equal(t, []time.Duration{25 * time.Second}, c.durations())
}

func TestDeadlineFollowsProgress(t *testing.T) {
	const data, timeout = 1000, 10
	passesAt := func(bytesPerSecond, seconds int) (now int) {
		c := newCopies(data)
		for d := c.newDeadline(second(0), timeout*time.Second); !d.hasPassed(second(now)); {
			now++
			c.observe("a", sample{slotsBehind: 1, copiedBytes: bytesPerSecond * min(now, seconds)}, second(now))
		}
		return now
	}
	require.Equal(t, timeout+1, passesAt(1, 1000), "too little progress")
	require.Equal(t, 30+timeout+1, passesAt(100, 30), "a copy that stalls")
	require.Equal(t, maxCopiesPerWait+timeout+1, passesAt(data, 1000), "endless copies")
}
