// Package store groups the meaning of each operation, once for all interfaces: puts, reads, lists
// and watches (bucket), locks, names and sessions (coord), transactions and backups (txn), and what
// those share (entitykey, readcache, stopstate).
//
// These packages build on the driver's operations, and may block. They may import the groups node,
// paxos and base.
package store
