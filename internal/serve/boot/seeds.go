package boot

import (
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/discover"
)

// seeds are the nodes that a node was told to join, and those that it has discovered.
type seeds struct {
	join []string

	mu         sync.Mutex
	discovered []string
}

// names implements driver.Options.Seeds.
func (s *seeds) names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Concat(s.join, s.discovered)
}

// update records a result of discovery. After an error, the earlier nodes may still exist.
func (s *seeds) update(nodes []discover.Node, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.discovered = nil
	}
	for _, n := range nodes {
		s.discovered = append(s.discovered, n.Name)
	}
	slices.Sort(s.discovered)
	s.discovered = slices.Compact(s.discovered)
}
