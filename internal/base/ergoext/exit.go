package ergoext

import (
	"sync"

	"github.com/ergo-services/ergo/gen"
)

// ending orders the exit of a process after its concurrent uses. When a process loop has returned,
// the ergo runtime clears the process without a lock, so a concurrent caller races with it and may
// call a nil function. Processes therefore call Ending before they exit, and other goroutines
// access them only through While or Kill.
var ending sync.RWMutex

// Ending marks p as exiting and waits for running calls of While. A process calls it just before
// its loop returns.
func Ending(p gen.Process) {
	p.Kill()  // later calls of While skip p
	p.Links() // takes p's lock, to wait for linked processes that are delivering their exit
	ending.Lock()
	defer ending.Unlock()
}

// While calls use unless p is exiting, and reports whether it did. use must not block.
func While(p gen.Process, use func()) bool {
	ending.RLock()
	defer ending.RUnlock()
	if p.Context().Err() != nil {
		return false
	}
	use()
	return true
}

// Kill kills p. Unlike p.Kill, it is safe while p is exiting.
func Kill(p gen.Process) { While(p, p.Kill) }
