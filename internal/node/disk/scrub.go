package disk

import (
	"errors"
	"io/fs"
	"slices"
	"time"
)

// BeginScrub implements Repairer.
func (s *disk) BeginScrub() {
	if s.isAwaitingID() {
		return
	}
	rest, unrepaired := s.log.BeginScrub()
	s.condition.change(func(c *savedCondition) {
		c.Running, c.Rest = Scrub{Began: time.Now(), Found: unrepaired}, rest
		c.scrubs++
	})
}

// Scrub implements Repairer.
func (s *disk) Scrub() error {
	before := s.condition.get()
	if before.Running.Began.IsZero() || s.isAwaitingID() {
		return nil
	}
	if before.Rest.From == 0 {
		s.anchor.file.Evict(0, anchorBytes)
		if err := s.verifyAnchor(); errors.Is(err, fs.ErrClosed) {
			return ErrClosed
		} else if err != nil {
			return wrapError(s.path, err)
		}
	}
	rest, verified, err := s.log.Scrub(before.Rest)
	if err != nil {
		return wrapError(s.path, err)
	}
	s.condition.change(func(c *savedCondition) {
		if c.scrubs != before.scrubs { // another one has begun
			return
		}
		c.Rest, c.Running.Verified = rest, c.Running.Verified+verified
		if rest.IsEmpty() {
			c.Running.Ended = time.Now()
			c.Completed, c.Running = c.Running, Scrub{}
		}
	})
	s.condition.saveIfDue()
	return nil
}

// DamagedSegments implements Repairer.
func (s *disk) DamagedSegments() int {
	if s.isAwaitingID() {
		return 0
	}
	return s.log.DamagedSegments()
}

// Condition implements Repairer.
func (s *disk) Condition() Condition {
	c := s.condition.get()
	c.Incidents = slices.Clone(c.Incidents)
	if s.isAwaitingID() {
		c.Running = Scrub{}
	}
	if !c.Running.Began.IsZero() {
		c.Running.Remaining = s.log.Unscrubbed(c.Rest)
	}
	return c.Condition
}
