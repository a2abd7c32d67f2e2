// Package acceptor implements the Paxos acceptor of a node. It stores the promise and the vote for
// every key, tracks the ties of the accepted entries, and serves state transfers and the
// inventories that watches and listings read.
//
// The acceptor is a deterministic state machine without I/O. Package machine combines it with the
// other roles, and docs/internals/protocol.md explains its rules.
package acceptor
