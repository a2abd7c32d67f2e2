package page

import (
	"context"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// stream supplies recent key changes. A member learns of all changes. A spare learns only of its
// own puts, so it fetches the changes from a member.
type stream struct {
	mu sync.Mutex
	// source is the node that supplies the changes. If that is a peer, fetched is its latest reply.
	source   string
	fetched  report.ChangeBatch
	sentAt   time.Time
	inFlight bool
}

// changeSource returns the node to read changes from: a connected member if the local node does not
// vote, otherwise the local node.
func changeSource(self status.Report) string {
	for _, s := range self.Seats {
		if !self.Voting && self.Connected(s.Node) {
			return s.Node
		}
	}
	return self.Node
}

// follow sets the node that supplies the changes.
func (s *stream) follow(source string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.source = source
}

// since returns the changes that follow position after in the source's history. When the source
// changes, some may be returned twice.
func (s *stream) since(after uint64, on *bucket.Store) report.ChangeBatch {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.source == on.Name() {
		return report.ChangesSince(on, after)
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

func (s *stream) fetch(on *bucket.Store, source string) {
	ctx, cancel := context.WithTimeout(context.Background(), replyTimeout)
	defer cancel()
	a, err := on.Driver.Ask(ctx, source, driver.ClusterName, etf.Tuple{etf.Atom("changes"), 0})
	var batch report.ChangeBatch
	if err == nil {
		var raw []byte
		if raw, err = term.Encode(a.Term); err == nil {
			err = term.DecodeInto(raw, &batch)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inFlight = false
	if err == nil {
		s.fetched = batch
	}
}
