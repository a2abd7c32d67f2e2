// Package codec is the binary form of the messages of package paxos that nodes send
// each other. It is compact, used by this project only, and versioned by its first
// byte.
//
// A frame carries a batch of messages from one node to another:
//
//	frame    = version(1 byte) from to count message*
//	message  = tag(1 byte) [cluster epoch] fields
//	from, to = identity
//
// Numbers are unsigned varints of encoding/binary, except a deadline, which is a
// signed one. Texts are a length and that many bytes. Lists are a count and that
// many elements. A bool is one byte, 0 or 1. An optional field begins with a byte
// that says whether it is present. The fields of a message are written in the order
// in which package paxos declares them.
//
//   - An identity is written out once in a frame, where it first occurs; from then
//     on it is a number. The number 0 is no identity. A number one above those
//     known so far announces a new one, whose name and incarnation follow.
//   - Cluster and epoch are written only if they differ from those of the previous
//     message (0 and 0 before the first). The top bit of the tag says so.
//
// Decoding trusts nothing. Each length and count is compared with the rest of the
// frame before memory is allocated for it. Values that the core could not handle (a
// slot that does not exist, an unknown kind of tie) are refused, and a frame with
// one bad message is refused as a whole. Nothing that was decoded shares memory with
// the frame. An empty list is decoded as nil.
//
// Any change of this form needs a new Version; the files in testdata pin it. A new type of
// message needs a capability instead (paxos.Requires).
package codec
