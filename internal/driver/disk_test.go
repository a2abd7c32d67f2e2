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

	"github.com/paxoskv/paxoskv/internal/disk"
	"github.com/paxoskv/paxoskv/internal/driver/drivertest"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/tests/expect"
)

// writing puts keys through the buckets of the running nodes until it is stopped, and
// keeps what was acknowledged.
type writing struct {
	d     *drive
	tied  bool
	stop  chan struct{}
	wg    sync.WaitGroup
	count atomic.Int64
	acked sync.Map // key -> Answer
}

func (d *drive) write(tied bool) *writing {
	w := &writing{d: d, tied: tied, stop: make(chan struct{})}
	for range 8 {
		w.wg.Go(w.loop)
	}
	return w
}

func (w *writing) loop() {
	for {
		select {
		case <-w.stop:
			return
		default:
		}
		ps := w.d.All()
		if len(ps) == 0 {
			time.Sleep(time.Millisecond)
			continue
		}
		n := w.count.Add(1)
		q := proposal{Key: n, Value: n}
		if w.tied {
			q.Ties = []paxos.Tie{{Kind: paxos.TieTime, Deadline: now() + 5 + rand.Int64N(40)}}
			q.Key = fmt.Sprint(n % 40)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		done := make(chan struct{})
		putThen(ps[rand.IntN(len(ps))].Store, ctx, q, func(a *paxos.Entry, err error) {
			if err == nil && !w.tied {
				w.acked.Store(n, a)
			}
			close(done)
		})
		<-done
		cancel()
	}
}

// over says whether more than n were acknowledged.
func (w *writing) over(n int) bool {
	w.acked.Range(func(any, any) bool { n--; return n >= 0 })
	return n < 0
}

func (w *writing) end() {
	close(w.stop)
	w.wg.Wait()
}

// check requires that every acknowledged value can be read through each node.
func (w *writing) check(t *testing.T) (n int) {
	t.Helper()
	ps := w.d.All()
	w.acked.Range(func(key, a any) bool {
		got, err := get(ps[n%len(ps)].Store, key)
		require.NoError(t, err, "key %v", key)
		require.Equal(t, a.(*paxos.Entry).Rev, got.Rev)
		n++
		return true
	})
	return n
}

func (d *drive) voters() (n int) {
	for _, p := range d.All() {
		if _, _, voting := p.Store.Membership(); voting {
			n++
		}
	}
	return n
}

// No message leaves a node that depends on something that is not on its disk yet:
// promises, votes, answers, what was learned, state for a merge, votes on configurations.
func TestNothingLeavesBeforeItIsSafe(t *testing.T) {
	d := newDrive(t)
	var names []string
	for range 4 {
		names = append(names, d.add(3).Node.Called)
	}
	d.Settled(3)
	d.Loses.Store(true)
	ws := []*writing{d.write(false), d.write(true)}
	missing := func() (kinds []string) {
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, k := range []string{"Promise", "Nack", "Accepted", "Answer", "Chosen", "MergeState", "Hello", "ConfigPromise", "ConfigAccepted"} {
			if d.kinds["paxos."+k] == 0 {
				kinds = append(kinds, k)
			}
		}
		return kinds
	}
	deadline := time.Now().Add(expect.Timeout)
	for i := 0; i < 12 || len(missing()) > 0 && time.Now().Before(deadline); i++ {
		time.Sleep(50 * time.Millisecond) // a life lasts a while; nothing is expected by its end
		name := names[i%len(names)]
		d.crash(d.Life(name))
		if i%3 == 2 {
			d.renew(name)
		}
		d.again(name, 3)
		d.Settled(3)
		require.Eventually(t, func() bool { return d.voters() == 3 }, expect.Timeout, time.Millisecond)
	}
	require.Eventually(t, func() bool { return ws[0].over(100) }, expect.Timeout, time.Millisecond)
	for _, w := range ws {
		w.end()
	}
	require.Empty(t, missing())
	require.Empty(t, d.verdict())
	d.Loses.Store(false)
	require.Greater(t, ws[0].check(t), 100)
}

// The witness compares the messages of a start with the disk of that start, not with the
// empty disk that the node has got since.
func TestWitnessKnowsTheLife(t *testing.T) {
	d := newDrive(t)
	one := d.add(1)
	var frame atomic.Pointer[[]byte]
	d.Leaves = func(from *lossyProcess, f []byte) {
		if from == one {
			frame.Store(&f)
		}
	}
	d.Settled(1)
	_, err := put(one.Store, proposal{Key: 1, Value: 1})
	require.NoError(t, err)
	d.add(1) // who is greeted
	require.Eventually(t, func() bool { return frame.Load() != nil }, expect.Timeout, time.Millisecond)
	d.crash(one)
	d.renew(one.Node.Called)
	d.witness(one, *frame.Load())
	require.Empty(t, d.verdict())
}

// The witness finds a disk that reports too early that data is safe.
func TestWitnessFindsAnFsyncLeftOut(t *testing.T) {
	d := newDrive(t)
	for range 3 {
		d.add(3)
	}
	d.Settled(3)
	require.Empty(t, d.verdict())
	for _, p := range d.fakeDisks {
		p.set(sleepy, true)
		break
	}
	w := d.write(false)
	require.Eventually(t, func() bool { return len(d.verdict()) > 0 }, expect.Timeout, time.Millisecond)
	w.end()
}

// One, several or all nodes restart at any moment. They are the same members as before,
// nobody is replaced, and everything acknowledged is there.
func TestRestartsLoseNothing(t *testing.T) {
	for _, n := range []int{1, 2, 3} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			d := newDrive(t)
			var names []string
			for range 3 {
				names = append(names, d.add(3).Node.Called)
			}
			d.Settled(3)
			before, _, _ := d.Life(names[0]).Store.Membership()
			w := d.write(false)
			for i := range 8 {
				time.Sleep(30 * time.Millisecond) // lives last a while, and until enough is written
				require.Eventually(t, func() bool { return w.over(7 * (i + 1)) }, expect.Timeout, time.Millisecond)
				rand.Shuffle(3, func(i, j int) { names[i], names[j] = names[j], names[i] })
				ids := map[string]paxos.NodeID{}
				for _, name := range names[:n] {
					ids[name] = d.Life(name).Store.Self()
					d.crash(d.Life(name))
				}
				for _, name := range names[:n] {
					require.Equal(t, ids[name], d.again(name, 3).Store.Self())
				}
				d.Settled(3)
			}
			w.end()
			after, _, _ := d.Life(names[0]).Store.Membership()
			require.Equal(t, before.Cluster, after.Cluster)
			require.Equal(t, before.Epoch, after.Epoch)
			require.Greater(t, w.check(t), 50)
			require.Empty(t, d.verdict())
		})
	}
}

