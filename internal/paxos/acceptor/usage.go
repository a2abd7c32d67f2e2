package acceptor

import "github.com/paxoskv/paxoskv/internal/paxos/capacity"

// Usage returns the size of the entries. The caller must not modify it.
func (a *Acceptor) Usage() *capacity.Usage { return &a.usage }
