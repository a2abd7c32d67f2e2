// Package watch decides which events the watches of a bucket's keys get on one node.
// Like package paxos it is a state machine without clock, goroutine or lock.
//
// A Feed learns of entries that were chosen, as its node does, and reports them to
// its subscribers. An entry that was chosen elsewhere may never be learned: messages
// are lost, and a node without a seat gets none. So a feed also polls what the
// members hold, a quorum of them: everything once, and from then on what has
// changed. If nothing has, that costs a small message and its answer. The poll is
// only a hint: if a key has a newer rev than was reported, the feed reads the key
// with a get, which returns only what is chosen.
//
// These rules hold for each subscriber:
//
//  1. It gets an entry only when that is known to be chosen. The revs of a key only
//     grow, even if messages come late or twice.
//  2. Once messages pass again, each subscriber gets the last state of every key.
//  3. What it got up to Current is at least as new as the moment at which it
//     subscribed, or at which it got Missed or Behind.
//  4. It gets Missed if an entry was left out. If the next entry names the one before
//     it, Missed comes before that entry. If it names none, Missed comes once a
//     quorum has reported what it had accepted by then. A subscriber that is too slow
//     gets Missed too, because its queue is bounded.
package watch
