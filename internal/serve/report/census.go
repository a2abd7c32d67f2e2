package report

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

const (
	// A report starts a new census when the last one is censusRestFactor times as old as it took,
	// or has censusMaxAge.
	censusRestFactor = 20
	censusMaxAge     = 10 * time.Second
	// idleCensusMaxAge replaces them while the acceptor is unchanged. The status page, probes
	// and scrapes request reports all the time, and must not keep an idle node scanning its keys.
	idleCensusMaxAge = 30 * time.Minute
	// maxCensusWait is how long Current waits for a census.
	maxCensusWait = 250 * time.Millisecond
	// A census pauses after at least censusBatch keys, for several times as long as they took.
	censusBatch       = 500
	censusPausePerKey = 4 * time.Microsecond
)

// acceptorMark changes with every write, and with no read: hosts of entities poll all the time.
type acceptorMark uint64

func markOf(s *bucket.Store) (m acceptorMark) {
	s.Driver.View(func(v machine.View) { m = acceptorMark(v.Applied()) })
	return m
}

// census counts the keys in a node's acceptor. That scans every key, so it runs in the background,
// and only while reports are requested.
type census struct {
	mu sync.Mutex
	// running is nil, or is closed when the running census has finished.
	running chan struct{}
	result  censusResult
	// startedAt and finishedAt are the times of that result, and mark is that of its start.
	startedAt, finishedAt time.Time
	mark                  acceptorMark
	// syncs is the histogram of disk writes as of the last census that saw a write.
	syncs status.HistogramCounts
}

type censusResult struct {
	// keys is the number of live keys by bucket, and tied the number by the node whose failure
	// would erase them.
	keys, tied []status.Number
	usage      status.Census
	// sessions is the number of HTTP sessions by token name.
	sessions []status.Number
	// hosts are the first host keys of entities, and moreHosts is the number of the others.
	hosts     hostKeys
	moreHosts int
	// unhosted is the number of hints by kind, for kinds without a host key.
	unhosted []status.Number
	// singletons are the first locks of singletons, and moreSingletons is the number of the others.
	singletons     singletonLocks
	moreSingletons int
	// failingSingletons are the first singletons that keep failing.
	failingSingletons []status.FailingSingleton
	// messages and alarms describe the pending work of entities. It was still pending at validAt,
	// in Unix milliseconds.
	messages, alarms backlogs
	validAt          int64
	// isCounting reports that the next census is running.
	isCounting bool
	// syncTime is the median duration of the most recent disk writes.
	syncTime time.Duration
}

// censuses maps each running *bucket.Store for which a report was requested to its *census.
var censuses sync.Map

// censusOf returns the census of a store.
func censusOf(s *bucket.Store) *census {
	c, existed := censuses.LoadOrStore(s, new(census))
	if !existed {
		s.Driver.OnStop(func() { censuses.Delete(s) })
	}
	return c.(*census)
}

// latest returns the result of the last census, and starts a new one if that is too old.
func (c *census) latest(s *bucket.Store) censusResult {
	mark := markOf(s)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running == nil && c.isOutdated(mark) {
		c.running = make(chan struct{})
		go c.run(s, mark, c.result.messages.waits)
	}
	result := c.result
	result.validAt, result.isCounting = time.Now().UnixMilli(), c.running != nil
	if result.usage.Counted && c.hasChanged(mark) {
		result.usage.Age = time.Since(c.startedAt).Milliseconds() + 1
	}
	if mark != c.mark {
		result.validAt = c.startedAt.UnixMilli() // the work may have ended since
	}
	return result
}

// refresh starts a census if one is due, and waits for it unless the store is too large for that.
func (c *census) refresh(s *bucket.Store) {
	c.latest(s)
	c.mu.Lock()
	running, isQuick := c.running, c.finishedAt.Sub(c.startedAt) < maxCensusWait
	c.mu.Unlock()
	if running == nil || !isQuick {
		return
	}
	select {
	case <-running:
	case <-time.After(maxCensusWait):
	}
}

func (c *census) isOutdated(current acceptorMark) bool {
	age := time.Since(c.finishedAt)
	rest := min(censusRestFactor*c.finishedAt.Sub(c.startedAt), censusMaxAge)
	return age >= idleCensusMaxAge || age >= rest && c.hasChanged(current)
}

