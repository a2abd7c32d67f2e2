// Package capacity decides whether there is room for more data. See "Capacity" in
// docs/internals/protocol.md.
//
// Each node has a Meter, which compares its Usage with its quota, its disk and its memory, and it
// announces the result as a paxos.Space. A proposer creates an entry that grows the data only if a
// quorum has the Headroom for it. Beyond each limit lies a margin:
//
//   - In its first half a member stores everything, such as the writes that were in flight, and
//     those of a restore.
//   - After that it is overfull. It ignores entries that grow its data, unless the quorum needs it.
//   - At the end of its disk or memory it ignores those too.
//
// Agreement depends on none of this. A refused write was never proposed, and an ignored request is
// a lost message.
package capacity
