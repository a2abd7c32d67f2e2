// Package machine is one node of the protocol as one state machine: its member, its acceptor and its proposer, with their
// timers and its erasures. Package store drives it.
package machine
