package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
)

// watcher is a client that watches one key or all keys on one node. events.go checks its events.
type watcher struct {
	on *incarnation
	s  *watch.Subscriber
	// key is empty for all keys.
	key paxos.Key
	// pace is the longest delay before it takes its next events. taking is set while a take is
	// scheduled.
	pace   int64
	taking bool
	// woken is set by a notice, until a take is scheduled for it.
	woken bool
	views map[paxos.Key]*view
	// since is the time up to which Current must cover all chosen entries.
	since   int64
	current bool
	// hasEvents is set if it has received events since the last Missed for all keys. clusterChanged
	// is set if those came from another cluster.
	hasEvents, clusterChanged bool
}

// startWatchers starts the watchers at random times, on members and spares.
func (w *world) startWatchers() {
	for range w.opt.Watchers {
		w.after(between(w.wch, 0, w.opt.Duration), func() {
			if l := w.hosts[w.wch.IntN(len(w.hosts))].running; l != nil {
				l.run(l.startWatcher)
			}
		})
	}
}

func (l *incarnation) startWatcher() {
	w := l.w
	c := &watcher{on: l, since: w.now, views: make(map[paxos.Key]*view), taking: true, pace: [...]int64{5, 50, 500}[w.wch.IntN(3)]}
	if w.wch.IntN(2) == 0 {
		c.key = w.keys[w.wch.IntN(len(w.keys))]
	}
	w.tracef("%s: somebody watches %q", l.id, c.key)
	l.watchers = append(l.watchers, c)
	c.s = c.newSubscriber(1 + w.wch.IntN(12))
	l.do(func(out *paxos.Output) { l.watches.Subscribe(l.clockNow(), bucketPrefix, c.s, out) })
	c.scheduleTake()
	if w.wch.IntN(4) == 0 {
		l.after(between(w.wch, 0, w.opt.Duration), c.close)
	}
}

// newSubscriber returns a subscriber with a queue of that length. A quarter of the watchers select
// their keys by path, as a watch of a prefix does, and half of them in a schedule with listers.
func (c *watcher) newSubscriber(queue int) *watch.Subscriber {
	if queue%4 != 0 && (c.on.w.opt.Listers == 0 || queue%2 != 0) {
		return watch.NewSubscriber(c, c.key, queue)
	}
	has := func(k paxos.Key) bool { return c.key == "" || k == c.key }
	return watch.NewSelectionSubscriber(c, watch.Selection{Path: pathOf(c.key), Has: has}, queue)
}

func (c *watcher) close() {
	c.on.watchers = slices.DeleteFunc(c.on.watchers, func(o *watcher) bool { return o == c })
	c.on.do(func(out *paxos.Output) { c.on.watches.Unsubscribe(c.on.clockNow(), c.s, out) })
}

// readWatched starts the reads that the watches request.
func (l *incarnation) readWatched(rs []paxos.Read) {
	slices.SortFunc(rs, func(a, b paxos.Read) int { return cmp.Compare(a.Key, b.Key) }) // their order is not deterministic
	l.getWatched(l.surveyWatched(rs))
}

// getWatched starts a get for each read. onReadResult reports one in twenty as failed.
func (l *incarnation) getWatched(rs []paxos.Read) {
	for _, r := range rs {
		l.after(between(l.w.wch, 0, 3), func() {
			if l.store != nil {
				l.store.readWatched(r)
				return
			}
			l.startWatchedGet(watchedGet{Read: r})
		})
	}
}

// watchedGet is the get of a read. If lost is set, an earlier one has failed with that entry.
type watchedGet struct {
	paxos.Read
	lost *paxos.Entry
}

func (l *incarnation) startWatchedGet(g watchedGet) {
	l.nextOp++
	op := l.nextOp
	l.reads[op] = g
	l.do(func(out *paxos.Output) {
		l.n.Start(l.clockNow(), op, paxos.Request{Kind: paxos.Get, Key: g.Key, WithoutValue: g.lost != nil}, out)
	})
}