// Writes that gather during another write are written together, for all keys, and nobody
// gets an answer before that.
func TestWritesGoTogether(t *testing.T) {
	open := make(chan struct{})
	close(open)
	gate := atomic.Pointer[chan struct{}]{}
	gate.Store(&open)
	p := &fakeDisk{name: drivertest.NodeName(t), before: func() error { <-*gate.Load(); return nil }}
	n := &drivertest.Node{Called: p.name}
	h := unattached(n)
	require.NoError(t, h.Attach(&drivertest.Process{On: p.name}, Options{Size: 1, Storage: p.open()}, nil))
	t.Cleanup(h.Close)
	drivertest.AwaitQuorum(t, h)

	weight := func() (w int) {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.core.Backlog()
	}
	idle := func() bool { return weight() == 0 }
	require.Eventually(t, idle, expect.Timeout, time.Millisecond, "nothing is under way")
	shut := make(chan struct{})
	release := sync.OnceFunc(func() { gate.Store(&open); close(shut) })
	t.Cleanup(release) // before the store waits for its disk
	gate.Store(&shut)
	commits, writes := h.Stats.Commits.Load(), h.Stats.Writes.Load()
	const many = 200
	var ended atomic.Int64
	var wg sync.WaitGroup
	for i := range many {
		wg.Go(func() {
			_, err := put(h, proposal{Key: i, Value: i})
			ended.Add(1)
			if err != nil {
				t.Error(err)
			}
		})
	}
	require.Eventually(t, func() bool { return weight() > many*512 }, expect.Timeout, time.Millisecond)
	require.Zero(t, ended.Load())
	require.Equal(t, commits, h.Stats.Commits.Load())
	release()
	wg.Wait()
	require.GreaterOrEqual(t, h.Stats.Writes.Load()-writes, uint64(many))
	require.Less(t, h.Stats.Commits.Load()-commits, uint64(many/2))
	require.Eventually(t, idle, expect.Timeout, time.Millisecond)
	syncs := h.Stats.SyncTime.Read()
	require.Equal(t, h.Stats.Commits.Load(), syncs.Total(), "the time of each")
	require.Positive(t, syncs.Sum)
}

