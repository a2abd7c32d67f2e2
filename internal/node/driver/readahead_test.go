package driver

import (
	"errors"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// manyWrites is the number of short writes that fill all batches several times.
const manyWrites = 3 * loadBatches * loadBatchBytes / paxos.MinWeight

// loadOf returns a load of numbered writes, which ends with the result of end.
func loadOf(count int, end func() error) func(func(paxos.Write)) error {
	return func(f func(paxos.Write)) error {
		for i := range count {
			f(paxos.Write{Kind: paxos.WritePromise, Record: paxos.KeyRecord{Key: paxos.Key(strconv.Itoa(i))}})
		}
		return end()
	}
}

func TestReadAheadKeepsTheOrderAndTheError(t *testing.T) {
	for _, count := range []int{0, 1, manyWrites} {
		for _, failure := range []error{nil, errors.New("unreadable")} {
			applied := 0
			err := readAhead(loadOf(count, func() error { return failure }), func(w paxos.Write) {
				require.Equal(t, strconv.Itoa(applied), string(w.Record.Key))
				applied++
			})
			require.Equal(t, failure, err)
			require.Equal(t, count, applied)
		}
	}
}

func TestPanicOfReadingIsThatOfTheCaller(t *testing.T) {
	defer func() { require.Contains(t, recover(), "a broken reader") }()
	_ = readAhead(loadOf(manyWrites, func() error { panic("a broken reader") }), func(paxos.Write) {})
}

// The driver closes the store after a panic, which it must not do during Load.
func TestPanicOfApplyingAwaitsTheReader(t *testing.T) {
	hasEnded := false
	load := loadOf(manyWrites, func() error { hasEnded = true; return nil })
	require.PanicsWithValue(t, "a broken machine", func() {
		_ = readAhead(load, func(paxos.Write) { panic("a broken machine") })
	})
	require.True(t, hasEnded)
}
