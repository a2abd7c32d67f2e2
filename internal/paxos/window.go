package paxos

// Window is a range of ballot counters: those above From, up to and including To.
//
// A client that may retry a put on another node gives each attempt its own window, above the
// windows of the attempts before it. An attempt creates an entry only at a ballot in its window,
// so a later attempt fences it by getting an entry accepted above that window. The rules are:
//
//  1. An attempt whose ballot is above its window ends as Expired instead of creating an entry.
//  2. An attempt treats Request.Earlier, which covers the earlier windows, like Request.Sent. It
//     re-accepts a live entry at a ballot up to the end of Earlier before it returns that entry.
//  3. A put is indeterminate if it finds an erasable entry with its value and a rev in Earlier,
//     because replacing that entry could apply the put twice.
//  4. A swap or delete is indeterminate if it finds an entry with its value and prev and a rev in
//     Earlier. An earlier attempt ran on an unknown node, so every ancestor counts as one of this
//     proposer. A retry therefore never denies a change that took effect.
//
// When an attempt returns a value, a quorum has thus accepted an entry above all earlier windows.
// No earlier attempt can get the promises of a quorum within its window after that, and collection
// keeps this true by raising the floor.
//
// The client estimates the node's counter from the request ballot_clock; a wrong estimate costs one
// round trip. Only the node that receives the request applies the rules, so the other members may
// run release 0.2. A release names a rev and a client's empty names a generation, so both are
// idempotent and need no window. See "Retries" in docs/internals/protocol.md.
type Window struct{ From, To uint64 }

// MaxCounter is the highest bound of a Window. It is far above the wall-clock time in microseconds,
// and well below the highest round number that the codec can encode.
const MaxCounter = 1 << 60

// IsZero reports whether no window is set.
func (w Window) IsZero() bool { return w == Window{} }

// Contains reports whether the counter of b is in the window.
func (w Window) Contains(b Ballot) bool { return w.From < b.Counter && b.Counter <= w.To }

// Expired reports whether a window is set and b is above it.
func (w Window) Expired(b Ballot) bool { return !w.IsZero() && b.Counter > w.To }