// Owners on a node with a disk are told by the same clock and as soon as on any other.
func TestWatchesOfANodeWithADisk(t *testing.T) {
	d := newDrive(t)
	s := d.add(1).Store
	require.NotZero(t, s.watches)
	w := s.watchOptions()
	require.NotNil(t, w.Clock)
	require.NotNil(t, w.Lasting)
}

var errDisk = errors.New("input/output error")

// If a disk fails, the store ends on its node, and its callers get an error. The others
// go on, and the node is back when the disk works again.
func TestFailingDisk(t *testing.T) {
	d := newDrive(t)
	var ps []*lossyProcess
	for range 3 {
		ps = append(ps, d.add(3))
	}
	d.Settled(3)
	bad := ps[0]
	_, err := put(bad.Store, proposal{Key: "before", Value: 1})
	require.NoError(t, err)
	for _, p := range ps[1:] { // they would choose without its vote what it asks for before its disk fails
		d.SetMute(bad.Store, p.Store, true)
	}
	broken := make(chan struct{})
	d.fakeDisks[bad.Node.Called].set(func() error { close(broken); return errDisk }, false)
	ended := make(chan error, 1)
	bad.Store.Resize(context.Background(), 4, func(err error) { ended <- err })
	_, err = put(bad.Store, proposal{Key: "k", Value: 1})
	require.ErrorIs(t, err, status.ErrClosed)
	require.ErrorIs(t, err, errDisk)
	for _, p := range ps[1:] {
		d.SetMute(bad.Store, p.Store, false)
	}
	expect.Receive(t, "the failure", broken)
	expect.Receive(t, "the word of it", bad.Store.Ended())
	require.ErrorIs(t, expect.Receive(t, "the end of the resize", ended), status.ErrClosed)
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

	d.Kill(bad)
	d.fakeDisks[bad.Node.Called].set(sleepy, false)
	back := d.again(bad.Node.Called, 3)
	require.Equal(t, bad.Store.Self(), back.Store.Self())
	require.Eventually(t, func() bool { _, _, voting := back.Store.Membership(); return voting }, expect.Timeout, time.Millisecond)
	for _, key := range []string{"before", "after"} {
		_, err = get(back.Store, key)
		require.NoError(t, err)
	}
	require.Empty(t, d.verdict())
}

// refusing cannot be read.
type refusing struct{ disk.Store }

func (refusing) Load(func(paxos.Write)) error { return disk.ErrDamaged }

