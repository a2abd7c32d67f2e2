package vfstest

import (
	"errors"
	"io/fs"
	"math/bits"
)

// ErrCrashed is the result of every call from a crash until Kill or PowerCut.
var ErrCrashed = errors.New("the simulated process has crashed")

// Op is a set of kinds of calls.
type Op uint

// The kinds of calls.
const (
	OpRead Op = 1 << iota // ReadAt, Stat, List, Lock, and Open for reading
	OpOpen                // for writing
	OpWrite
	OpAllocate
	OpTruncate // also Deallocate
	OpSync
	OpRename
	OpRemove
	OpSyncDir

	// OpChange has the calls that can change something.
	OpChange = OpOpen | OpWrite | OpAllocate | OpTruncate | OpSync | OpRename | OpRemove | OpSyncDir
)

// String names the first kind of the set.
func (op Op) String() string {
	names := [...]string{"read", "open", "write", "allocate", "truncate", "sync", "rename", "remove", "syncdir"}
	return names[bits.TrailingZeros(uint(op))]
}

type faults struct {
	intercept  func(op Op, path string) error
	planned    []plannedFault
	hasCrashed bool
}

type plannedFault struct {
	ops       Op
	remaining int
	err       error
}

// Intercept sets a function that runs before each call, or removes it if it is nil. The call fails
// with the error that it returns. The function may block, and may use the FS, as in Clone. For a
// call of a File, the path is the one with which that was opened.
func (s *FS) Intercept(f func(op Op, path string) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.intercept = f
}

// FailAt makes the nth call among ops fail once, counting from 1 and from now. A failed write or
// allocation may take effect in part. A failed sync of a file loses some of its unsynced sectors,
// which stay readable until Evict or PowerCut. Other failed calls have no effect.
func (s *FS) FailAt(n int, ops Op, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.planned = append(s.planned, plannedFault{ops, n, err})
}

// CrashAt makes the nth call among OpChange, and every call after it, fail with ErrCrashed.
func (s *FS) CrashAt(n int) { s.FailAt(n, OpChange, ErrCrashed) }

// HasCrashed reports whether calls fail with ErrCrashed.
func (s *FS) HasCrashed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hasCrashed
}

// CancelFaults cancels what FailAt and CrashAt have planned and not yet done, and returns the
// number of those faults.
func (s *FS) CancelFaults() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.planned)
	s.planned = nil
	return n
}

// call runs do under the lock, unless the call is to fail.
func (s *FS) call(op Op, path string, do func() error) error {
	return s.callOrFail(op, path, unlessInjected(do))
}

func unlessInjected(do func() error) func(injected error) error {
	return func(injected error) error {
		if injected != nil {
			return injected
		}
		return do()
	}
}

// callOrFail runs do under the lock, with the error that the call is to return, if any.
func (s *FS) callOrFail(op Op, path string, do func(injected error) error) error {
	var err error
	s.mu.Lock()
	if intercept := s.intercept; intercept != nil {
		s.mu.Unlock()
		err = intercept(op, path)
		s.mu.Lock()
	}
	defer s.mu.Unlock()
	if s.hasCrashed {
		return &fs.PathError{Op: op.String(), Path: path, Err: ErrCrashed}
	}
	if op != OpRead {
		s.counters.Ops++
	}
	err = firstError(err, s.dueFault(op))
	s.hasCrashed = err == ErrCrashed
	err = do(err)
	s.yieldSpace()
	if err != nil {
		return &fs.PathError{Op: op.String(), Path: path, Err: err}
	}
	return nil
}

func (s *FS) dueFault(op Op) (err error) {
	later := s.planned[:0]
	for _, p := range s.planned {
		if p.ops&op != 0 {
			p.remaining--
		}
		if p.remaining > 0 {
			later = append(later, p)
		} else {
			err = p.err
		}
	}
	s.planned = later
	return err
}

// partOf returns how much of a range a call handles: all of it, or, if it fails, the part before
// any multiple of a unit.
func (s *FS) partOf(at, length, unit int64, injected error) int64 {
	if injected == nil {
		return length
	}
	end := at + s.random.Int64N(length+1)
	return max(0, end-end%unit-at)
}