// hasChanged reports whether a new census would have another result.
func (c *census) hasChanged(current acceptorMark) bool {
	now := time.Now()
	return current != c.mark || c.result.messages.hasChanged(now) || c.result.alarms.hasChanged(now)
}

// scanPaced calls scan for each hash slot until ctx is done. scan returns its number of keys. It
// holds the lock of the state machine, so without pauses each step of a request would wait for it.
func scanPaced(ctx context.Context, scan func(slot int) int) {
	scanned := 0
	for slot := range paxos.Slots {
		scanned += scan(slot)
		if scanned < censusBatch {
			continue
		}
		if !sleep.For(ctx, time.Duration(scanned)*censusPausePerKey) {
			return
		}
		scanned = 0
	}
}

// run scans the keys, and stores the result.
func (c *census) run(s *bucket.Store, mark acceptorMark, earlier waits) {
	startedAt := time.Now()
	keys, tied, sessions := make(map[string]int64), make(map[string]int64), make(map[string]int64)
	var hosts hostKeys
	var singletons singletonKeys
	var failures failureKeys
	var hints hintCount
	var stored usage
	messages := newMessageCount(startedAt.UnixMilli(), earlier)
	alarms := newAlarmCount(startedAt.UnixMilli())
	count := func(v machine.View, key paxos.Key, ties []paxos.Tie, valueBytes int) {
		name := bucket.BucketNameOf(key)
		keys[name]++
		if name != "" { // unlike the store's own keys
			stub := paxos.Entry{Ties: ties, StubBytes: uint32(valueBytes)}
			stored.add(name, bucket.TermOf(key), paxos.StoredBytes(key, &stub))
		}
		if paxos.Deadline(ties) != paxos.Forever { // every session has one
			if id, isSession := coord.SessionIDOf(bucket.TermOf(key)); isSession {
				sessions[coord.DescribeSession(id, v.Entry(key)).TokenName]++
			}
		}
		if name == bucket.DefaultBucket && slices.ContainsFunc(ties, hasNode) { // unlike a record, a host key is a lock
			hosts.add(key)
			singletons.add(key)
			failures.add(key, ties)
		} else if name == bucket.DefaultBucket {
			encoded := bucket.TermOf(key)
			hints.add(encoded)
			messages.add(encoded)
			alarms.add(encoded, valueBytes)
		}
		for i, tie := range ties {
			sameNode := func(other paxos.Tie) bool { return other.Node == tie.Node }
			if hasNode(tie) && !slices.ContainsFunc(ties[:i], sameNode) {
				tied[tie.Node]++
			}
		}
	}
	scanPaced(s.Driver.Context(), func(slot int) (scanned int) {
		s.Driver.View(func(v machine.View) {
			v.EachStored(slot, func(key paxos.Key, ties []paxos.Tie, valueBytes int) {
				count(v, key, ties, valueBytes)
				scanned++
			})
		})
		return scanned
	})
	countedMessages, countedAlarms := finishCount(messages.finish, s), finishCount(alarms.finish, s)
	locks, moreLocks := singletons.first()
	failing := failures.failing(s)
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.running)
	c.running, c.startedAt, c.finishedAt, c.mark = nil, startedAt, time.Now(), mark
	c.result.usage = stored.result()
	c.result.keys, c.result.tied, c.result.sessions = sortedNumbers(keys), sortedNumbers(tied), sortedNumbers(sessions)
	c.result.hosts, c.result.moreHosts = hosts.first()
	c.result.singletons, c.result.moreSingletons, c.result.failingSingletons = locks, moreLocks, failing
	c.result.unhosted, c.result.messages, c.result.alarms = hints.unhosted(hosts), countedMessages, countedAlarms
	syncs := s.Driver.Stats.SyncTime.Read()
	if recent := syncs.Since(c.syncs); recent.Total() > 0 {
		c.syncs, c.result.syncTime = syncs, recent.Quantile(0.5)
	}
}

// hasNode reports whether a tie is to a node or a process.
func hasNode(tie paxos.Tie) bool { return tie.Node != "" }
