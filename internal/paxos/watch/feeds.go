package watch

import (
	"math"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Feeds has the watches of a node, with one feed for each watched bucket.
type Feeds struct {
	node  *machine.Node
	feeds []*feed
	// lastSerial is the highest get serial or poll round of any closed feed. A new feed starts
	// above it, so that it does not accept late replies to an earlier feed.
	lastSerial uint64
	lastTick   int64
	options    Options
	values     values
}

// Options configures the feeds of a node. The functions may be nil.
type Options struct {
	// CachedFinal looks up permanent entries that the local acceptor does not store.
	CachedFinal func(paxos.Key) *paxos.Entry
	// IsGeneration reports whether a tie is to the generation of a bucket.
	IsGeneration func(paxos.Tie) bool
	// EvictValues makes snapshots read every value again. It is for the simulator.
	EvictValues bool
}

// NewFeeds returns the feeds of a node.
func NewFeeds(n *machine.Node, o Options) *Feeds {
	return &Feeds{node: n, options: o, values: values{stored: n.View().Holds, evictsAll: o.EvictValues}}
}

// final returns the permanent entry of a key or its stub if this node has it, or nil.
func (fs *Feeds) final(key paxos.Key) *paxos.Entry {
	e := fs.node.Acceptor.Final(key)
	if e == nil && fs.options.CachedFinal != nil {
		e = fs.options.CachedFinal(key)
	}
	if e == nil && fs.node.Acceptor.IsFinal(key) {
		e = fs.node.Acceptor.Entry(key)
	}
	return e
}

// feedOf returns the feed of a key's bucket, or nil.
func (fs *Feeds) feedOf(key paxos.Key) *feed {
	for _, f := range fs.feeds {
		if strings.HasPrefix(string(key), string(f.prefix)) {
			return f
		}
	}
	return nil
}

// Subscribe adds s to the feed of the bucket with this prefix, and creates the feed if necessary.
func (fs *Feeds) Subscribe(now int64, prefix paxos.Key, s *Subscriber, out *paxos.Output) {
	f := fs.feedOf(prefix)
	if f == nil {
		f = newFeed(fs.node.ProposerID(), prefix, fs.final, &fs.values)
		f.serial, f.round = fs.lastSerial, fs.lastSerial
		f.generations.isGeneration, f.request = fs.options.IsGeneration, fs.node.View().InventoryRequest
		f.Adopt(fs.node.Member.Config())
		fs.feeds = append(fs.feeds, f)
	}
	f.add(s)
	if s.wide {
		for _, key := range fs.node.View().Unsettled(prefix) { // no inventory may show the change yet
			if f.watched(key) {
				f.refresh(key).forced = true
			}
		}
	}
	f.Tick(now, fs.node.Member.Reached(), out)
	f.notifyWoken(out)
}

// Unsubscribe cancels a subscription, and closes its feed if it was the last one.
func (fs *Feeds) Unsubscribe(s *Subscriber) {
	f := s.feed
	inUse := f.Unsubscribe(s)
	if !inUse {
		fs.lastSerial = max(fs.lastSerial, f.serial, f.round)
		fs.feeds = slices.DeleteFunc(fs.feeds, func(o *feed) bool { return o == f })
	}
	if fs.IsIdle() {
		fs.values.clear()
	}
}

// Take removes and returns the next events of a subscription, up to about limit. It does not wait.
func (fs *Feeds) Take(s *Subscriber, limit int, out *paxos.Output) []Event {
	s.notified = false
	events := s.feed.Take(s, limit)
	s.feed.startRefreshes(out)
	s.feed.notifyWoken(out)
	return events
}

// TakeChanged returns the clients of the state subscribers whose keys have had an event since the
// last call. A client may occur several times, or have unsubscribed meanwhile.
func (fs *Feeds) TakeChanged() (clients []paxos.Client) {
	for _, f := range fs.feeds {
		clients = append(clients, f.changed...)
		f.changed = nil
	}
	return clients
}

// Interrupt sends Behind to the subscribers of a bucket, because their events may be delayed.
func (fs *Feeds) Interrupt(prefix paxos.Key, out *paxos.Output) {
	if f := fs.feedOf(prefix); f != nil {
		f.FallBehind()
		f.notifyWoken(out)
	}
}

// OnReadResult handles the result of a paxos.Read. ok is false if the get failed.
func (fs *Feeds) OnReadResult(r paxos.Read, result paxos.Result, ok bool, out *paxos.Output) {
	for _, f := range fs.feeds { // the key of a generation is outside its bucket
		f.OnReadResult(r, result, ok, out)
		f.notifyWoken(out)
	}
}

// OnLearned passes a chosen entry to the subscribers of its key.
func (fs *Feeds) OnLearned(l paxos.Learned, out *paxos.Output) {
	if f := fs.feedOf(l.Key); f != nil {
		f.Learn(l, out)
		f.notifyWoken(out)
	}
}

// OnMissed refreshes a key whose chosen entry this node does not store.
func (fs *Feeds) OnMissed(m paxos.Chosen, out *paxos.Output) {
	if f := fs.feedOf(m.Key); f != nil {
		f.OnMissed(m, out)
		f.notifyWoken(out)
	}
}

// OnInventory handles a page of a member's inventory. m is the body of env.
func (fs *Feeds) OnInventory(now int64, env *paxos.Envelope, m paxos.Inventory, out *paxos.Output) {
	if f := fs.feedOf(m.Prefix); f != nil && f.prefix == m.Prefix {
		f.OnInventory(now, *env, out)
		f.notifyWoken(out)
	}
}

// OnAdopted switches the feeds to the members of a new configuration.
func (fs *Feeds) OnAdopted(out *paxos.Output) {
	for _, f := range fs.feeds {
		f.Adopt(fs.node.Member.Config())
		f.notifyWoken(out)
	}
}

// OnPeerDown sends Behind to all subscribers if the peer is a member.
func (fs *Feeds) OnPeerDown(name string, out *paxos.Output) {
	for _, f := range fs.feeds {
		f.OnPeerDown(name)
		f.notifyWoken(out)
	}
}

// IsIdle reports whether nothing is watched.
func (fs *Feeds) IsIdle() bool { return len(fs.feeds) == 0 }

// tickInterval is the interval of feed.Tick, in milliseconds.
const tickInterval = 100

// Due returns when Tick next has work, or math.MaxInt64.
func (fs *Feeds) Due() int64 {
	if fs.IsIdle() {
		return math.MaxInt64
	}
	return fs.lastTick + tickInterval
}

// Tick starts the polls and refreshes that are due.
func (fs *Feeds) Tick(now int64, out *paxos.Output) {
	if now-fs.lastTick < tickInterval {
		return
	}
	fs.lastTick = now
	for _, f := range fs.feeds {
		f.Tick(now, fs.node.Member.Reached(), out)
		f.notifyWoken(out)
	}
}
