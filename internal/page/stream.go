package page

import (
	"context"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/changes"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
	"github.com/paxoskv/paxoskv/term"
)

// stream is the keys that changed lately. A member hears of all of them. A node without a
// seat hears only of its own puts, so it asks a member.
type stream struct {
	mu sync.Mutex
	// teller is the node that reports them, and told its latest report, if it is another node.
	source   string
	fetched  changes.Batch
	sentAt   time.Time
	inFlight bool
}

// tellerOf is the node to listen to: itself if it votes, or else a member that is connected.
func changeSource(self status.Report) string {
	for _, s := range self.Seats {
		if !self.Voting && self.Connected(s.Node) {
			return s.Node
		}
	}
	return self.Node
}

// follow listens to a node from now on.
func (s *stream) follow(source string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.source = source
}

// since returns the changes after the first so many that the teller has counted. Another teller may
// tell of some again.
func (s *stream) since(after uint64, on *store.Store) changes.Batch {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.source == on.Name() {
		return changes.Since(on, after)
	}
	if !s.inFlight && time.Since(s.sentAt) >= pollInterval {
		s.inFlight, s.sentAt = true, time.Now()
		go s.fetch(on, s.source)
	}
	n := s.fetched
	if fresh, all := n.Total-min(after, n.Total), uint64(len(n.Changes)); fresh < all {
		n.Changes = n.Changes[all-fresh:]
	}
	return n
}

func (s *stream) fetch(on *store.Store, source string) {
	ctx, cancel := context.WithTimeout(context.Background(), replyTimeout)
	defer cancel()
	a, err := on.Ask(ctx, source, store.ClusterName, etf.Tuple{etf.Atom("changes"), 0})
	var batch changes.Batch
	if err == nil {
		var raw []byte
		if raw, err = term.Encode(a.Term); err == nil {
			err = term.DecodeInto(raw, &batch)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inFlight = false; err == nil {
		s.fetched = batch
	}
}
