// Package codec encodes the messages of package paxos for the wire, and its state for the disk. The
// format is private to this project and versioned by the first byte of a frame.
//
// A frame carries a batch of messages from one node to another:
//
//	frame    = version(1 byte) from to count message*
//	message  = tag(1 byte) [cluster epoch] fields
//	from, to = node ID
//
// Numbers are unsigned varints of encoding/binary, except deadlines, which are signed. A string is
// a length and that many bytes, and a list is a count and that many elements. A bool is one byte, 0
// or 1. An optional field starts with a bool that marks its presence. Fields are written in the
// order in which package paxos declares them.
//
//   - A node ID is written in full at its first occurrence in a frame, and as a number afterwards.
//     0 is the zero ID. The next unused number introduces a new ID, whose name and incarnation
//     follow.
//   - Cluster and epoch are written only if they differ from those of the previous message
//     (initially 0 and 0). The top bit of the tag marks their presence.
//
// A few fields and message types are encoded as special values of other fields: see compat.go.
//
// The decoder treats its input as untrusted. It checks each length and count against the rest of
// the frame before it allocates. It rejects values that the core cannot handle, such as a slot out
// of range or an unknown kind of tie, and one bad message invalidates the whole frame. Decoded
// values share no memory with the frame. An empty list decodes as nil.
//
// Any change of the format needs a new Version; the files in testdata pin it. A new message type
// needs a capability instead (paxos.Requires), and so does an optional part behind a new flag, such
// as the lineage of an entry.
package codec
