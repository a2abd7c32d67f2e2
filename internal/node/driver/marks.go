package driver

import (
	"errors"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// saveMarksDelay is how long changed marks wait before they are saved, so that many commits share
// one write.
const saveMarksDelay = 20 * time.Millisecond

// marksSaver saves the marks and the capabilities of the members beside the committer, so that no
// commit waits for them.
type marksSaver struct {
	// Driver.mu protects these fields. view outlives the state machine, for the last save.
	view      machine.View
	tried     sideVersions // at the last save
	scheduled bool

	// saving orders the saves, and protects the fields below.
	saving  sync.Mutex
	failing bool
	// durableCapabilities is the version of the capabilities that are on disk.
	durableCapabilities uint64
}

// sideVersions are the versions of what a marksSaver saves.
type sideVersions struct{ marks, capabilities uint64 }

func sideVersionsOf(v machine.View) sideVersions {
	return sideVersions{v.MarksVersion(), v.CapabilitiesVersion()}
}

// followMember schedules a save if the marks or the capabilities have changed, and publishes the
// member ID if the node has rejoined. It is called after each step, with mu held.
func (c *committer) followMember(n *machine.Node) {
	if id := c.driver.id.Load(); id.member != n.View().Self() {
		c.driver.id.Store(&identity{n.View().Self(), id.proposer})
	}
	if m := &c.marks; !m.scheduled && m.tried != sideVersionsOf(n.View()) {
		m.view, m.scheduled = n.View(), true
		time.AfterFunc(saveMarksDelay, c.saveMarks)
	}
}

// saveMarks saves the marks, and the capabilities if they have changed, if a save is scheduled. A
// failure matters only after a restart, so the node continues, and tries again with the next save.
func (c *committer) saveMarks() {
	m := &c.marks
	m.saving.Lock()
	defer m.saving.Unlock()
	c.driver.mu.Lock()
	if !m.scheduled {
		c.driver.mu.Unlock()
		return
	}
	saved := m.view.SavedMarks()
	versions := sideVersionsOf(m.view)
	m.tried = versions
	capabilities := m.view.SavedCapabilities()
	c.driver.mu.Unlock()

	err := c.disk.SaveMarks(saved)
	if err == nil && m.durableCapabilities != versions.capabilities {
		err = c.disk.SaveCapabilities(capabilities)
	}
	if err == nil {
		m.durableCapabilities = versions.capabilities
	}
	if err != nil && !m.failing && !errors.Is(err, disk.ErrClosed) {
		c.driver.Logger().Warn("cannot save the marks or the capabilities of the members; after a restart this node may miss "+
			"a rollback of another member, or refuse transactions while one is down", "err", err)
	}
	m.failing = err != nil

	// The next save is scheduled only now, so that a hung disk blocks one goroutine.
	c.driver.mu.Lock()
	defer c.driver.mu.Unlock()
	m.scheduled = m.tried != sideVersionsOf(m.view)
	if m.scheduled {
		time.AfterFunc(saveMarksDelay, c.saveMarks)
	}
}
