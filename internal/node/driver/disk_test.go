package driver

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/disk"
	"github.com/paxoskv/paxoskv/internal/node/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// workload puts keys through the running nodes until it is stopped, and records the acknowledged
// puts. They have no deadline, because on a loaded machine nearly all would miss a short one.
type workload struct {
	cluster *diskCluster
	tied    bool
	stop    context.CancelFunc
	wg      sync.WaitGroup
	count   atomic.Int64
	acked   sync.Map // key -> Answer
}

func (c *diskCluster) write(tied bool) *workload {
	ctx, stop := context.WithCancel(context.Background())
	w := &workload{cluster: c, tied: tied, stop: stop}
	for range 8 {
		w.wg.Go(func() { w.loop(ctx) })
	}
	c.t.Cleanup(w.finish)
	return w
}

func (w *workload) loop(ctx context.Context) {
	for ctx.Err() == nil {
		ps := w.cluster.All()
		if len(ps) == 0 {
			time.Sleep(time.Millisecond)
			continue
		}
		n := w.count.Add(1)
		r := rand.New(rand.NewPCG(uint64(n), 0))
		q := proposal{Key: n, Value: n}
		if w.tied {
			q.Ties = []paxos.Tie{{Kind: paxos.TieTime, Deadline: now() + 5 + r.Int64N(40)}}
			q.Key = fmt.Sprint(n % 40)
		}
		done := make(chan struct{})
		putThen(ps[r.IntN(len(ps))].Store, ctx, q, func(a *paxos.Entry, err error) {
			if err == nil && !w.tied {
				w.acked.Store(n, a)
			}
			close(done)
		})
		<-done
	}
}

// ackedMoreThan reports whether more than n puts were acknowledged.
func (w *workload) ackedMoreThan(n int) bool {
	w.acked.Range(func(any, any) bool { n--; return n >= 0 })
	return n < 0
}

func (w *workload) finish() {
	w.stop()
	w.wg.Wait()
}

// check requires that every acknowledged value can be read through each node.
func (w *workload) check(t *testing.T) (n int) {
	t.Helper()
	ps := w.cluster.All()
	w.acked.Range(func(key, a any) bool {
		got, err := get(ps[n%len(ps)].Store, key)
		require.NoError(t, err, "key %v", key)
		require.Equal(t, a.(*paxos.Entry).Rev, got.Rev)
		n++
		return true
	})
	return n
}

func (c *diskCluster) voters() (n int) {
	for _, p := range c.All() {
		if _, _, voting := p.Store.Membership(); voting {
			n++
		}
	}
	return n
}

// This covers promises, votes, replies, chosen entries, merged state and votes on configurations.
func TestNoMessageIsSentBeforeItsWritesAreDurable(t *testing.T) {
	c := newDiskCluster(t)
	var names []string
	for range 4 {
		names = append(names, c.add(3).Node.Called)
	}
	c.Settled(3)
	c.Loses.Store(true)
	ws := []*workload{c.write(false), c.write(true)}
	missing := func() (kinds []string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, k := range []string{"Promise", "Nack", "Accepted", "Answer", "Chosen", "MergeState", "Hello", "ConfigPromise", "ConfigAccepted"} {
			if c.kinds["paxos."+k] == 0 {
				kinds = append(kinds, k)
			}
		}
		return kinds
	}
	deadline := time.Now().Add(expect.Timeout)
	for i := 0; i < 12 || len(missing()) > 0 && time.Now().Before(deadline); i++ {
		time.Sleep(50 * time.Millisecond) // lets the incarnation run; nothing is expected by then
		name := names[i%len(names)]
		c.crash(c.Life(name))
		if i%3 == 2 {
			c.replaceDisk(name)
		}
		c.restart(name, 3)
		c.Settled(3)
		expect.Eventually(t, "three voting members", func() bool { return c.voters() == 3 })
	}
	expect.Eventually(t, "acknowledged puts", func() bool { return ws[0].ackedMoreThan(100) })
	for _, w := range ws {
		w.finish()
	}
	require.Empty(t, missing())
	require.Empty(t, c.violations())
	c.Loses.Store(false)
	require.Greater(t, ws[0].check(t), 100)
}

