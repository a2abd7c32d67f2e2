// Package proposer implements the Paxos proposer of a node. It runs operations (put, get, erase,
// release, settle, collect) to completion, with one ballot at a time per key. The function decide
// is the protocol's decision table: it maps the promises of a quorum to an entry to propose and a
// result.
//
// Start with phase.go, which lists the phases of an operation and what ends each. A put then runs
// through keyqueue.go, fast.go and round.go, and a get through read.go. Messages enter in
// replies.go, and timers in timeout.go.
//
// The proposer is a deterministic state machine without I/O. Package machine combines it with the
// other roles, and docs/internals/protocol.md explains its rules.
package proposer
