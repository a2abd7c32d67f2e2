package bucket

import "sync/atomic"

// onLoad is the argument of OnEachLoad, or nil.
var onLoad atomic.Pointer[func(*Store)]

// OnEachLoad sets the function that MarkLoaded calls for each store of this program. It must not
// block.
func OnEachLoad(f func(*Store)) { onLoad.Store(&f) }

// loaded is the flag of MarkLoaded.
type loaded struct{ atomic.Bool }

// MarkLoaded records that the cluster service has loaded the data.
func (s *Store) MarkLoaded() {
	Shared[loaded](s).Store(true)
	if f := onLoad.Load(); f != nil {
		(*f)(s)
	}
}

// IsStarting reports whether the store has yet to load its data. Unlike most methods of the driver,
// it does not block during the load.
func (s *Store) IsStarting() bool { return !Shared[loaded](s).Load() && !s.Driver.IsStopped() }