// onWatchedGet completes a read. As package bucket does, it first finds out whether a lost entry is
// chosen.
func (l *incarnation) onWatchedGet(g watchedGet, result paxos.Result) {
	switch {
	case g.lost == nil && result.Kind == paxos.Damaged:
		l.checkDamaged(g.Key, result)
		l.after(0, func() { l.startWatchedGet(watchedGet{g.Read, result.Entry}) })
		return
	case result.Kind == paxos.Damaged, !result.Entry.IsStub():
	case result.Entry.Rev == g.lost.Rev:
		result.Entry = result.Entry.AsLost()
	default:
		result.Entry = result.Entry.Stub()
	}
	l.onReadResult(g.Read, result, nil)
}

func (l *incarnation) onReadResult(r paxos.Read, result paxos.Result, err error) {
	l.after(between(l.w.wch, 0, 3), func() {
		l.do(func(out *paxos.Output) {
			l.watches.OnReadResult(l.clockNow(), r, result, err == nil && l.w.wch.IntN(20) > 0, out)
		})
	})
}

// wakeWatchers schedules a take for each watcher that was signaled.
func (l *incarnation) wakeWatchers() {
	for _, c := range l.watchers {
		if !c.taking && c.woken {
			c.woken, c.taking = false, true
			c.scheduleTake()
		}
	}
}

func (c *watcher) scheduleTake() {
	pace := c.pace
	if !c.on.w.faulty {
		pace = 5
	}
	c.on.after(between(c.on.w.wch, 0, pace), c.take)
}

func (c *watcher) take() {
	if !slices.Contains(c.on.watchers, c) {
		return
	}
	events := c.takeEvents(1 + c.on.w.wch.IntN(5))
	c.show(events)
	for _, e := range events {
		c.on.w.stats.WatchEvents[e.Kind]++
		c.check(e)
	}
	c.taking = len(events) > 0
	if c.taking {
		c.scheduleTake()
		return
	}
	c.on.wakeWatchers()
}

func (c *watcher) takeEvents(limit int) (events []watch.Event) {
	c.on.do(func(out *paxos.Output) { events = c.on.watches.Take(c.on.clockNow(), c.s, limit, out) })
	return events
}

// show traces events sorted by key, because the order within a hash slot is not deterministic.
func (c *watcher) show(events []watch.Event) {
	if c.on.w.trace == nil || len(events) == 0 {
		return
	}
	s := ""
	for _, e := range slices.SortedStableFunc(slices.Values(events), func(a, b watch.Event) int { return cmp.Compare(a.Key, b.Key) }) {
		s += strings.TrimRight(fmt.Sprintf(", %s %s %s", e.Kind, e.Key, e.Rev), " ")
	}
	c.on.w.tracef("%s: who watches %q is told%s", c.on.id, c.key, s[1:])
}

// repliesWithoutLongPoll replies to an inventory request at once, like a version without long
// polls, if the schedule has NoLongPolls. It reports whether it did.
func (l *incarnation) repliesWithoutLongPoll(e paxos.Envelope) bool {
	q, asks := e.Body.(paxos.InventoryRequest)
	cfg := l.n.Member.Config()
	if !asks || !l.w.opt.NoLongPolls || e.Cluster != cfg.Cluster || e.Epoch != cfg.Epoch || !l.n.Member.Voting() {
		return false
	}
	l.w.send(l, paxos.Envelope{From: l.id, To: e.From, Cluster: e.Cluster, Epoch: e.Epoch, Body: l.n.Acceptor.Inventory(q)})
	return true
}

// onMemberDown restarts the watchers' wait for Current if the disconnected node is a member.
func (l *incarnation) onMemberDown(name string) {
	if l.config != nil && slices.ContainsFunc(l.config.Seats, func(s paxos.Seat) bool { return s.Node.Name == name }) {
		for _, c := range l.watchers {
			c.since = l.w.now
		}
	}
}

// joinCluster records the node's cluster. Revs of different clusters are not comparable, so the
// watchers must start again.
func (l *incarnation) joinCluster(cluster paxos.ClusterID) {
	if l.cluster != 0 && l.cluster != cluster {
		for _, c := range l.watchers {
			c.since, c.clusterChanged = l.w.now, c.hasEvents
		}
	}
	l.cluster = cluster
}