// Data that belongs to another node is refused at the start.
func TestStorageRefused(t *testing.T) {
	attach := func(s disk.Store, name string) error {
		p := &drivertest.Process{On: name}
		h := unattached(&drivertest.Node{Called: name})
		require.NoError(t, h.Attach(p, Options{Size: 1, Storage: s}, nil))
		expect.Receive(t, "the failure", h.Ended())
		require.ErrorIs(t, h.Err(), status.ErrClosed)
		h.Tick()
		require.False(t, h.Quorum())
		_, err := put(h, proposal{Key: 1, Value: 1})
		require.Equal(t, h.Err(), err)
		h.Close()
		require.ErrorIs(t, s.Append(nil), disk.ErrClosed, "the file is let go")
		return h.Err()
	}
	other := &fakeDisk{name: drivertest.NodeName(t)}
	require.ErrorIs(t, attach(other.open(), drivertest.NodeName(t)), disk.ErrOtherNode)
	mine := &fakeDisk{name: drivertest.NodeName(t)}
	require.ErrorIs(t, attach(refusing{mine.open()}, mine.name), disk.ErrDamaged)

	name := drivertest.NodeName(t)
	s := (&fakeDisk{name: name}).open()
	require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: "k",
		Held: paxos.Held{Entry: &paxos.Entry{Ties: []paxos.Tie{{Kind: paxos.TieNode, Node: name, Creation: 7}}}}}}}))
	require.ErrorIs(t, attach(s, name), status.ErrSameCreation)
}

// A bucket that starts before its node has read its disk works like one that starts
// later, and a monitor that started before gets all ties.
func TestWhatIsUpBeforeTheStorage(t *testing.T) {
	p := &fakeDisk{name: drivertest.NodeName(t)}
	s := p.open()
	g := paxos.Tie{Kind: paxos.TiePID, Subject: "p", Node: "b@h", Creation: 1}
	require.NoError(t, s.Append([]paxos.Write{{Kind: paxos.WriteRecord, Record: paxos.KeyRecord{Key: "k",
		Held: paxos.Held{Entry: &paxos.Entry{Ties: []paxos.Tie{g}}}}}}))
	proc := &drivertest.Process{On: p.name}
	h := unattached(&drivertest.Node{Called: p.name})
	w := &listingWatcher{}
	h.SetMonitor(w)
	done := newEnding()
	putThen(h, context.Background(), proposal{Key: 1, Value: 2}, done.end)
	require.NoError(t, h.Attach(proc, Options{Size: 1, Storage: s}, nil))
	t.Cleanup(h.Close)
	require.Equal(t, []paxos.MonitorChange{{Tie: g}}, w.watches)
	drivertest.AwaitQuorum(t, h)
	require.NoError(t, expect.Receive(t, "the end of the put", done.done))
	a, err := get(h, 1)
	require.NoError(t, err)
	require.Equal(t, h.ProposerID(), a.Rev.Proposer)
	require.Equal(t, s.Incarnation(), a.Rev.Proposer.Incarnation)
}

// listingWatcher records the ties that it should watch.
type listingWatcher struct {
	drivertest.Monitor
	watches []paxos.MonitorChange
}

func (w *listingWatcher) Watch(ws []paxos.MonitorChange) { w.watches = append(w.watches, ws...) }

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

// A panic while the node is made ends the store, and whoever starts it does not wait for ever.
func TestPanicAtTheStart(t *testing.T) {
	n := &drivertest.Node{Called: drivertest.NodeName(t)}
	p := &drivertest.Process{On: n.Called}
	h := unattached(n)
	started, broken := make(chan error, 1), brokenDisk{(&fakeDisk{name: n.Called}).open(), make(chan struct{})}
	go func() { started <- h.Attach(p, Options{Size: 1, Storage: broken}, nil) }()
	require.NoError(t, expect.Receive(t, "the end of the start", started))
	expect.Receive(t, "the end of the store", h.Ended())
	require.ErrorContains(t, h.Err(), "planted")
	expect.Receive(t, "the end of the disk", broken.closed)
}
