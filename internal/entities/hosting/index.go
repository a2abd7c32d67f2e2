package hosting

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/fenced"
	"github.com/paxoskv/paxoskv/internal/entities/hosting/lifecycle"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// This file starts the entities whose hints are due: remembered ones in passes, and those with
// alarms in polls.

const (
	// minPassInterval is the shortest time between periodic passes.
	minPassInterval = 10 * time.Second
	// passIntervalFactor is that time in durations of the last pass, which bounds the share of
	// passes in the host's time.
	passIntervalFactor = 100
	// passRetryDelay is the delay before a failed pass is repeated.
	passRetryDelay = time.Second

	// alarmPollInterval is the time between polls.
	alarmPollInterval = time.Second
	// alarmLookahead is how early a poll starts an entity, whose instance awaits the exact time.
	alarmLookahead = 1500 * time.Millisecond
	// maxAlarmStarts limits the entities that polls are starting.
	maxAlarmStarts = 8 * maxConcurrent

	// firstAlarmTime separates the hints of alarms from those of remembered entities.
	firstAlarmTime = 1
)

// repeatPass calls pass at once, after each signal, and periodically, until ctx is canceled.
func repeatPass(ctx context.Context, changed signal, pass func(periodic bool) error) {
	changed.send() // the previous mandate may have taken the signal
	for delay := minPassInterval; ; {
		periodic := false
		select {
		case <-changed:
		case <-time.After(delay + rand.N(delay/10)):
			periodic = true
		case <-ctx.Done():
			return
		}
		began := time.Now()
		delay = passRetryDelay
		if pass(periodic) == nil {
			delay = max(minPassInterval, passIntervalFactor*time.Since(began))
		}
	}
}

// restartRemembered starts the absent remembered entities until ctx is canceled. Another live owner
// usually moves an entity itself, so only a periodic pass includes those.
func (m *mandate) restartRemembered(ctx context.Context) {
	defer m.reportStranded(rememberedHints, nil)
	repeatPass(ctx, m.host.freed, func(periodic bool) error {
		return m.startHinted(ctx, 0, firstAlarmTime, func(id string, r *fenced.Snapshot) error {
			if !periodic && r.Owner != m.owner && m.host.isKnownLive(r.Owner) {
				return nil
			}
			return m.startDue(ctx, id, r)
		})
	})
}

// pollAlarms starts the entities whose alarms are almost due, until ctx is canceled.
func (m *mandate) pollAlarms(ctx context.Context) {
	h := m.host
	defer m.reportStranded(alarmHints, nil)
	// A slow Init must not delay the next poll.
	var hasFailed atomic.Bool
	inBackground := boundedGo(maxAlarmStarts)
	start := func(id string, r *fenced.Snapshot) error {
		inBackground(func() {
			if m.startDue(ctx, id, r) != nil {
				hasFailed.Store(true)
			}
		})
		return nil
	}

	h.poll(ctx, hintOverlap, &hasFailed, func(from, to int64) error { return m.startHinted(ctx, from, to, start) })
}

// poll calls list about once a second with a range of times, until ctx is canceled. The keys of
// hints and of messages both sort by time. hasFailed makes the next poll a full one.
func (h *Host) poll(ctx context.Context, overlap time.Duration, hasFailed *atomic.Bool, list func(from, to int64) error) {
	plan := pollPlan{overlap: overlap}
	var placement *members
	for ctx.Err() == nil {
		began, now, current := time.Now(), h.now(), h.members.Load()
		from := plan.begin(now, hasFailed.Swap(false) || current != placement)
		err := list(from, now.Add(alarmLookahead).UnixMilli())
		took := time.Since(began)
		if err != nil {
			hasFailed.Store(true)
		} else if from == firstAlarmTime {
			plan.endFull(took)
		}
		placement = current
		sleep.For(ctx, max(alarmPollInterval-took, alarmPollInterval/4))
	}
}

// startHinted is visitHints that reports the stranded entities, if it has read a whole range.
func (m *mandate) startHinted(ctx context.Context, from, to int64, start func(id string, r *fenced.Snapshot) error) error {
	var stranded strandedSet
	err := m.visitHints(ctx, from, to, func(id string, r *fenced.Snapshot) error {
		if m.host.isStranded(r) {
			stranded.add(id, r)
		}
		return start(id, r)
	})
	if from <= firstAlarmTime && (err == nil || stranded.versions != nil) {
		m.reportStranded(hintRange(from), stranded.versions)
	}
	return err
}

// visitHints starts the entities of the hints from one time to before another, or deletes the
// hints. It reads only those that are this host's task.
func (m *mandate) visitHints(ctx context.Context, from, to int64, start func(id string, r *fenced.Snapshot) error) error {
	h := m.host
	all, prefixErr := bucket.WithPrefix(entitykey.HintsOf(h.kind))
	after, afterErr := m.bucket.Key(entitykey.BeforeHints(h.kind, from))
	before, beforeErr := m.bucket.Key(entitykey.BeforeHints(h.kind, to))
	if err := errors.Join(prefixErr, afterErr, beforeErr); err != nil {
		return err
	}
	own := all.Where(func(key string) bool {
		hint, ok := entitykey.ParseHint(term.Raw(key))
		return ok && m.mustCheck(hint)
	})
	return forEach(bucket.Between(ctx, m.bucket, own, after, before), func(e watch.Event) error {
		hint, _ := entitykey.ParseHint(bucket.TermOf(e.Key))
		r, err := m.records.CheckHint(hint, e.Entry.Rev)
		if r == nil {
			return err
		}
		return start(hint.ID, r)
	})
}

// mustCheck reports whether a due hint is that of an absent entity that belongs on this host, or
// will not be handled by its instance on this host.
func (m *mandate) mustCheck(hint entitykey.Hint) bool {
	h := m.host
	h.mu.Lock()
	e := m.entities[hint.ID]
	if e == nil || e.isTooNew { // a hosted entity in backoff must not hide a stranded entity
		h.unlock()
		return h.members.Load().place(hint.ID, anyVersion) == h.self
	}
	defer h.unlock()
	if e.instance == nil || !hint.IsAlarm() {
		return false
	}
	e.instance.arm() // the estimate of the time may have changed since its timer was started
	return !h.alarms || e.record.Meta().Alarm.Hint(hint.ID) != hint
}

// startDue starts the entity of a record that has just been read. If a restore has replaced the
// record of a running instance, it stops that instead, and the next poll starts a successor.
func (m *mandate) startDue(ctx context.Context, id string, r *fenced.Snapshot) error {
	h := m.host
	in := m.instanceOf(id)
	switch {
	case in != nil && in.record.Precedes(r.Entry.Rev):
		in.entity.report(lifecycle.Evicted)
	case in != nil, !h.members.Load().canRun(r.Version):
	case !h.restart(ctx, id, &r.Entry):
		return ErrUnavailable
	}
	return nil
}

// instanceOf returns the instance of an entity, or nil. It takes the mutex.
func (m *mandate) instanceOf(id string) *Instance {
	m.host.mu.Lock()
	defer m.host.unlock()
	if e := m.entities[id]; e != nil {
		return e.instance
	}
	return nil
}

// forEach calls visit for a bounded number of entries at a time, also after an error of visit.
func forEach(entries iter.Seq2[watch.Event, error], visit func(watch.Event) error) error {
	var visits errgroup.Group
	visits.SetLimit(maxConcurrent)
	for e, err := range entries {
		if err != nil {
			return errors.Join(err, visits.Wait())
		}
		visits.Go(func() error { return visit(e) })
	}
	return visits.Wait()
}
