package store

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
)

// censusEvery is how old a census may be before the next report starts a new one.
const censusEvery = 10 * time.Second

// census counts what takes long to count, because it looks at every key that this node
// holds as a member. It is only taken while somebody asks for reports.
type census struct {
	mu    sync.Mutex
	under bool // a census is running
	at    time.Time
	syncs status.HistogramCounts
	last  Census
}

// Census is what a node holds as a member.
type Census struct {
	// Keys is the number of live keys in each bucket; Tied is the number of keys that are
	// erased when a node goes down.
	Keys, Tied []status.Number
	// Sync is the median time of the latest writes to the disk.
	Sync time.Duration
}

// Census returns the latest one, and starts a new one when it is due.
func (s *Store) Census() Census {
	c := &s.census
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.under && time.Since(c.at) >= censusEvery {
		c.under = true
		go s.takeCensus()
	}
	return c.last
}

func (s *Store) takeCensus() {
	keys, tied := make(map[string]int64), make(map[string]int64)
	count := func(key paxos.Key, ties []paxos.Tie) {
		bucket, _, _ := splitKey(key)
		keys[bucket]++
		for i, g := range ties {
			same := func(o paxos.Tie) bool { return o.Node == g.Node }
			if g.Node != "" && !slices.ContainsFunc(ties[:i], same) {
				tied[g.Node]++
			}
		}
	}
	for slot := range paxos.Slots { // slot by slot: there may be a million keys
		s.View(func(v machine.View) { v.EachLive(slot, count) })
	}
	c := &s.census
	c.mu.Lock()
	defer c.mu.Unlock()
	c.under, c.at = false, time.Now()
	c.last.Keys, c.last.Tied = numbers(keys), numbers(tied)
	syncs := s.Stats.SyncTime.Read()
	if lately := syncs.Since(c.syncs); lately.Total() > 0 {
		c.syncs, c.last.Sync = syncs, lately.Quantile(0.5)
	}
}

func numbers(counts map[string]int64) []status.Number {
	var ns []status.Number
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		ns = append(ns, status.Number{Name: name, Value: counts[name]})
	}
	return ns
}
