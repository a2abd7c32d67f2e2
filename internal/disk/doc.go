// Package disk keeps on disk what a node of the store must not forget: which
// member it is, what it promised and accepted, and where it stands in the chain
// of configurations. A node that finds all of this at its next start is the same
// member as before, and nobody has to replace it.
//
// Store is the interface that the node uses. Open keeps a Store in the files of a
// directory; Memory replaces the disk in tests and in the simulator.
//
// # The files
//
// A tree holds everything, but a transaction of the tree syncs the disk twice and
// writes whole pages. So a batch is first written to a journal, as a commit, with one
// sync. There are two journals, which are used in turn. When one is full, the other goes on,
// and the full one is folded into the tree meanwhile: one transaction writes the last state
// of each name that it changes. What is too long for a journal, or changes
// everything, is a transaction of the tree, together with all that the journals hold.
//
// # The tree
//
// The tree is a file of go.etcd.io/bbolt: a B+tree whose pages are never overwritten
// while the last transaction needs them, so that an interrupted transaction leaves
// no trace. It has two buckets:
//
//	about   format   -> the format of the files
//	        journals -> which journals belong to the tree, their length, and the last
//	                    commit that the tree has
//	        node     -> name and incarnation of the member, and of its last start
//	        member   -> paxos.MemberState
//	        starts   -> the latest incarnations, each with its first commit
//	        before   -> node and member before Rename, until the next start
//	        sum      -> the transaction, and count and digest of each bucket
//	keys    s SLOT   -> floor and collected of a slot
//	        k KEY h  -> what was accepted for a key
//	        k KEY p  -> what was promised above that, or where nothing was accepted
//
// A KEY too long for the tree is replaced by l HASH, and is stored before the value.
//
// # The journals
//
// A journal has a fixed length and consists of sectors, which a disk writes as a whole
// (sector.go). It is written again from its beginning when the tree has all of it, and is never
// emptied. Every commit has a number, one more than the one before, also those that are
// transactions of the tree. So the numbers tell which sectors are old: those up to the last
// commit of the tree.
//
// At the start the commits after that one are read and folded into the tree (replay.go). After
// a crash a part of the last one may be there, in any sectors. It is dropped, because nobody was
// told that it is durable.
//
// # Damage
//
// A disk may return something else than what was written: flipped bits, a page of an
// earlier moment, a file that is cut off. None of that may be mistaken for a promise.
// So it is detected at the start, and the files are refused with ErrDamaged:
//
//   - The tree is walked before bbolt sees it: each page is where it says, is
//     reached once, and has its keys in order. bbolt itself trusts its pages.
//   - Each value begins with a CRC-32C over its key and itself.
//   - sum holds, for each bucket, the number of values and a digest of their
//     checksums. So a page of an earlier transaction is detected although each of its
//     values is intact. Checksums are mixed before they are added up, because CRCs are
//     linear: two values that change in the same bits would cancel out. sum names
//     the transaction that wrote it, which has to be bbolt's last one.
//   - Both meta pages of bbolt have to be whole and of successive transactions.
//     If the newer one is damaged, bbolt would use the older one, and so undo the
//     last transaction with its promises. A crash cannot leave half a meta page,
//     because it fits into a sector, which a disk writes as a whole.
//   - Each sector of a journal has a CRC-32C, which also covers the tree that it belongs
//     to, and its place. A sector is intact, or was never written and is all zeros.
//   - The commits in the journals follow the last one of the tree without a gap. So a lost
//     write is detected if there is a later one, and so is a journal of an earlier moment.
//
// Two things cannot be detected from the files alone: a disk that reports the very last writes as
// durable and has lost them after a power cut, and an older copy in place of the files, or of the
// journal that was written last. The other members detect these, by comparing their marks (marks.go)
// with the incarnations that the tree records (runs.go).
package disk
