// Package capacity decides whether there is room for a write. See "Capacity" in
// docs/internals/protocol.md.
//
// Each node has a Meter, which compares its Usage with its quota, its disk and its memory, and it
// announces the result as a paxos.Space. Beyond each limit lies a margin, in which each paxos.Class
// has a position. A proposer creates an entry that raises the use only if a quorum is below the
// position of its class, which the Headroom shows. If the Outlook expects that room, it waits.
//
// An acceptor does not know the class. From the middle of its margin it is overfull, and ignores
// entries that raise its use, unless the quorum needs it. At the end of its disk or memory it
// ignores those too.
//
// Agreement depends on none of this. A refused write was never proposed, and an ignored request is
// a lost message.
package capacity
