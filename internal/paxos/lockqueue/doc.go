// Package lockqueue decides which waiter of a lock puts its key next. Each node reports its oldest
// waiter to the key's coordinator (waiters.go), which gives one node at a time a turn
// (coordinator.go). A waiter holds the key only if its put succeeds, so a lost message or a second
// coordinator can change the order, but not who holds the key.
//
// Both sides follow the current holder's entry with a confirm.Lookout: the coordinator as its
// blocker, and the node with the next turn as its candidate. The parameter now is the elapsed time
// of package observer.
//
// The permits of package proposer are a separate mechanism. They order the rounds on any key, and
// nodes of all releases use them.
package lockqueue
