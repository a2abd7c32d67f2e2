// Package proposer has the proposer of a node. It drives operations (put, get, erase, release, collect) to their end, one
// ballot at a time for each key. decide is the decision table of the protocol: what a proposer does with the promises of a
// quorum. It is a plain state machine, and a part of the store: see package machine.
package proposer
