package driver

import (
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

const (
	// maxLostKeys is the number of lost keys that a report or a log line names.
	maxLostKeys = 10
	// maxSearchedRecords is the number of unrepaired records up to which each report searches them
	// for these keys. With more, the names may be damageLogInterval old.
	maxSearchedRecords = 1000
	// damageLogInterval is the time between two summaries of the repairs.
	damageLogInterval = 5 * time.Second
	// lostLogInterval is the shortest time between two log lines about lost values.
	lostLogInterval = time.Minute
)

// lostKeys caches the first lost keys. Driver.mu protects it.
type lostKeys struct {
	keys []paxos.Key
	// expiry is by status.Monotonic.
	expiry time.Duration
}

func (l *lostKeys) current(v machine.View) []paxos.Key {
	switch counts, now := v.Damage(), status.Monotonic(); {
	case counts.Lost == 0:
		*l = lostKeys{}
	case counts.Unrepaired <= maxSearchedRecords || now >= l.expiry:
		*l = lostKeys{v.LostKeys(maxLostKeys), now + damageLogInterval}
	}
	return l.keys
}

// Integrity returns the state of the scrubs and of the repairs. If it shows a requested scrub as
// complete, it counts the damage that the scrub has found.
func (d *Driver) Integrity() (scrubs status.Scrubs, damage status.Damage) {
	s := d.scrubber.Load()
	if s != nil && d.Err() == nil {
		scrubs, damage.Incidents = s.report()
		damage.Unrepaired = s.disk.DamagedSegments() // first, because their lost records follow them
	}
	var keys []paxos.Key
	d.View(func(v machine.View) {
		counts := v.Damage()
		damage.Repaired, damage.Lost = counts.Repaired, counts.Lost
		damage.Unrepaired += counts.Unrepaired
		keys = d.lostKeys.current(v)
		if s != nil && v.HasLostState() {
			damage.LostState, scrubs.Overdue = s.lostState.Error(), false
		}
	})
	for _, key := range keys {
		damage.LostKeys = append(damage.LostKeys, d.listener.DescribeKey(key))
	}
	return scrubs, damage
}

// damageLog summarizes the repairs and the lost values in the log. Times are by status.Monotonic.
type damageLog struct {
	mu sync.Mutex
	// nextAt is the time of the next update, and repaired the count at the last one.
	nextAt   time.Duration
	repaired uint64
	// seenLost describes the lost values at the last update, and loggedLost in the last line.
	seenLost, loggedLost lostValues
	nextLostAt           time.Duration
}

// lostValues is the content of a log line about lost values.
type lostValues struct {
	count int
	keys  string
}

// logDamage updates the log if that is due.
func (d *Driver) logDamage() {
	l := &d.damageLog
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := status.Monotonic(); now >= l.nextAt {
		l.nextAt = now + damageLogInterval
		if _, damage := d.Integrity(); d.Err() == nil {
			l.update(d.Logger(), now, &damage)
		}
	}
}

// update logs what has changed. It logs lost values only if the last update had some too, because
// a node that has just started reaches no other.
func (l *damageLog) update(log *slog.Logger, now time.Duration, damage *status.Damage) {
	if damage.Repaired > l.repaired {
		log.Warn("repaired damaged records; if this recurs, replace the disk", "records", damage.Repaired-l.repaired,
			"unrepaired", damage.Unrepaired, "incidents", damage.Incidents)
	}
	lost := lostValues{damage.Lost, strings.Join(damage.LostKeys, ", ")}
	switch {
	case lost == l.loggedLost:
	case lost.count == 0:
		log.Info("no value is lost any more")
		l.loggedLost = lost
	case l.seenLost.count > 0 && now >= l.nextLostAt:
		log.Error("no reachable node has an intact copy of some values; start all nodes that are down, "+
			"or else restore, set or delete the keys", "values", lost.count, "first", lost.keys)
		l.loggedLost, l.nextLostAt = lost, now+lostLogInterval
	}
	l.repaired, l.seenLost = damage.Repaired, lost
}
