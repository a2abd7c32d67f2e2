// Package acceptor has the acceptor of a node: what it has promised and accepted for every key, the ties of what it
// accepted, and what it tells those who watch keys. It is a plain state machine, and a part of the store: see package
// machine.
package acceptor
