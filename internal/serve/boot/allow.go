package boot

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// quorumGuard rejects a reloaded allow list that would cost the node its quorum, as a truncated
// file may.
type quorumGuard struct {
	// store is nil until the node has started.
	store atomic.Pointer[bucket.Store]
}

// check implements dist.Options.CheckAllowFile.
func (g *quorumGuard) check(allows func(node string) bool) error {
	s := g.store.Load()
	if s == nil {
		return nil
	}
	cfg, up, _ := s.Driver.Membership()
	omitted := slices.DeleteFunc(paxos.Names(up), func(name string) bool { return name == s.Name() || allows(name) })
	if len(omitted) == 0 || len(up)-len(omitted) >= cfg.Quorum() {
		return nil
	}
	return fmt.Errorf("it omits connected members without which there is no quorum: %s; list them, or replace them first",
		strings.Join(omitted, ", "))
}
