package seglog

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
)

// This file compares a running log with the model of its schedule.

func (s *schedule) onWarning(err error) {
	if !s.hasFaults || errors.Is(err, fault.ErrDamaged) {
		s.t.Fatalf("a warning without a cause: %v", err)
	}
}

func (s *schedule) onReplace(offered []Replaced) {
	if s.fs.HasCrashed() {
		s.replaced = nil
		return
	}
	for _, r := range offered {
		record := r.Read()
		require.NotNil(s.t, record, "an offered record is unreadable")
		i := slices.IndexFunc(s.replaced, func(old Record) bool { return old.Name == r.Name && old.Value == record.Value })
		require.NotEqual(s.t, -1, i, "an offered record was not replaced")
		s.replaced = slices.Delete(s.replaced, i, i+1)
		s.seen["a replaced record is offered"]++
	}
}

// checkReads compares all kinds of reads with the model.
func (s *schedule) checkReads() {
	want := s.possible[0]
	found, err := collect(s.log, s.log.Each)
	require.NoError(s.t, err)
	require.Empty(s.t, found.differenceFrom(want), "a read is wrong")
	require.Equal(s.t, len(want.records) == 0, s.log.IsEmpty())

	for key := range s.keys {
		r, err := get(s.log, keyName(key))
		if wanted, exists := want.records[keyName(key)]; err != nil || exists != (r != nil) || exists && *r != wanted {
			s.t.Fatalf("a read is wrong for key %d: %v", key, err)
		}
	}
	for _, old := range s.replaced[max(0, len(s.replaced)-10):] {
		isFound := false
		require.NoError(s.t, s.log.Versions([]Name{old.Name}, func(_ int, r *Record) (bool, error) {
			isFound = r.Name == old.Name && r.Value == old.Value
			return isFound, nil
		}))
		require.True(s.t, isFound, "a replaced record is lost before it is offered")
	}
}

// checkAccounting compares what the log has counted with what a start counts.
func (s *schedule) checkAccounting() {
	o := s.options
	o.FS = s.fs.Clone(0)
	fresh, _ := s.loadPossible(o)
	require.Equal(s.t, accountsOf(fresh), accountsOf(s.log), "the accounting is wrong")
	space := s.log.Space()
	require.Equal(s.t, s.possible[0].size(s.log), space.Used, "the accounting is wrong")
	if !s.hasFaults && s.maxOpenFiles == 0 {
		require.Equal(s.t, s.fs.Used(), space.Files, "the accounting of the files is wrong")
	}
}

func accountsOf(l *Log) (lines []string) {
	lines = append(lines, fmt.Sprintf("%+v; end %d, live %d, kills %d; %v", l.header, l.usage.end, l.usage.live, l.usage.kills, l.longValues))
	for _, g := range l.segments {
		kills := maps.Clone(g.killsByTarget)
		maps.DeleteFunc(kills, func(_ uint32, count int32) bool { return count == 0 })
		lines = append(lines, fmt.Sprintf("segment %d: end %d, live %d, kills %d %v", g.number, g.end, g.live, g.kills, kills))
	}
	return lines
}
