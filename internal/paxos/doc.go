// Package paxos defines the types of the protocol: ballots, entries, configurations, messages and outputs. Each key
// is a register that is decided by its own Basic Paxos instance [Lamport, Paxos Made Simple, 2001] and erased by
// choosing a tombstone. A chain of configurations, each decided by one Paxos instance, lists the members that vote.
//
// The subpackages acceptor, proposer and membership implement the roles, and machine combines them into one node.
// All are deterministic state machines without I/O: they take messages and observations as inputs, and append
// messages, results, writes and timers to an Output. The model checker, the simulator and the golden scenarios in
// tests/ rely on that determinism.
//
// docs/protocol.md defines the terms: ballot, rev, record, floor, collected, tie, epoch and seat. A quorum of N
// seats is N/2 + 1. Votes are counted by member ID, so a duplicated reply counts once.
package paxos