// The node has since been given an empty disk, which the check must not use.
func TestFrameCheckUsesDiskOfSendingIncarnation(t *testing.T) {
	t.Parallel()
	c := newDiskCluster(t)
	one := c.add(1)
	var frame atomic.Pointer[[]byte]
	c.Leaves = func(from *netNode, f []byte) {
		if from == one {
			frame.Store(&f)
		}
	}
	c.Settled(1)
	_, err := put(one.Store, proposal{Key: 1, Value: 1})
	require.NoError(t, err)
	c.add(1) // a peer to send a Hello to
	expect.Eventually(t, "a frame", func() bool { return frame.Load() != nil })
	c.crash(one)
	c.replaceDisk(one.Node.Called)
	c.checkFrame(one, *frame.Load())
	require.Empty(t, c.violations())
}

func TestFrameCheckDetectsSkippedSync(t *testing.T) {
	t.Parallel()
	c := newDiskCluster(t)
	for range 3 {
		c.add(3)
	}
	c.Settled(3)
	require.Empty(t, c.violations())
	for _, p := range c.fakeDisks {
		p.set(diskLatency, true)
		break
	}
	w := c.write(false)
	expect.Eventually(t, "a violation", func() bool { return len(c.violations()) > 0 })
	w.finish()
}

// One, two or all nodes restart at arbitrary moments.
func TestRestartsKeepMembersAndAcknowledgedPuts(t *testing.T) {
	for _, n := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			c := newDiskCluster(t)
			var names []string
			for range 3 {
				names = append(names, c.add(3).Node.Called)
			}
			c.Settled(3)
			before, _, _ := c.Life(names[0]).Store.Membership()
			w := c.write(false)
			r := rand.New(rand.NewPCG(uint64(n), 0))
			for i := range 8 {
				time.Sleep(30 * time.Millisecond) // lets the incarnations run
				expect.Eventually(t, "acknowledged puts", func() bool { return w.ackedMoreThan(7 * (i + 1)) })
				r.Shuffle(3, func(i, j int) { names[i], names[j] = names[j], names[i] })
				ids := map[string]paxos.NodeID{}
				for _, name := range names[:n] {
					ids[name] = c.Life(name).Store.Self()
					c.crash(c.Life(name))
				}
				for _, name := range names[:n] {
					require.Equal(t, ids[name], c.restart(name, 3).Store.Self())
				}
				c.Settled(3)
			}
			w.finish()
			after, _, _ := c.Life(names[0]).Store.Membership()
			require.Equal(t, before.Cluster, after.Cluster)
			require.Equal(t, before.Epoch, after.Epoch)
			require.Greater(t, w.check(t), 50)
			require.Empty(t, c.violations())
		})
	}
}

func TestGroupCommitBatchesWritesAndDelaysResults(t *testing.T) {
	t.Parallel()
	open := make(chan struct{})
	close(open)
	gate := atomic.Pointer[chan struct{}]{}
	gate.Store(&open)
	p := &fakeDisk{name: drivertest.NodeName(t), before: func() error { <-*gate.Load(); return nil }}
	n := &drivertest.Node{Called: p.name}
	d := unattached(n)
	require.NoError(t, d.Attach(&drivertest.Process{On: p.name}, Options{Size: 1, Storage: p.open()}, nil))
	t.Cleanup(d.Close)
	drivertest.AwaitQuorum(t, d)

	weight := func() (w int) {
		d.mu.Lock()
		defer d.mu.Unlock()
		return d.core.Backlog()
	}
	idle := func() bool { return weight() == 0 }
	expect.Eventually(t, "an empty backlog", idle)
	shut := make(chan struct{})
	release := sync.OnceFunc(func() { gate.Store(&open); close(shut) })
	t.Cleanup(release) // before the store waits for its disk
	gate.Store(&shut)
	commits, writes := d.Stats.Commits.Load(), d.Stats.Writes.Load()
	const many = 200
	var ended atomic.Int64
	var wg sync.WaitGroup
	for i := range many {
		wg.Go(func() {
			_, err := put(d, proposal{Key: i, Value: i})
			ended.Add(1)
			if err != nil {
				t.Error(err)
			}
		})
	}
	expect.Eventually(t, "a backlog of all puts", func() bool { return weight() > many*512 })
	require.Zero(t, ended.Load())
	require.Equal(t, commits, d.Stats.Commits.Load())
	release()
	wg.Wait()
	require.GreaterOrEqual(t, d.Stats.Writes.Load()-writes, uint64(many))
	require.Less(t, d.Stats.Commits.Load()-commits, uint64(many/2))
	expect.Eventually(t, "an empty backlog", idle)
	syncs := d.Stats.SyncTime.Read()
	require.Equal(t, d.Stats.Commits.Load(), syncs.Total(), "the time of each")
	require.Positive(t, syncs.Sum)
}

