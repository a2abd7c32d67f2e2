package ergoext

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
)

// Tree is a user's process, the root, with the processes that must not outlive it:
//
//   - Those whose context derives from the root's, such as the children of supervisors and the
//     workers of pools. ergo kills them with the root, but does not wait for their callbacks.
//   - Those that a process of the tree has spawned and is linked to. ergo only sends them an exit
//     signal, which they may trap, and which a supervisor ignores.
//
// ergo has no list of either, so a Tree finds them by Spawn, Collect and Scanner.
type Tree struct {
	// unrecorded counts the spawns in the root's context that Spawn has not added to descendants.
	unrecorded atomic.Int64

	mu   sync.Mutex
	root gen.Process
	// descendants has the known processes below the root. Spawn removes those that are gone when
	// there are pruneAt.
	descendants map[gen.Process]struct{}
	pruneAt     int
	// spawnFailed is set if a child of the root has failed in its Init.
	spawnFailed bool
}

// maxTreePollDelay bounds the delay between two checks of exiting processes.
const maxTreePollDelay = 32 * time.Millisecond

// SetRoot is called before the root's Init.
func (t *Tree) SetRoot(root gen.Process) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.root = root
	t.unrecorded.Store(0)
}

// Spawn is the root's Spawn. It records a child that has the root's context, which saves a scan.
func (t *Tree) Spawn(name string, o gen.ProcessOptions, b gen.ProcessBehavior, args ...etf.Term) (gen.Process, error) {
	child, err := t.root.Spawn(name, o, b, args...)
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.descendants) >= t.pruneAt {
		t.prune()
	}
	switch {
	case err != nil:
		t.spawnFailed = true
	case o.Context == t.root.Context():
		t.add(child)
		t.unrecorded.Add(-1)
	}
	return child, err
}

// add reports whether p is a new descendant. Like prune, it is called with mu held.
func (t *Tree) add(p gen.Process) bool {
	if t.descendants == nil {
		t.descendants = make(map[gen.Process]struct{})
	}
	_, known := t.descendants[p]
	t.descendants[p] = struct{}{}
	return !known
}

func (t *Tree) prune() {
	maps.DeleteFunc(t.descendants, func(p gen.Process, _ struct{}) bool { return isGone(p) })
	t.pruneAt = 2 * len(t.descendants)
}

// remaining returns the known descendants that are not gone.
func (t *Tree) remaining() []gen.Process {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.prune()
	return slices.Collect(maps.Keys(t.descendants))
}

// Collect records the linked processes. Call it before the root exits, because ergo then removes
// its links.
func (t *Tree) Collect() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.root == nil {
		return
	}
	parents := slices.AppendSeq([]gen.Process{t.root}, maps.Keys(t.descendants))
	for i := 0; i < len(parents); i++ {
		for _, pid := range parents[i].Links() {
			p := t.root.ProcessByPid(pid) // it compares only the ID
			if p != nil && p.Self() == pid && p.Parent() == parents[i] && t.add(p) {
				parents = append(parents, p)
			}
		}
	}
}

// KillDescendants kills the processes below the root. Their Terminate still runs.
func (t *Tree) KillDescendants() {
	t.Collect()
	for _, p := range t.remaining() {
		signal(p, p.Kill)
	}
}

// Stop is called when the root's loop has returned. It kills the descendants that are alive after
// grace, and waits until all are gone. If ctx is done first, it returns those that are not.
func (t *Tree) Stop(ctx context.Context, grace time.Duration, s *Scanner) (left []gen.Process) {
	AwaitGone(t.root)
	defer time.AfterFunc(grace, t.KillDescendants).Stop()
	t.stopSupervisors()
	for t.await(ctx) {
		if t.unrecorded.Load() > 0 {
			s.scan(t.root)
		}
		if len(t.remaining()) == 0 {
			return nil
		}
	}
	left = t.remaining()
	t.KillDescendants()
	return left
}

// stopSupervisors stops the linked supervisors, which unlike OTP's ignore the exit of their parent.
func (t *Tree) stopSupervisors() {
	for _, p := range t.remaining() {
		if _, supervises := p.Behavior().(gen.SupervisorBehavior); supervises {
			signal(p, func() { _ = p.Exit("shutdown") }) // if it fails, the supervisor is killed
		}
	}
}

// await reports whether the known descendants are gone before ctx is done.
func (t *Tree) await(ctx context.Context) bool {
	for delay := MinBackoff; len(t.remaining()) > 0; delay = min(2*delay, maxTreePollDelay) {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return false
		}
	}
	return true
}
