// Package membership has a node as a member of its cluster: the configuration that it has adopted, its vote on the next one,
// the state that it merges before it votes in a new seat, and the members that pass on its messages to nodes that it is not
// connected to. It is a plain state machine, and a part of the store: see package machine.
package membership
