package vfstest

import (
	"maps"
	"slices"
)

// Kill ends the process: it closes all files, and cancels the planned faults. Unsynced changes stay
// visible, and stay unsynced.
func (s *FS) Kill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kill()
}

func (s *FS) kill() {
	for f := range s.handles {
		s.close(f)
	}
	s.planned, s.hasCrashed = nil, false
	s.yieldSpace()
}

// PowerCut is Kill, and then loses a random part of the unsynced changes.
func (s *FS) PowerCut() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kill()

	// A change of a path is kept only with the earlier changes of that path.
	isKept, isStale := newLottery(s.random), map[string]bool{}
	for _, c := range s.unsynced {
		if isKept() && !isStale[c.from] && !isStale[c.to] {
			c.apply(s.durable)
			continue
		}
		for _, path := range c.paths() {
			isStale[path] = true
		}
	}
	s.unsynced, s.entries = nil, maps.Clone(s.durable)

	s.used, s.pinned = 0, 0
	for _, path := range slices.Sorted(maps.Keys(s.entries)) {
		n := s.entries[path]
		n.isUnlinked = false
		n.cutPower(s.random)
		n.restoreBlocks()
		s.used += n.countBlocks()
	}
	s.yieldSpace()
}

// Evict drops the clean pages from the page cache. It shows what a failed sync has lost.
func (s *FS) Evict() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.entries {
		n.evict()
	}
}

// Clone returns an independent copy with a new seed, as it would be after Kill. It has no
// interceptor. A clone shares the content of sectors, so it is cheap.
func (s *FS) Clone(seed uint64) *FS {
	s.mu.Lock()
	defer s.mu.Unlock()
	options := s.options
	options.Seed = seed
	c := New(options)
	c.versions, c.inodes, c.volume = maps.Clone(s.versions), s.inodes, s.volume

	clones := map[*inode]*inode{}
	cloneOf := func(n *inode) *inode {
		if clones[n] == nil {
			clones[n] = n.clone()
		}
		return clones[n]
	}
	c.used = 0
	for path, n := range s.entries {
		c.entries[path] = cloneOf(n)
		c.used += n.countBlocks()
	}
	for path, n := range s.durable {
		c.durable[path] = cloneOf(n)
	}
	for _, change := range s.unsynced {
		change.inode = cloneOf(change.inode)
		c.unsynced = append(c.unsynced, change)
	}
	c.yieldSpace()
	return c
}
