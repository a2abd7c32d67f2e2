package disk

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

var _ Repairer = (*disk)(nil)

// onDamage logs and records a finding. It may be called concurrently with any method.
func (s *disk) onDamage(cause error) {
	s.warnings.log(s.logger, "the data directory is damaged, and the node repairs it; replace the disk if this recurs", wrapError(s.path, cause))
	s.condition.addFinding(time.Now())
}

// TakeDamage implements Repairer.
func (s *disk) TakeDamage() Damage {
	if found := s.log.TakeDamage(); found != nil {
		return damage{found}
	}
	return nil
}

// damage translates the names of damaged records.
type damage struct{ *seglog.Damage }

func (d damage) Values() (keys []paxos.Key) {
	for _, name := range d.Damage.Values {
		keys = append(keys, paxos.Key(name.Key))
	}
	slices.Sort(keys)
	return slices.Compact(keys) // a vote and a provisional vote may both be damaged
}

func (d damage) MayHaveLost(key paxos.Key) bool {
	return slices.ContainsFunc([]seglog.Kind{kindVote, kindPromise, kindProvisional}, func(kind seglog.Kind) bool {
		return d.Damage.MayHaveLost(nameOf(kind, key))
	})
}

func (d damage) MayHaveLostSlot(slot int) bool { return d.Damage.MayHaveLost(slotName(slot)) }

// A store logs at most maxWarnings in a warningPeriod, so that a dying disk does not flood the log.
const maxWarnings, warningPeriod = 10, time.Minute

// warningLimit limits the rate of warnings.
type warningLimit struct {
	mu sync.Mutex
	// logged counts the warnings since began, and omitted those since the last logged one.
	began           time.Time
	logged, omitted int
}

func (w *warningLimit) log(logger *slog.Logger, message string, err error) {
	omitted, isAllowed := w.admit(time.Now())
	switch {
	case isAllowed && omitted > 0:
		logger.Warn(message, "err", err, "omitted", omitted)
	case isAllowed:
		logger.Warn(message, "err", err)
	}
}

func (w *warningLimit) admit(now time.Time) (omitted int, isAllowed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.began) >= warningPeriod {
		w.began, w.logged = now, 0
	}
	if w.logged == maxWarnings {
		w.omitted++
		return 0, false
	}
	omitted, w.logged, w.omitted = w.omitted, w.logged+1, 0
	return omitted, true
}