func TestPersistentNodeConfiguresWatches(t *testing.T) {
	t.Parallel()
	c := newDiskCluster(t)
	d := c.add(1).Store
	require.NotZero(t, d.observer)
	w := d.observerOptions()
	require.NotNil(t, w.IsGeneration)
}

var errDisk = errors.New("input/output error")

// The node's callers get the error, the other nodes continue, and the node rejoins once its disk
// works.
func TestDiskFailureStopsOnlyItsNode(t *testing.T) {
	t.Parallel()
	c := newDiskCluster(t)
	var ps []*netNode
	for range 3 {
		ps = append(ps, c.add(3))
	}
	c.Settled(3)
	bad := ps[0]
	_, err := put(bad.Store, proposal{Key: "before", Value: 1})
	require.NoError(t, err)
	for _, p := range ps[1:] { // they would choose without its vote what it asks for before its disk fails
		c.SetMute(bad.Store, p.Store, true)
	}
	broken := make(chan struct{})
	c.fakeDisks[bad.Node.Called].set(func() error { close(broken); return errDisk }, false)
	ended := make(chan error, 1)
	bad.Store.Resize(context.Background(), 4, func(err error) { ended <- err })
	_, err = put(bad.Store, proposal{Key: "k", Value: 1})
	require.ErrorIs(t, err, status.ErrClosed)
	require.ErrorIs(t, err, errDisk)
	for _, p := range ps[1:] {
		c.SetMute(bad.Store, p.Store, false)
	}
	expect.Receive(t, "the failure", broken)
	expect.Receive(t, "the driver to stop", bad.Store.Ended())
	require.ErrorIs(t, expect.Receive(t, "the result of the resize", ended), status.ErrClosed)
	require.ErrorIs(t, bad.Store.Err(), errDisk)
	require.False(t, bad.Store.Running())
	require.False(t, bad.Store.Quorum())
	for range 3 {
		_, err = put(bad.Store, proposal{Key: "k", Value: 1})
		require.ErrorIs(t, err, errDisk)
		_, err = get(bad.Store, "other")
		require.ErrorIs(t, err, errDisk)
	}
	require.NoError(t, bad.Store.Attach(bad, Options{}, nil))
	require.ErrorIs(t, bad.Store.Err(), errDisk)
	_, err = put(ps[1].Store, proposal{Key: "after", Value: 1})
	require.NoError(t, err)

	c.Kill(bad)
	c.fakeDisks[bad.Node.Called].set(diskLatency, false)
	back := c.restart(bad.Node.Called, 3)
	require.Equal(t, bad.Store.Self(), back.Store.Self())
	expect.Eventually(t, "the node to vote", func() bool { _, _, voting := back.Store.Membership(); return voting })
	for _, key := range []string{"before", "after"} {
		_, err = get(back.Store, key)
		require.NoError(t, err)
	}
	require.Empty(t, c.violations())
}

// unreadableDisk cannot be read.
type unreadableDisk struct{ disk.Store }

func (unreadableDisk) Load(func(paxos.Write)) error { return disk.ErrDamaged }

