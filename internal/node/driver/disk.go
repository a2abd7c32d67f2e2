package driver

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/base/status/logqueue"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/paxos/observer"
)

// identity is the node's member ID, which survives restarts with a data directory, and its proposer
// ID, which is new for each incarnation.
type identity struct{ member, proposer paxos.NodeID }

// Self returns the node's member ID.
func (d *Driver) Self() paxos.NodeID { return d.id.Load().member }

// ProposerID returns the node's proposer ID, which is new for each incarnation.
func (d *Driver) ProposerID() paxos.NodeID { return d.id.Load().proposer }

// drawIncarnation returns a new incarnation number: the time of day followed by 16 random bits, so
// that later starts get higher numbers.
func drawIncarnation() uint64 {
	return uint64(time.Now().UnixMilli())<<16 | uint64(rand.Uint32N(1<<16))
}

// OpenStorage opens or creates a node's data directory, for Options.Storage. It returns the errors
// of package disk.
func OpenStorage(dir, node string) (disk.Store, error) {
	d, err := disk.Open(dir, node, drawIncarnation())
	if err != nil {
		return nil, err
	}
	return &storage{Store: d, close: sync.OnceValue(d.Close)}, nil
}

// storage makes Close idempotent. Both the driver and the caller of OpenStorage close it, since the
// driver may never start.
type storage struct {
	disk.Store
	close func() error
	// loadErr is why the driver could not convert or load the store.
	loadErr atomic.Pointer[error]
}

// LoadError returns why a driver could not load a result of OpenStorage, or nil. An interruption
// does not count.
func LoadError(s disk.Store) error {
	if opened, ok := s.(*storage); ok && opened.loadErr.Load() != nil {
		return *opened.loadErr.Load()
	}
	return nil
}

func (s *storage) Close() error { return s.close() }

// unwrap returns the store that has the optional interfaces of s.
func unwrap(s disk.Store) disk.Store {
	if wrapped, ok := s.(*storage); ok {
		return wrapped.Store
	}
	return s
}

func (s *storage) Probe() error { return probe(s.Store) }

func (s *storage) CheckPaths() error { return checkPaths(s.Store) }

// committer writes the state machine's changes to the disk by group commit: the writes of all keys
// that accumulate during one commit go into the next. The state machine holds back each output
// until the writes that it depends on are durable.
type committer struct {
	driver *Driver
	disk   disk.Store
	// wake signals pending writes. stop is closed when the driver stops.
	wake, stop chan struct{}
	// probes requests a test of the disk, and reclaims a call of reclaim.
	probes, reclaims chan struct{}
	// closed is closed when the disk is. done is closed then too, or when the disk hangs after the
	// driver has stopped.
	closed, done chan struct{}
	// closeErr is the result of closing the disk. It is valid once closed is closed.
	closeErr error
	health   diskHealth
	marks    marksSaver
}

// startMachine creates the state machine unless it exists. If the disk is unreadable, it stops the
// driver instead of returning an error, because ergo waits forever for an application that fails to
// start.
func (d *Driver) startMachine(o Options, creation uint32) {
	var err error
	unused := false // whether o.Storage is left unused
	made := make(chan struct{})
	d.submit(input{run: func(b *batch) {
		defer close(made) // even if createMachine panics
		if d.Err() == nil && d.core == nil {
			err = d.createMachine(o, creation, &b.out)
		}
		unused = d.disk == nil && o.Storage != nil
	}}, false)
	<-made
	if unused { // the driver had already stopped
		_ = d.closeDisk(o.Storage) // nothing was written
	}
	if err != nil {
		d.Fail(fmt.Errorf("cannot use the data directory: %w", err))
	}
}

// createMachine creates the state machine, from the disk if there is one. It is called with mu
// held.
func (d *Driver) createMachine(o Options, creation uint32, out *paxos.Output) error {
	if o.DataDir != "" {
		var err error
		o.Storage, err = OpenStorage(o.DataDir, d.name)
		if err != nil {
			return err
		}
	}
	d.opts = o
	d.startedAt.Store(monotonic())
	if o.Storage != nil {
		d.disk = &committer{driver: d, disk: o.Storage, wake: make(chan struct{}, 1), stop: make(chan struct{}),
			probes: make(chan struct{}, 1), reclaims: make(chan struct{}, 1),
			closed: make(chan struct{}), done: make(chan struct{})}
		context.AfterFunc(d.ctx, d.disk.awaitClose)
		go d.disk.run() // it closes the disk at shutdown, even if loading fails
		return d.loadMachine(o, creation, out)
	}
	d.core = newMachine(d.Self(), creation, o)
	d.observer = observer.Attach(d.core, monotonic(), d.observerOptions())
	d.syncUnconnected(d.core, out)
	return nil
}

// newMachine returns an uninitialized state machine with the given options.
func newMachine(self paxos.NodeID, creation uint32, o Options) *machine.Node {
	n := machine.NewNode(self, creation, o.Size, rand.Uint64(), o.Timing)
	if o.NoBootstrap {
		n.DisableBootstrap()
	}
	switch {
	case o.Standby:
		n.SetRole(paxos.Standby)
	case o.NoSeat:
		n.SetRole(paxos.Seatless)
	}
	return n
}

