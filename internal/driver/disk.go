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
type identity struct{ self, life paxos.NodeID }

// Self is the node's identity as a member.
func (s *Driver) Self() paxos.NodeID { return s.id.Load().self }

// ProposerID is its identity as a proposer, which is new for each start.
func (s *Driver) ProposerID() paxos.NodeID { return s.id.Load().life }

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
	store *Driver
	disk  disk.Store
	// wake says that there is something to write. stop is closed when the node has ended.
	wake, stop chan struct{}
	// probes requests a test of the disk.
	probes chan struct{}
	// closed is closed when the disk is. ended is closed then too, or when the disk hangs after the node has stopped.
	closed, ended chan struct{}
	health        diskHealth
	marks         marksSaver
}

// begin makes the replica of a node, from the disk if there is one. If the disk cannot be
// read, the store ends, but begin returns no error: ergo would wait for ever for an
// application that does not start.
func (s *Driver) begin(o Options, creation uint32) {
	var err error
	unused := false // the storage
	made := make(chan struct{})
	s.submit(input{do: func(t *task) {
		defer close(made) // even if build panics
		if s.Err() == nil && s.core == nil {
			err = s.build(o, creation, &t.out)
		}
		unused = s.disk == nil && o.Storage != nil
	}}, false)
	<-made
	if unused { // the store has ended before
		s.closeDisk(o.Storage)
	}
	if err != nil {
		s.Fail(fmt.Errorf("the data directory cannot be used: %w", err))
	}
}

// build makes the node, from the disk if there is one. It is called with mu held.
func (s *Driver) build(o Options, creation uint32, out *paxos.Output) error {
	if o.DataDir != "" {
		var err error
		if o.Storage, err = OpenStorage(o.DataDir, s.name); err != nil {
			return err
		}
	}
	s.opts = o
	s.begun.Store(monotonic())
	if o.Storage != nil {
		s.disk = &committer{store: s, disk: o.Storage, wake: make(chan struct{}, 1), stop: make(chan struct{}),
			probes: make(chan struct{}, 1), closed: make(chan struct{}), ended: make(chan struct{})}
		context.AfterFunc(s.over, s.disk.awaitClose)
		go s.disk.write() // it closes the disk at the end, whatever becomes of the node
		return s.restore(o, creation, out)
	}
	s.core = machine.NewNode(s.Self(), creation, o.Size, rand.Uint64(), o.Timing)
	s.watches = watch.Attach(s.core, s.watchOptions())
	s.tellApart(s.core, out)
	return nil
}

// restore makes the node from the disk.
func (s *Driver) restore(o Options, creation uint32, out *paxos.Output) error {
	self := o.Storage.Self()
	if self.Name != s.name {
		return fmt.Errorf("%w: it belongs to %s, but this node is %s", disk.ErrOtherNode, self.Name, s.name)
	}
	n := machine.NewNode(self, creation, o.Size, rand.Uint64(), o.Timing)
	n.EnablePersistence()
	if err := o.Storage.Load(n.Load); err != nil {
		return err
	}
	for g := range n.View().Ties() {
		if g.Node == s.name && g.Creation == creation {
			return fmt.Errorf("%w: %d", status.ErrSameCreation, creation)
		}
	}
	life := paxos.NodeID{Name: s.name, Incarnation: o.Storage.Incarnation()}
	s.id.Store(&identity{self, life})
	s.core, s.watches = n, watch.Attach(n, s.watchOptions())
	s.watch(watchesOf(n.View()))
	n.Resume(now(), life, o.Storage.Runs(), o.Storage.Marks(), out)
	s.tellApart(n, out)
	return nil
}

// write writes what has gathered, until the node ends or a write fails.
func (d *committer) write() {
	defer close(d.closed)
	for {
		select {
		case <-d.stop:
			_ = d.timed(func() error { d.saveMarks(); d.store.closeDisk(d.disk); return nil })
			return
		case <-d.probes:
			d.probe()
		case <-d.wake:
		}
		for d.commit() {
		}
	}
}

func (s *Driver) closeDisk(d disk.Store) {
	if err := d.Close(); err != nil {
		s.Logger().Error("the storage does not close", "err", err)
	}
}

// commit writes a batch, and carries out what waited for it.
func (d *committer) commit() bool {
	var ws []paxos.Write
	d.store.mu.Lock()
	if n := d.store.core; n != nil {
		ws = n.Writes()
	}
	d.store.mu.Unlock()
	if ws == nil {
		return false
	}
	began := status.Monotonic()
	if err := d.timed(func() error { return d.disk.Append(ws) }); err != nil {
		d.store.Fail(fmt.Errorf("writing to the disk has failed: %w", err))
		return false
	}
	d.store.Stats.SyncTime.Since(began)
	d.store.Stats.Commits.Add(1)
	d.store.Stats.Writes.Add(uint64(len(ws)))
	d.store.step(func(n *machine.Node, out *paxos.Output) { n.Written(now(), out) })
	return true
}