func TestUnusableStorageStopsDriver(t *testing.T) {
	t.Parallel()
	attach := func(s disk.Store, name string) error {
		p := &drivertest.Process{On: name}
		d := unattached(&drivertest.Node{Called: name})
		require.NoError(t, d.Attach(p, Options{Size: 1, Storage: s}, nil))
		expect.Receive(t, "the failure", d.Ended())
		require.ErrorIs(t, d.Err(), status.ErrClosed)
		d.Tick()
		require.False(t, d.Quorum())
		_, err := put(d, proposal{Key: 1, Value: 1})
		require.Equal(t, d.Err(), err)
		d.Close()
		require.ErrorIs(t, s.Append(nil), disk.ErrClosed, "the storage is closed")
		return d.Err()
	}
	other := &fakeDisk{name: drivertest.NodeName(t)}
	require.ErrorIs(t, attach(other.open(), drivertest.NodeName(t)), disk.ErrOtherNode)
	mine := &fakeDisk{name: drivertest.NodeName(t)}
	require.ErrorIs(t, attach(unreadableDisk{mine.open()}, mine.name), disk.ErrDamaged)

	name := drivertest.NodeName(t)
	s := (&fakeDisk{name: name}).open()
	require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: "k",
		Held: paxos.Held{Entry: &paxos.Entry{Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: name, Creation: 7}}}}}}}))
	require.ErrorIs(t, attach(s, name), status.ErrSameCreation)
}

// A put that was submitted before the disk was read completes, and a monitor that was set before
// gets the stored ties.
func TestCallsAndMonitorMayPrecedeAttach(t *testing.T) {
	t.Parallel()
	p := &fakeDisk{name: drivertest.NodeName(t)}
	s := p.open()
	tie := paxos.Tie{Kind: paxos.TiePID, Subject: "p", Node: "b@h", Creation: 1}
	require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: "k",
		Held: paxos.Held{Entry: &paxos.Entry{Ties: []paxos.Tie{tie}}}}}}))
	proc := &drivertest.Process{On: p.name}
	d := unattached(&drivertest.Node{Called: p.name})
	w := &recordingMonitor{}
	d.SetMonitor(w)
	done := newCallResult()
	putThen(d, context.Background(), proposal{Key: 1, Value: 2}, done.record)
	require.NoError(t, d.Attach(proc, Options{Size: 1, Storage: s}, nil))
	t.Cleanup(d.Close)
	require.Equal(t, []paxos.MonitorChange{{Tie: tie}}, w.watches)
	drivertest.AwaitQuorum(t, d)
	require.NoError(t, expect.Receive(t, "the result of the put", done.done))
	a, err := get(d, 1)
	require.NoError(t, err)
	require.Equal(t, d.ProposerID(), a.Rev.Proposer)
	require.Equal(t, s.Incarnation(), a.Rev.Proposer.Incarnation)
}

// recordingMonitor records the ties that it should watch.
type recordingMonitor struct {
	drivertest.Monitor
	watches []paxos.MonitorChange
}

func (w *recordingMonitor) Watch(ws []paxos.MonitorChange) { w.watches = append(w.watches, ws...) }

// brokenDisk panics when it is read.
type brokenDisk struct {
	disk.Store
	closed chan struct{}
}

func (brokenDisk) Load(func(paxos.Write)) error { panic("planted") }

func (b brokenDisk) Close() error {
	close(b.closed)
	return b.Store.Close()
}

// Attach must return, and the disk must be closed.
func TestPanicWhileLoadingStopsDriver(t *testing.T) {
	t.Parallel()
	n := &drivertest.Node{Called: drivertest.NodeName(t)}
	p := &drivertest.Process{On: n.Called}
	d := unattached(n)
	started, broken := make(chan error, 1), brokenDisk{(&fakeDisk{name: n.Called}).open(), make(chan struct{})}
	go func() { started <- d.Attach(p, Options{Size: 1, Storage: broken}, nil) }()
	require.NoError(t, expect.Receive(t, "the end of the start", started))
	expect.Receive(t, "the driver to stop", d.Ended())
	require.ErrorContains(t, d.Err(), "planted")
	expect.Receive(t, "the end of the disk", broken.closed)
}
