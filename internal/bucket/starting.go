package bucket

import "sync/atomic"

// loaded is the flag of MarkLoaded.
type loaded struct{ atomic.Bool }

// MarkLoaded records that the cluster service has loaded the data.
func (s *Store) MarkLoaded() { Shared[loaded](s).Store(true) }

// IsStarting reports whether the store has yet to load its data. Unlike most methods of the driver,
// it does not block during the load.
func (s *Store) IsStarting() bool { return !Shared[loaded](s).Load() && !s.Driver.IsStopped() }
