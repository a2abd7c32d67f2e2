// Package disk persists the state of a node: its member ID, its promises and votes, and its
// configuration. A node that restarts with this state is the same member as before and need not be
// replaced.
//
// Store is the interface that the node uses, and Open implements it with the files of a data
// directory. A Reader reads the directory of a stopped node without changing it.
//
// # Files
//
// A directory of format 7 has these files:
//
//	paxoskv.db            the anchor, with the format and the ID of the log (anchor.go)
//	paxoskv.db.log-N      the segments of the log, which has the whole state (package seglog)
//	paxoskv.db.spare-N    the reserve of the log
//	paxoskv.marks         the marks of the other members (marks.go)
//	paxoskv.capabilities  their capabilities (capabilities.go)
//	paxoskv.scrub         the record of the scrubs and of the damage (condition.go)
//	lock                  locked by the node
//
// If the directory takes no more files, the anchor has those of the log (package packfs).
//
// Each Append is one batch of the log. The vote, the promise and the provisional vote of a key are
// separate records, and so is each slot (record.go). Everything else is the log's state
// (metadata.go).
//
// Formats 1 to 6 have a B+tree in paxoskv.db, which package tree reads. A start converts them
// (conversion.go).
//
// # Corruption
//
// A disk may return flipped bits, a stale sector or a truncated file. None of these may be taken
// for a promise, and none stops the store, which is a Repairer. A vote with a damaged value is
// loaded as a lost entry. A running store reports what the node must write again (damage.go), and
// repairs the rest itself. A start that may have lost a promise or a vote has a LostState until the
// node has a new member ID (loss.go).
//
// A start returns ErrDamaged if the anchor is missing or was replaced (anchordamage.go), if nothing
// identifies the member, if a conversion meets damage, or if the files belong to two copies
// (mixture.go).
//
// Two faults cannot be detected from the files alone: the loss of the last synced writes in a power
// failure, and the replacement of all files, or of the last segment, by an older copy. The other
// members detect these by comparing their marks with the incarnations that the directory records.
package disk
