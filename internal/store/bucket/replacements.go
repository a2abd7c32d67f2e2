package bucket

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A configuration names neither the member that a node has replaced nor the time. So each node
// compares the configurations that it adopts, and keeps the last replacement in memory. After its
// start it copies that of the members, so that the information outlasts a rolling restart.

// replacementQueryTimeout is how long a starting node waits for the report of one member.
const replacementQueryTimeout = 5 * time.Second

// replacements has the last replacement in a node's cluster.
type replacements struct {
	mu sync.Mutex
	// adopted is the latest configuration, or nil.
	adopted *paxos.Config
	last    status.Replacement
	// hadQuorum is set by the node's first quorum. An earlier change may be from its downtime.
	hadQuorum bool
}

// LastReplacement returns the last replacement of a member that this node knows of.
func (s *Store) LastReplacement() status.Replacement {
	r := Shared[replacements](s)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// recordReplacement records the replacement that has led to a configuration, if there is one.
func (s *Store) recordReplacement(cfg *paxos.Config) {
	if isFirst := Shared[replacements](s).adopt(cfg, time.Now()); isFirst {
		go s.copyLastReplacement()
	}
}

// adopt compares a configuration with the previous one, and reports whether it is the first.
func (r *replacements) adopt(cfg *paxos.Config, now time.Time) (isFirst bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	previous := r.adopted
	if previous == nil || previous.Cluster != cfg.Cluster {
		r.adopted, r.last = cfg, status.Replacement{}
		return previous == nil
	}
	if cfg.Epoch <= previous.Epoch {
		return false
	}
	found := replacementBetween(previous, cfg)
	if found.Exists() && r.hadQuorum {
		found.At = now.UnixMilli()
	}
	r.adopted, r.last = cfg, r.last.Latest(found)
	return false
}

// replacementBetween compares the names of the members. A restart without the state and a vacated
// seat keep the name, and a resize only adds or only removes one, so they are no replacements.
func replacementBetween(before, after *paxos.Config) (r status.Replacement) {
	oldNames, newNames := paxos.Names(before.Members()), paxos.Names(after.Members())
	for _, seat := range after.Seats {
		if seat.Replaced && !slices.Contains(oldNames, seat.Node.Name) {
			r.New, r.Epoch = append(r.New, seat.Node.Name), max(r.Epoch, uint64(seat.Since))
		}
	}
	r.Old = slices.DeleteFunc(oldNames, func(name string) bool { return slices.Contains(newNames, name) })
	if len(r.Old) == 0 || len(r.New) == 0 {
		return status.Replacement{}
	}
	return r
}

// copyLastReplacement waits for a quorum, and then merges the replacements in the reports of the
// connected members. It requests none unless the configuration shows a replacement.
func (s *Store) copyLastReplacement() {
	if Await(s.Driver.Context(), func() *Store { return s }, HasQuorum) != nil {
		return
	}
	r := Shared[replacements](s)
	r.mu.Lock()
	r.hadQuorum = true
	r.mu.Unlock()
	cfg, up, _ := s.Driver.Membership()
	if cfg == nil || !slices.ContainsFunc(cfg.Seats, func(seat paxos.Seat) bool { return seat.Replaced }) {
		return
	}
	for _, member := range up {
		if member.Name == s.Name() {
			continue
		}
		if report, err := s.requestReport(member.Name); err == nil {
			r.record(&report)
		}
	}
}

func (r *replacements) record(report *status.Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if report.Cluster == r.adopted.Cluster.String() {
		r.last = r.last.Latest(report.Replacement)
	}
}

func (s *Store) requestReport(node string) (status.Report, error) {
	ctx, cancel := context.WithTimeout(s.Driver.Context(), replacementQueryTimeout)
	defer cancel()
	reply, err := s.Driver.Ask(ctx, node, driver.ClusterName, etf.Atom("report"))
	if err != nil {
		return status.Report{}, err
	}
	return status.Parse(reply.Term)
}
