// Package tree reads data directories of formats 1 to 6, so that package disk can convert them, and
// a salvage can read them as they are. It writes nothing.
//
// Such a directory has a B+tree with the whole state and, from format 2 on, two write-ahead
// journals with the latest commits.
//
// # The tree
//
// The tree is a file of go.etcd.io/bbolt, whose pages this package parses (node.go). It has two
// buckets:
//
//	about   format   -> 1 without journals, 2 without reserved ballots, then 3; 4 from the
//	                    first entry with a lineage on, 5 from the first provisional vote
//	                    on, and 6 from the first intent on
//	        journals -> the ID and length of the tree's journals, and the last
//	                    commit in the tree
//	        node     -> the member ID and the latest incarnation
//	        member   -> paxos.MemberState
//	        starts   -> the latest incarnations, each with its first commit
//	        before   -> node and member before a renaming, valid until the next start
//	        sum      -> the transaction ID, and count and digest of each bucket
//	keys    s SLOT   -> the floor and the collected ballot of a slot
//	        k KEY h  -> the accepted entry of a key
//	        k KEY p  -> the promise, if it is higher or nothing is accepted
//	        k KEY v  -> the provisional vote
//
// If KEY is too long for the tree, l HASH replaces k KEY, and KEY precedes the value.
//
// # The journals
//
// A journal has a fixed length and consists of sectors, which a disk writes atomically
// (journal.go). Commits are numbered consecutively, including those that went directly into the
// tree. A sector is obsolete if its number is at most that of the last commit in the tree. The
// later commits replace values of the tree. A crash may have left any subset of the sectors of the
// last commit. Such a torn commit is dropped, because it was never reported as durable.
//
// # Corruption
//
// A disk may return flipped bits, a stale page or a truncated file. None of these may be taken for
// a promise, so Open and Load detect them and return fault.ErrDamaged:
//
//   - Each page has its own ID, is reached once, and has its keys in order.
//   - Each value starts with a CRC-32C of its name and content.
//   - sum has the number of values in each bucket and a digest of their checksums. This detects a
//     stale page whose values are all intact. Checksums are mixed before they are combined, because
//     CRCs are linear: the same change in two values would cancel out. sum also names the
//     transaction that wrote it, which must be bbolt's last.
//   - Both meta pages of bbolt must be intact and from consecutive transactions. A fallback to the
//     older one would undo the last transaction with its promises. A crash cannot tear a meta page,
//     because its content fits into one sector.
//   - Each journal sector has a CRC-32C that also covers the journal's ID and the sector's
//     position. A sector must be intact or all zeros.
//   - The commits in the journals must follow the last commit in the tree without a gap. This
//     detects a lost write or a stale journal, provided that a later commit exists.
//
// # Salvage
//
// A Partial has what is left of a directory that Open or Load has refused. It cannot be converted.
//
// # Conversion
//
// A Plan lists the leaves of a verified tree by their position. With it, the values can be read
// from the end of the file backward, while the file is truncated behind them.
package tree