// loadMachine restores the state machine from the disk.
func (d *Driver) loadMachine(o Options, creation uint32, out *paxos.Output) error {
	self := o.Storage.Self()
	if self.Name != d.name {
		return fmt.Errorf("%w: it belongs to %s, but this node is %s", disk.ErrOtherNode, self.Name, d.name)
	}
	n := newMachine(self, creation, o)
	n.EnablePersistence()
	if logging, ok := unwrap(o.Storage).(disk.Logging); ok {
		logging.SetLogger(d.Logger())
	}
	if err := d.loadWhileAlive(o.Storage, n); err != nil {
		if opened, ok := o.Storage.(*storage); ok && !errors.Is(err, disk.ErrClosed) {
			opened.loadErr.Store(&err)
		}
		return err
	}
	d.disk.keepSpace()
	if replacer, ok := unwrap(o.Storage).(disk.Replacer); ok {
		replacer.OnReplace(d.keepReplaced)
	}
	go d.disk.watchFiles()
	d.followDamage(o.Storage, n)
	n.LoadCapabilities(o.Storage.Capabilities())
	if o.Storage.HadIntents() {
		n.LoadHadIntents()
	}
	if err := d.checkCreation(n.View(), self, creation); err != nil {
		return err
	}
	proposerID := paxos.NodeID{Name: d.name, Incarnation: o.Storage.Incarnation()}
	d.id.Store(&identity{self, proposerID})
	d.core, d.observer = n, observer.Attach(n, monotonic(), d.observerOptions())
	d.updateMonitor(monitoredTies(n.View()))
	n.Resume(now(), proposerID, o.Storage.Runs(), o.Storage.Marks(), out)
	d.syncUnconnected(n, out)
	d.startScrubber(o.Storage, o.ScrubInterval)
	return nil
}

// aliveCheckInterval is the time between two checks whether a loading node has stopped.
const aliveCheckInterval = 100 * time.Millisecond

// loadWhileAlive loads the stored state, unless the node stops first. A large one takes minutes.
func (d *Driver) loadWhileAlive(s disk.Store, n *machine.Node) error {
	if interrupter, ok := unwrap(s).(disk.Interrupter); ok {
		loading, cancel := context.WithCancel(context.Background())
		defer cancel()
		go func() {
			for sleep.For(loading, aliveCheckInterval) {
				if !d.node.IsAlive() {
					interrupter.InterruptLoad()
				}
			}
		}()
	}
	d.loading.Store(&s)
	if err := d.convert(s); err != nil {
		return err
	}
	return readAhead(s.Load, n.Load)
}

// checkCreation returns ErrSameCreation if the loaded records are tied to an earlier run of the
// node that had the same creation. It checks a member once per run: a store that is started again
// on a running node finds ties to this run.
func (d *Driver) checkCreation(v machine.View, member paxos.NodeID, creation uint32) error {
	checked := gen.EnvKey(fmt.Sprint("paxoskv:checked:", member.Incarnation))
	env, hasEnv := d.node.(environment)
	if hasEnv && env.Env(checked) != nil {
		return nil
	}
	for tie := range v.Ties() {
		if tie.Node == d.name && tie.Creation == creation {
			return fmt.Errorf("%w: %d", status.ErrSameCreation, creation)
		}
	}
	if hasEnv {
		env.SetEnv(checked, true)
	}
	return nil
}

// run commits pending writes and probes the disk on request. When the driver stops, it closes the
// disk and returns.
func (c *committer) run() {
	defer close(c.closed)
	for {
		select {
		case <-c.stop:
			c.closeErr = c.timed(func() error { c.saveMarks(); return c.driver.closeDisk(c.disk) })
			return
		case <-c.probes:
			c.probe()
		case <-c.reclaims:
			c.reclaim()
		case <-c.wake:
		}
		for c.commit() {
			if len(c.reclaims) > 0 { // steady writes must not postpone it
				wakeUp(c.wake)
				break
			}
		}
	}
}

// closeDisk closes a store, and logs a failure at once, because the program may exit next.
func (d *Driver) closeDisk(storage disk.Store) error {
	err := storage.Close()
	if err != nil {
		d.Logger().Error("cannot close the data directory, so the next start may not find its data; "+failedStopAdvice, "err", err)
		logqueue.Flush(d.Logger())
	}
	return err
}

// commit makes the pending writes durable, and releases the outputs that waited for them. It
// returns false if there were none or the write failed.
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
	if err := c.timed(func() error { return c.awaitFiles(c.disk.Append(ws)) }); err != nil {
		c.driver.Fail(fmt.Errorf("cannot write to the disk: %w", err))
		return false
	}
	c.driver.Stats.SyncTime.Since(began)
	c.driver.Stats.Commits.Add(1)
	c.driver.Stats.Writes.Add(uint64(len(ws)))
	c.driver.step(func(n *machine.Node, out *paxos.Output) { n.Written(now(), out) })
	return true
}
