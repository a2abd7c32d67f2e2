package driver

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/status"
)

// identity is who the node is: as a member, which stays the same over restarts if it has
// a disk, and as this start of it, which its proposer uses.
type identity struct{ member, proposer paxos.NodeID }

// Self is the node's identity as a member.
func (d *Driver) Self() paxos.NodeID { return d.id.Load().member }

// ProposerID is its identity as a proposer, which is new for each start.
func (d *Driver) ProposerID() paxos.NodeID { return d.id.Load().proposer }

// drawIncarnation draws the incarnation of a start; later starts get higher ones.
func drawIncarnation() uint64 {
	return uint64(time.Now().UnixMilli())<<16 | uint64(rand.Uint32N(1<<16))
}

// OpenStorage opens the data of a node in a directory, for Options.Storage, and creates
// it if it is missing. It returns the errors of package disk.
func OpenStorage(dir, node string) (disk.Store, error) {
	d, err := disk.Open(dir, node, drawIncarnation())
	if err != nil {
		return nil, err
	}
	return &storage{d, sync.OnceValue(d.Close)}, nil
}

// storage can be closed by the store and, since that may never begin, by whoever opened it.
type storage struct {
	disk.Store
	close func() error
}

func (s *storage) Close() error { return s.close() }

func (s *storage) Probe() error { return probe(s.Store) }

// committer writes to the disk. Outputs of the replica are carried out only after the
// writes that they depend on are durable. Writes that gather during another write are
// written together, for all keys.
type committer struct {
	driver *Driver
	disk   disk.Store
	// wake says that there is something to write. stop is closed when the node has ended.
	wake, stop chan struct{}
	// probes requests a test of the disk.
	probes chan struct{}
	// closed is closed when the disk is. ended is closed then too, or when the disk hangs after the node has stopped.
	closed, done chan struct{}
	health       diskHealth
	marks        marksSaver
}

// startMachine makes the replica of a node, from the disk if there is one. If the disk cannot be
// read, the store ends, but begin returns no error: ergo would wait for ever for an
// application that does not start.
func (d *Driver) startMachine(o Options, creation uint32) {
	var err error
	unused := false // the storage
	made := make(chan struct{})
	d.submit(input{run: func(b *batch) {
		defer close(made) // even if build panics
		if d.Err() == nil && d.core == nil {
			err = d.createMachine(o, creation, &b.out)
		}
		unused = d.disk == nil && o.Storage != nil
	}}, false)
	<-made
	if unused { // the store has ended before
		d.closeDisk(o.Storage)
	}
	if err != nil {
		d.Fail(fmt.Errorf("the data directory cannot be used: %w", err))
	}
}

// createMachine makes the node, from the disk if there is one. It is called with mu held.
func (d *Driver) createMachine(o Options, creation uint32, out *paxos.Output) error {
	if o.DataDir != "" {
		var err error
		if o.Storage, err = OpenStorage(o.DataDir, d.name); err != nil {
			return err
		}
	}
	d.opts = o
	d.startedAt.Store(monotonic())
	if o.Storage != nil {
		d.disk = &committer{driver: d, disk: o.Storage, wake: make(chan struct{}, 1), stop: make(chan struct{}),
			probes: make(chan struct{}, 1), closed: make(chan struct{}), done: make(chan struct{})}
		context.AfterFunc(d.ctx, d.disk.awaitClose)
		go d.disk.run() // it closes the disk at the end, whatever becomes of the node
		return d.loadMachine(o, creation, out)
	}
	d.core = machine.NewNode(d.Self(), creation, o.Size, rand.Uint64(), o.Timing)
	d.watches = watch.Attach(d.core, d.watchOptions())
	d.syncUnconnected(d.core, out)
	return nil
}

// loadMachine makes the node from the disk.
func (d *Driver) loadMachine(o Options, creation uint32, out *paxos.Output) error {
	self := o.Storage.Self()
	if self.Name != d.name {
		return fmt.Errorf("%w: it belongs to %s, but this node is %s", disk.ErrOtherNode, self.Name, d.name)
	}
	n := machine.NewNode(self, creation, o.Size, rand.Uint64(), o.Timing)
	n.EnablePersistence()
	if err := o.Storage.Load(n.Load); err != nil {
		return err
	}
	for tie := range n.View().Ties() {
		if tie.Node == d.name && tie.Creation == creation {
			return fmt.Errorf("%w: %d", status.ErrSameCreation, creation)
		}
	}
	proposerID := paxos.NodeID{Name: d.name, Incarnation: o.Storage.Incarnation()}
	d.id.Store(&identity{self, proposerID})
	d.core, d.watches = n, watch.Attach(n, d.watchOptions())
	d.updateMonitor(monitoredTies(n.View()))
	n.Resume(now(), proposerID, o.Storage.Runs(), o.Storage.Marks(), out)
	d.syncUnconnected(n, out)
	return nil
}

// run writes what has gathered, until the node ends or a write fails.
func (c *committer) run() {
	defer close(c.closed)
	for {
		select {
		case <-c.stop:
			_ = c.timed(func() error { c.saveMarks(); c.driver.closeDisk(c.disk); return nil })
			return
		case <-c.probes:
			c.probe()
		case <-c.wake:
		}
		for c.commit() {
		}
	}
}

func (d *Driver) closeDisk(storage disk.Store) {
	if err := storage.Close(); err != nil {
		d.Logger().Error("the storage does not close", "err", err)
	}
}

// commit writes a batch, and carries out what waited for it.
func (c *committer) commit() bool {
	var ws []paxos.Write
	c.driver.mu.Lock()
	if n := c.driver.core; n != nil {
		ws = n.Writes()
	}
	c.driver.mu.Unlock()
	if ws == nil {
		return false
	}
	began := status.Monotonic()
	if err := c.timed(func() error { return c.disk.Append(ws) }); err != nil {
		c.driver.Fail(fmt.Errorf("writing to the disk has failed: %w", err))
		return false
	}
	c.driver.Stats.SyncTime.Since(began)
	c.driver.Stats.Commits.Add(1)
	c.driver.Stats.Writes.Add(uint64(len(ws)))
	c.driver.step(func(n *machine.Node, out *paxos.Output) { n.Written(now(), out) })
	return true
}
