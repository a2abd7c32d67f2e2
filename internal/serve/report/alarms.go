package report

import (
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Members count the alarms of entities by their hints. The key of a hint has the kind and the time
// of the next attempt, and the size of its value shows whether it has a failure. A host of release
// 0.6 counts failures only in the record, so a census also reads the records of the next alarms.

const (
	// hintPositionBytes is the size of the binary in the key of a hint, which begins with its time.
	hintPositionBytes = 16
	// plainHintBytes is the size of the encoded entitykey.HintValue.
	plainHintBytes = 3
	// maxAlarmBackoff is the longest time between two attempts of a failing alarm.
	maxAlarmBackoff = time.Minute
)

// alarmCount counts the alarms of each kind during a census. Times are Unix milliseconds.
type alarmCount struct {
	now   int64
	kinds map[string]*kindAlarms
	// next has the first hints without a failure, of all kinds.
	next firstKeys
	// changesAt is when the next alarm becomes due.
	changesAt int64
}

// kindAlarms is the count of one kind.
type kindAlarms struct {
	backlog
	// oldest is the key of the hint with dueSince.
	oldest term.Raw
	// failing is a sample of the hints with a failure. It is ranked by a hash of the id, so that
	// the example in a report does not change with each attempt.
	failing firstKeys
}

func newAlarmCount(now int64) *alarmCount {
	return &alarmCount{now: now, kinds: make(map[string]*kindAlarms), changesAt: never}
}

// add counts a key of the default bucket, if it is the hint of an alarm.
func (c *alarmCount) add(key term.Raw, valueBytes int) {
	if !entitykey.IsHintKey(key) {
		return
	}
	kind, position, id := peekPosition(key, hintPositionBytes)
	if position == nil {
		return
	}
	wake := int64(binary.BigEndian.Uint64(position))
	if wake <= 0 { // a remembered entity
		return
	}
	k := c.kinds[string(kind)]
	if k == nil {
		if len(c.kinds) == maxTallied {
			return
		}
		k = &kindAlarms{backlog: newBacklog(string(kind))}
		c.kinds[string(kind)] = k
	}
	k.Pending++
	switch {
	case valueBytes > plainHintBytes:
		k.Failing, k.failingSince = k.Failing+1, min(k.failingSince, wake)
		k.failing.add(int64(crc32.ChecksumIEEE(id)), key)
		return
	case wake > c.now:
		c.changesAt = min(c.changesAt, wake)
	default:
		k.Due++
		if wake < k.dueSince {
			k.dueSince, k.oldest = wake, key
		}
	}
	if wake <= c.now+maxAlarmBackoff.Milliseconds() {
		c.next.add(wake, key)
	}
}

// finish ends the count. It returns the kinds with failing alarms, and then those whose due alarms
// have waited longest.
func (c *alarmCount) finish(r replica) backlogs {
	c.inspectRecords(r)
	kinds := slices.DeleteFunc(slices.Collect(maps.Values(c.kinds)), func(k *kindAlarms) bool { return k.Failing+k.Due == 0 })
	slices.SortFunc(kinds, func(a, b *kindAlarms) int {
		return cmp.Or(cmp.Compare(min(b.Failing, 1), min(a.Failing, 1)), cmp.Compare(a.dueSince, b.dueSince), cmp.Compare(a.Kind, b.Kind))
	})
	result := backlogs{changesAt: c.changesAt, hasWork: len(c.kinds) > 0}
	for _, k := range kinds[:min(len(kinds), maxBacklogs)] {
		k.inspectHints(r)
		result.kinds = append(result.kinds, k.backlog)
	}
	return result
}

// inspectRecords counts the failing alarms whose hints have no failure. They stay counted as due,
// if they are, because the next due alarm of their kind is unknown.
func (c *alarmCount) inspectRecords(r replica) {
	for _, next := range c.next {
		kind, hint, isHint := entitykey.ParseHintKey(next.key)
		k := c.kinds[string(kind)]
		if !isHint || k == nil {
			continue
		}
		if alarm := alarmOf(kind, hint, r); alarm.Failures > 0 {
			k.Failing++
			k.addFailure(hint.ID, entitykey.Failure{Failures: alarm.Failures}, alarm.At)
		}
	}
}

// inspectHints finds the examples of a kind.
func (k *kindAlarms) inspectHints(r replica) {
	if hint, isHint := entitykey.ParseHint(k.oldest); isHint {
		k.Oldest = workItem(hint.ID, entitykey.Failure{})
	}
	slices.SortFunc(k.failing, compareRank)
	for _, failing := range k.failing {
		kind, hint, isHint := entitykey.ParseHintKey(failing.key)
		if !isHint {
			continue
		}
		failure, isFailing := entitykey.ParseHintValue(r.value(failing.key))
		if !isFailing {
			continue
		}
		k.addFailure(hint.ID, failure, cmp.Or(alarmOf(kind, hint, r).At, hint.Wake))
		if failure.Failures >= status.PersistentFailures {
			return
		}
	}
}

// alarmOf returns the alarm that a hint stands for. It returns zero unless the record is in memory,
// because a state may be large.
func alarmOf(kind etf.Atom, hint entitykey.Hint, r replica) entitykey.Alarm {
	record, err := entitykey.ParseRecord(r.cachedValue(entitykey.RecordKey(kind, hint.ID)))
	if err != nil || record.Alarm.Hint(hint.ID) != hint {
		return entitykey.Alarm{}
	}
	return record.Alarm
}
