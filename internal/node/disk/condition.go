package disk

import (
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/disk/seglog"
)

// ScrubName is the side file that has the Condition, and the position of a running scrub. If it is
// missing or damaged, the record begins again.
const ScrubName = "paxoskv.scrub"

const (
	// conditionSavePeriod is the least time between two saves of a running store.
	conditionSavePeriod = 5 * time.Second
	// incidentPeriod is how long after the first finding of an incident others belong to it.
	incidentPeriod = time.Hour
	maxIncidents   = 16
)

// savedCondition is the content of the side file, in JSON.
type savedCondition struct {
	Condition
	// Log is the ID of the log, and Rest the part of it that the running scrub has not verified.
	Log  uint64
	Rest seglog.ScrubRange
	// scrubs counts those that have begun since the start.
	scrubs int
}

// conditionRecord keeps the Condition. It is safe for concurrent use.
type conditionRecord struct {
	file sideFile
	// saving is held during a save, so that an older state never overwrites a newer one.
	saving sync.Mutex

	// mu guards the following fields. It is never held during I/O.
	mu      sync.Mutex
	current savedCondition
	// isActive reports that the store may write the file.
	isActive, isChanged bool
	saved               time.Time
}

// read takes the record from the file if that belongs to a log, and else begins one.
func (r *conditionRecord) read(log uint64) {
	var c savedCondition
	isNew := json.Unmarshal(r.file.read(), &c) != nil || c.Log != log
	if isNew {
		c = savedCondition{Condition: Condition{Since: time.Now()}, Log: log}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.current, r.isChanged = c, isNew
}

// get returns the record. The caller must not modify its incidents.
func (r *conditionRecord) get() savedCondition {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

func (r *conditionRecord) change(f func(*savedCondition)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.current)
	r.isChanged = true
}

// addFinding counts a damaged place for the running scrub, also if a read has found it.
func (r *conditionRecord) addFinding(now time.Time) {
	r.change(func(c *savedCondition) {
		if !c.Running.Began.IsZero() {
			c.Running.Found++
		}
		if n := len(c.Incidents); n == 0 || now.Sub(c.Incidents[n-1]).Abs() >= incidentPeriod {
			c.Incidents = append(slices.Clip(c.Incidents[max(n+1-maxIncidents, 0):]), now)
		}
	})
}

func (r *conditionRecord) cancelScrub() {
	r.change(func(c *savedCondition) { c.Running = Scrub{} })
}

// activate allows saves, and saves what the start has changed.
func (r *conditionRecord) activate() {
	r.mu.Lock()
	r.isActive = true
	r.mu.Unlock()
	r.save()
}

func (r *conditionRecord) isSaveDue() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.isActive && r.isChanged && time.Since(r.saved) >= conditionSavePeriod
}

func (r *conditionRecord) saveIfDue() {
	if r.isSaveDue() {
		r.save()
	}
}

// save writes the record if it has changed. It ignores errors, which cost only the record.
func (r *conditionRecord) save() {
	r.saving.Lock()
	defer r.saving.Unlock()
	r.mu.Lock()
	c, isDue := r.current, r.isActive && r.isChanged
	if isDue {
		r.isChanged, r.saved = false, time.Now()
	}
	r.mu.Unlock()
	if value, err := json.Marshal(c); isDue && err == nil {
		_ = r.file.write(value)
	}
}

func (r *conditionRecord) close() {
	r.save()
	_ = r.file.close()
}
