// Package seglog stores named records in a log of segment files. A commit is one write and one
// sync, and a record is read from where its commit put it, through an index in memory.
//
// # Files
//
// A segment is a sequence of commits, followed by zeros. A commit is a sequence of entries
// (entry.go), padded to a whole sector:
//
//	header   the length of the commit, and a summary of the log after it (header.go)
//	piece    any number of parts of long values (pieces.go)
//	record   any number of them
//	kills    the places of the records that the commit replaces or deletes
//	about    the owner's state and the list of segments (about.go), if they have changed and in
//	         the first commit of a segment
//
// A record is live unless a kill has its place, it precedes the last wipe, or the cleaner has
// passed it. So a start compares no names, unless kills are damaged (twins.go). A record has the
// same length wherever it is, so the space that records need does not depend on their history.
//
// Only the last segment, the tail, is written. A segment ends with a seal: an empty commit that is
// written once the next file is durable (tail.go).
//
// # Cleaning
//
// The cleaner moves the live records of the emptiest segment to the tail, in commits of its own
// (clean.go). It also moves each kill whose record is still in another segment. The header has how
// far it has come. Its last commit removes the segment from the list, and only then is the file
// removed or reused.
//
// # Space
//
// The reserve is a few spare files of zeros, which become the next segments (reserve.go). While the
// file system has no space, cleaned segments become spare files, so the log never needs space that
// another program could take. The pieces of a batch are then spread over several files. Only if the
// rest of the batch is longer than a spare file does the log return others to the file system.
// Batches leave a part of the reserve to the cleaner (space.go).
//
// # Crashes
//
// A commit is written over zeros, so each sector of a torn commit is either right or blank. The
// header has the number of blank sectors in the commit. The last commit is therefore torn if it has
// more of them, and damaged if it fails its checksums otherwise (recover.go). A torn commit is
// dropped, because it was never reported as durable.
//
// # Damage
//
// The checksum of an entry covers the log's ID and the entry's place, which detects a misdirected
// write and a foreign file. It also lets a scanner find the next entry after damage (scanner.go),
// so a bad sector costs only the entries that it touches. A value, or each of its pieces, has a
// checksum of its own, which the cleaner copies unchanged.
//
// Each header has a digest of the places of all live records. If the records that a start finds
// have that digest, none is lost or revived, and any damage is in garbage or in values. Otherwise,
// or if the last header or about entry is unreadable, the log has a loss (loss.go). It then yields
// what is readable, and changes no file until its owner heals it. The list and the seals detect a
// missing segment. While the log is open, it checks that its files are in place (paths.go).
// FindStrays finds the files of a copy that was unpacked over the log (mixture.go).
//
// No damage fails a read or a commit, and an unreadable sector is damage like any other. A running
// log reports a damaged value to its owner (damage.go). Any other damage condemns its segment,
// which the cleaner then retires (repair.go). A live record whose head is unreadable is lost. It
// leaves the index, but the digest has it until the owner has written it again, so a start in
// between finds a loss. Unreadable kills condemn the segments of their records. A scrub finds the
// damage that nothing else reads (scrub.go).
//
// Three faults cannot be detected from the files alone: zeros in the place of sectors of the last
// commits, which is why an idle log ends with an empty one (settle.go); the replacement of all
// files, or of the tail, by an older copy; and a sector that reverts to that of a torn commit whose
// entries had the same places as those of the next commit.
package seglog
