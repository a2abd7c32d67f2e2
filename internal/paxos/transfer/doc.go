// Package transfer compares the records of a node with those of other nodes, and copies what it
// lacks. One such pass serves a merge, the anti-entropy of a member, and the copy of a standby.
// Package membership decides when a pass runs. "Passes" in docs/internals/protocol.md has the
// safety argument.
//
// A pass has one request in flight, and belongs to one epoch:
//
//  1. It compares the digests of all hash slots (summary.go).
//  2. For some of the slots that differ, the sources list keys and ballots (difference.go).
//  3. It fetches each missing entry from one source (fetch.go), and returns to step 2.
//  4. A member settles the keys whose entries the votes did not prove to be chosen (doubts.go).
//
// An abandoned pass loses little work, because the next one finds the copied slots equal.
package transfer
