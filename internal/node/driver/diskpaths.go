package driver

import (
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/internal/node/disk"
)

// A node whose files were removed, moved or replaced behaves as if its disk hung: it acknowledges
// no write, and recovers if the files are moved back. It does not stop, because it may have the
// last copy of the keys, and a service manager would start it again with an empty directory.

// pathCheckInterval is the time between two checks of the files by a node that does not write.
const pathCheckInterval = time.Second

// watchFiles requests a probe whenever a file is not in place, and a reclaim whenever that is
// useful, until the driver stops. It runs beside the committer, so that a hung file system does not
// block the committer outside the watchdog.
func (c *committer) watchFiles() {
	for c.awaitPathCheck() {
		if checkPaths(c.disk) != nil {
			wakeUp(c.probes)
		} else if c.needsReclaim() {
			wakeUp(c.reclaims)
		}
	}
}

// awaitPathCheck waits for pathCheckInterval. It returns false if the driver stops first.
func (c *committer) awaitPathCheck() bool {
	select {
	case <-c.stop:
		return false
	case <-time.After(pathCheckInterval):
		return true
	}
}

func checkPaths(s disk.Store) error {
	if p, ok := s.(disk.Prober); ok {
		return p.CheckPaths()
	}
	return nil
}

// awaitFiles returns err, the result of an operation on the disk. After disk.ErrMissing it waits
// until the files are in place again or the driver stops, and returns the result of the last probe.
func (c *committer) awaitFiles(err error) error {
	for errors.Is(err, disk.ErrMissing) {
		c.reportMissing(err)
		if !c.awaitPathCheck() {
			break
		}
		err = probe(c.disk)
	}
	return err
}

// reportMissing marks the disk as stalled by a missing file, and logs each new cause.
func (c *committer) reportMissing(err error) {
	h := &c.health
	h.mu.Lock()
	changed := h.missing != err.Error()
	h.stalled, h.missing = true, err.Error()
	h.notifyWaiters()
	h.mu.Unlock()
	if changed {
		c.driver.Logger().Error("a file of the data directory is missing, so this node cannot vote; move the file back, "+
			`or see "Missing files" in docs/operating/disk-failure.md before you restart any node`, "err", err)
		c.driver.NotifyChange()
	}
}

// LacksFiles reports whether an operation on the disk waits for a missing file.
func (d *Driver) LacksFiles() bool {
	c := d.committer()
	if c == nil {
		return false
	}
	c.health.mu.Lock()
	defer c.health.mu.Unlock()
	return c.health.missing != ""
}
