package ergoext

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/ergo-services/ergo/gen"
)

// Context returns the context with which to spawn the root, so that a Scanner finds its tree.
func (t *Tree) Context(parent context.Context) context.Context { return treeContext{parent, t} }

// treeKey is the key of the Tree in a context.
type treeKey struct{}

type treeContext struct {
	context.Context
	tree *Tree
}

// Value also counts spawns: for each one, ergo looks up its core in the new process's context.
func (c treeContext) Value(key any) any {
	switch key.(type) {
	case treeKey:
		return c.tree
	case gen.Core:
		c.tree.unrecorded.Add(1)
	}
	return c.Context.Value(key)
}

// Scanner finds the killed processes of one node that are still in a callback. ergo returns them
// only in the list of all processes, so trees that stop at the same time share a scan.
type Scanner struct {
	mu    sync.Mutex
	begun atomic.Uint64
}

// scan adds the killed processes to their trees, unless a scan that began after the call has.
func (s *Scanner) scan(node gen.Core) {
	before := s.begun.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.begun.CompareAndSwap(before, before+1) {
		return
	}
	for _, p := range node.ProcessList() {
		if p.Context().Err() == nil {
			continue
		}
		if t, ok := p.Context().Value(treeKey{}).(*Tree); ok {
			t.addKilled(p)
		}
	}
}

// addKilled records a killed process once the root is gone.
//
// ergo never removes a process whose Init has returned an error. addKilled skips such children of
// the root. Further below, they cannot be distinguished from processes in a callback.
func (t *Tree) addKilled(p gen.Process) {
	t.mu.Lock()
	defer t.mu.Unlock()
	mayHaveFailed := t.spawnFailed && p.Parent() == t.root
	if t.root != nil && isGone(t.root) && !mayHaveFailed {
		t.add(p)
	}
}
