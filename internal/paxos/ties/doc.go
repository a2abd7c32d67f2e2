// Package ties is a node's failure detector for the ties of the entries that its acceptor stores. A
// tie holds, is suspect, or is gone: the Tracker derives that from process exits, connections, the
// clock and the entries that the node learns.
//
// The acceptor reports those states in its replies, and the proposer decides from a quorum of them
// whether an entry is erasable. The Tracker itself only requests erasures, which package machine
// starts. It is a deterministic state machine without I/O.
package ties
