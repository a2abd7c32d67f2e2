package store

import (
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/codec"
	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/status"
)

// Report is the status of the node; see package status.
func (s *Store) Report() status.Report {
	t := time.Now()
	r := status.Report{Node: s.name, Incarnation: s.Self().Incarnation, Version: version(), Wire: codec.Version,
		Now: t.UnixMicro(), Up: s.up()}
	if err := s.Err(); err != nil {
		r.Failed = err.Error()
	}
	s.View(func(m machine.View) { s.reportMember(m, &r) })
	s.reportWire(&r)
	s.reportClocks(&r)
	for _, b := range s.Buckets() {
		r.Buckets = append(r.Buckets, b.name)
		if !b.ready() {
			r.Down = append(r.Down, b.name)
		}
	}
	s.reportFills(&r)
	s.reportCounts(&r)
	c := s.Census()
	r.Keys, r.Tied, r.Sync = c.Keys, c.Tied, c.Sync.Microseconds()
	return r
}

// reportMember adds what the replica knows.
func (s *Store) reportMember(m machine.View, r *status.Report) {
	cfg := m.Config()
	if cfg.Cluster != 0 {
		r.Cluster = cfg.Cluster.String()
	}
	if cfg.Former != 0 {
		r.Former = cfg.Former.String()
	}
	r.Creation, r.Epoch = m.Creation(s.name), uint64(cfg.Epoch)
	r.Size, r.Wished, r.Target = m.Size(), s.opts.Size, m.Target()
	for _, st := range cfg.Seats {
		r.Seats = append(r.Seats, status.Seat{Node: st.Node.Name, Incarnation: st.Node.Incarnation})
	}
	r.Quorum, r.Voting, r.Missing = m.Quorum(), m.Voting(), m.Missing()
	r.Merged, r.ToMerge = m.Merging()
	r.Withheld, r.Loss = s.withheld(m), loss(cfg, time.Now())
	for _, id := range m.Foreign() {
		r.Foreign = append(r.Foreign, id.String())
	}
	for _, p := range m.Peers() {
		r.Peers = append(r.Peers, status.Peer{Node: p.Name, Connected: p.Connected, Store: !p.ID.IsZero(),
			RoundTrip: m.RoundTrip(p.Name)})
	}
	r.Disk, r.RolledBack = s.disk != nil, m.Standing() == paxos.RolledBack
	if r.Disk {
		s.disk.report(r)
		r.Fills = append(r.Fills, status.Fill{Name: "queue to the disk", Used: int64(m.Backlog()), Most: machine.MaxBacklog})
	}
	t, l := s.opts.Timing, s.limits.Load()
	r.Settings = numbers(map[string]int64{
		"timing found": t.BootstrapDelay, "timing settle": t.Settle, "timing replace": t.Replace, "timing recover": t.Recover,
		"timing round": t.Round, "timing greet": t.HelloInterval, "limit key": int64(l.Key), "limit value": int64(l.Value),
		"limit ties": int64(l.Ties),
	})
}

// reportWire adds what the distribution reports about the connections.
func (s *Store) reportWire(r *status.Report) {
	d := s.peers.Transport()
	r.Port, r.Mapper, r.Certificates = int(d.Port()), int(d.Mapper()), d.Certificates()
	for name, addresses := range d.Twins() {
		r.Twins = append(r.Twins, status.Twin{Node: name, Addresses: addresses})
	}
	slices.SortFunc(r.Twins, func(a, b status.Twin) int { return strings.Compare(a.Node, b.Node) })
	trouble, contacts := d.Trouble(), d.Contacts()
	for i := range r.Peers {
		p := &r.Peers[i]
		p.Address = d.Address(p.Node)
		if err := trouble[p.Node]; err != nil && !p.Connected {
			p.Trouble, p.Cause = err.Error(), cause(contacts[p.Node])
		}
		delete(trouble, p.Node)
	}
	for name, err := range trouble { // nodes that were never connected
		r.Peers = append(r.Peers, status.Peer{Node: name, Address: d.Address(name), Trouble: err.Error(), Cause: cause(contacts[name])})
	}
	slices.SortFunc(r.Peers, func(a, b status.Peer) int { return strings.Compare(a.Node, b.Node) })
}

// cause is the kind of trouble with a node, by how this one stands with it.
func cause(contact string) string {
	if contact == status.Linked || contact == status.Trying {
		return ""
	}
	return contact
}

// reportFills adds how full the mailboxes and outboxes are, and how many requests are
// running.
func (s *Store) reportFills(r *status.Report) {
	add := func(name string, used, most int) {
		r.Fills = append(r.Fills, status.Fill{Name: name, Used: int64(used), Most: int64(most)})
	}
	names := []string{ClusterName, MonitorName}
	for _, bucket := range r.Buckets {
		for role := range roles {
			names = append(names, ActorName(bucket, role))
		}
	}
	for _, name := range names {
		if p := s.node.ProcessByName(name); p != nil {
			ergoext.While(p, func() {
				mailbox := p.ProcessChannels().Mailbox
				add("mailbox of "+name, len(mailbox), cap(mailbox))
			})
		}
	}
	limits := s.limits.Load()
	add("requests under way", int(s.underWay.Load()), limits.UnderWay)
	for name, waiting := range s.peers.QueuedBytes() {
		add("outbox to "+name, waiting, limits.Outbox)
	}
	slices.SortFunc(r.Fills, func(a, b status.Fill) int { return strings.Compare(a.Name, b.Name) })
}

func (s *Store) reportCounts(r *status.Report) {
	add := func(name string, v uint64) {
		r.Counts = append(r.Counts, status.Number{Name: name, Value: int64(v)})
	}
	records, tombstones, ties := s.Held()
	add("records", uint64(records))
	add("tombstones", uint64(tombstones))
	add("ties", uint64(ties))
	stats := &s.Stats
	add("puts", stats.Puts.Load())
	add("gets", stats.Gets.Load())
	add("no quorum", stats.NoQuorum.Load())
	add("busy", stats.Busy.Load())
	add("dropped", stats.Dropped.Load())
	add("bad frames", stats.BadFrames.Load())
}

// modulePath is the path of this module in the build information of a program.
const modulePath = "github.com/paxoskv/paxoskv"

// version is the release of the store in this program; "" if the build does not have it.
func version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path == modulePath {
			return m.Version
		}
	}
	return ""
}
