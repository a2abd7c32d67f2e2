// Package disk persists the state of a node: its member ID, its promises and votes, and its
// configuration. A node that restarts with this state is the same member as before and need not be
// replaced.
//
// Store is the interface that the node uses, and Open implements it with the files of a data
// directory. A Reader reads the directory of a stopped node without changing it.
//
// # Files
//
// A B+tree stores the whole state, but each of its transactions syncs twice and writes whole pages.
// So a batch is first appended to a write-ahead journal, as one commit with one sync. Two journals
// alternate. When one is full, writing continues in the other, while a checkpoint applies the last
// value of each changed name to the tree, in transactions of bounded size (apply.go). A batch that
// is too long for a journal, or that affects all records, goes directly into the tree, after the
// contents of the journals.
//
// Two side files have what the node knows about the other members: their marks (marks.go) and their
// capabilities (capabilities.go).
//
// # The tree
//
// The tree is a file of go.etcd.io/bbolt. It is copy-on-write, so an interrupted transaction has no
// effect. It has two buckets:
//
//	about   format   -> the format of the files: 3, then 4 from the first entry with a
//	                    lineage on, 5 from the first provisional vote on, and 6 from
//	                    the first intent on
//	        journals -> the ID and length of the tree's journals, and the last
//	                    commit in the tree
//	        node     -> the member ID and the latest incarnation
//	        member   -> paxos.MemberState
//	        starts   -> the latest incarnations, each with its first commit
//	        before   -> node and member before Rename, valid until the next start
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
// A journal has a fixed length and consists of sectors, which a disk writes atomically (sector.go).
// After a checkpoint it is overwritten from the start, without truncation. Commits are numbered
// consecutively, including those that go directly into the tree. A sector is obsolete if its number
// is at most that of the last commit in the tree.
//
// At startup the later commits are replayed into the tree (replay.go). A crash may leave any subset
// of the sectors of the last commit. Such a torn commit is dropped, because it was never reported
// as durable.
//
// # Reads
//
// Only writes go through bbolt. Reads parse its pages themselves (node.go): ReadValues looks up
// single values beside the commits (readvalues.go), and a start verifies and loads the tree in one
// traversal (load.go), from which bbolt also gets its free pages (freelist.go). The node can keep
// a long value that is about to be overwritten (replaced.go).
//
// # Space
//
// The tree's file has a reserve of allocated blocks, so a store works and starts on a full disk
// (reserve.go). Space reports how much the data can grow without it. If the reserve is exhausted,
// writes wait for space (nospace.go). A start shrinks a file that is mostly free (shrink.go).
//
// # Corruption
//
// A disk may return flipped bits, a stale page or a truncated file. None of these may be taken for
// a promise, so Open and Load detect them and return ErrDamaged:
//
//   - bbolt trusts its pages, so the tree is verified before bbolt opens it: each page has its own
//     ID, is reached once, and has its keys in order.
//   - Each value starts with a CRC-32C of its name and content.
//   - sum has the number of values in each bucket and a digest of their checksums. This detects a
//     stale page whose values are all intact. Checksums are mixed before they are combined, because
//     CRCs are linear: the same change in two values would cancel out. sum also names the
//     transaction that wrote it, which must be bbolt's last.
//   - Both meta pages of bbolt must be intact and from consecutive transactions. If the newer one
//     were damaged, bbolt would fall back to the older one and undo the last transaction with its
//     promises. A crash cannot tear a meta page, because its content fits into one sector.
//   - Each journal sector has a CRC-32C that also covers the journal's ID and the sector's
//     position. A sector must be intact or all zeros.
//   - The commits in the journals must follow the last commit in the tree without a gap. This
//     detects a lost write or a stale journal, provided that a later commit exists.
//
// A directory that lacks the tree or a journal, but has other files of a store, is damaged too.
// While the store is open, each Append checks that the files are still in place (inplace.go).
//
// Two faults cannot be detected from the files alone: the loss of the last synced writes in a power
// failure, and the replacement of all files, or of the current journal, by an older copy. The other
// members detect these by comparing their marks (marks.go) with the incarnations that the tree
// records (runs.go).
package disk
