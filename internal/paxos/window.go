package paxos

// Window is a range of ballot counters: those above From, up to and including To.
//
// A client that may retry a put on another node gives each attempt its own window, above the
// windows of the attempts before it. An attempt creates an entry only at a ballot in its window,
// so a later attempt fences it by getting an entry accepted above that window. See "A put retried
// on another node" in docs/protocol.md.
type Window struct{ From, To uint64 }

// MaxCounter is the highest bound of a Window. It is far above the wall-clock time in microseconds, and well below
// the highest round number that the codec can encode.
const MaxCounter = 1 << 60

// IsZero reports whether no window is set.
func (w Window) IsZero() bool { return w == Window{} }

// Contains reports whether the counter of b is in the window.
func (w Window) Contains(b Ballot) bool { return w.From < b.Counter && b.Counter <= w.To }

// Expired reports whether a window is set and b is above it.
func (w Window) Expired(b Ballot) bool { return !w.IsZero() && b.Counter > w.To }
