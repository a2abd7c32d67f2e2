// Package acceptor implements the Paxos acceptor of a node. It stores the promise and the vote for
// every key, and serves state transfers and the inventories that watches and listings read. Its
// replies include the states of the entries' ties, which package ties tracks.
//
// The acceptor is a deterministic state machine without I/O. Package machine combines it with the
// other roles, and docs/internals/protocol.md explains its rules.
package acceptor
