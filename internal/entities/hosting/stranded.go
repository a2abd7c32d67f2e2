package hosting

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
)

// An entity is stranded if it is due to start without a request, and no host can run it. No caller
// gets an error then, so the host that checks its hint counts and logs it.

const (
	// strandedLogInterval is the minimum time between two log lines about stranded entities.
	strandedLogInterval = time.Minute
	// unhandledAlarmAge is how long an alarm must be due before a host without an alarm handler
	// counts it. Its entity may still run on another host.
	unhandledAlarmAge = 5 * time.Second
)

// strandedSet has the stranded entities that one listing of hints has found.
type strandedSet struct {
	mu sync.Mutex
	// versions has the version of each state, by id.
	versions map[string]uint64
}

func (s *strandedSet) add(id string, r *fenced.Snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.versions == nil {
		s.versions = make(map[string]uint64)
	}
	s.versions[id] = r.Version
}

// hintRange selects the hints of remembered entities, or those of alarms, by its first time.
type hintRange int

const rememberedHints, alarmHints hintRange = 0, firstAlarmTime

// strandedReport is the part of a mandate that counts its stranded entities.
type strandedReport struct {
	mu sync.Mutex
	// found has the result of the last complete listing of each hintRange.
	found [2]map[string]uint64
	// counted is the mandate's share of the gauge.
	counted int
}

// reportStranded replaces the stranded entities of a range.
func (m *mandate) reportStranded(of hintRange, found map[string]uint64) {
	const message = "no host can run entities that are due"
	h, r := m.host, &m.stranded
	r.mu.Lock()
	defer r.mu.Unlock()
	r.found[of] = found
	all := make(map[string]uint64)
	for _, versions := range r.found {
		maps.Copy(all, versions)
	}
	h.stats.Stranded.Add(int64(len(all) - r.counted))
	r.counted = len(all)
	if len(all) == 0 || !h.mayLog(message, strandedLogInterval) {
		return
	}
	id := slices.Min(slices.Collect(maps.Keys(all)))
	hint := "start a host with that version or a higher one"
	if h.members.Load().canRun(all[id]) {
		hint = "deploy the alarm handler on this host"
	}
	h.log().Warn(message, "entities", len(all), "id", id, "version", all[id], "hint", hint)
}

// countUnhandledAlarms replaces pollAlarms on a host without an alarm handler, as after the
// rollback of the code that has added one. It returns when ctx is canceled.
func (m *mandate) countUnhandledAlarms(ctx context.Context) {
	defer m.reportStranded(alarmHints, nil)
	repeatPass(ctx, m.host.published, func(bool) error {
		if !m.host.hasIndexState.Load() { // a kind that never had alarms needs no listing
			return nil
		}
		var stranded strandedSet
		overdue := m.host.now().Add(-unhandledAlarmAge).UnixMilli()
		err := m.visitHints(ctx, firstAlarmTime, overdue, func(id string, r *fenced.Snapshot) error {
			if r.Alarm.IsSet() && r.Alarm.At < overdue {
				stranded.add(id, r)
			}
			return nil
		})
		if err == nil {
			m.reportStranded(alarmHints, stranded.versions)
		}
		return err
	})
}

// isStranded reports whether no host may load a record, and none still runs its entity.
func (h *Host) isStranded(r *fenced.Snapshot) bool {
	return !h.members.Load().canRun(r.Version) && !h.isKnownLive(r.Owner)
}
