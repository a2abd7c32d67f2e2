package bucket

import (
	"context"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// This file serves the text keys that releases 0.4 and 0.5 encode differently.

// HasOldTextNode reports whether a member or a connected node is known to be of release 0.4 or
// earlier. It waits briefly for the capabilities of a node that has just connected.
func (s *Store) HasOldTextNode(ctx context.Context) bool {
	for waited := time.Duration(0); ; waited += capabilitiesInterval {
		x := s.support(paxos.CapDeleteKey)
		if x.lacking != "" || !x.awaited || waited >= capabilitiesGrace || !sleep.For(ctx, capabilitiesInterval) {
			return x.lacking != ""
		}
	}
}

// Or selects the keys of s and those of other. The members filter by the common start of both.
func (s *Selection) Or(other *Selection) *Selection {
	common := 0
	for common < min(len(s.path), len(other.path)) && s.path[common] == other.path[common] {
		common++
	}
	either := Where(func(term string) bool { return s.has(term) || other.has(term) })
	if common > 0 {
		either.path = s.path[:common]
		either.filter = paxos.NewPaths(either.path)
	}
	return either
}
