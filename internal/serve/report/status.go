package report

import (
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Of returns the current status of a node.
func Of(s *bucket.Store) status.Report {
	d := s.Driver.Diagnostics()
	r := status.Report{Node: s.Name(), Incarnation: s.Driver.Self().Incarnation, Version: version(), Wire: codec.Version,
		Now: time.Now().UnixMicro(), Up: d.Uptime, Wished: d.Size, Withheld: d.BootstrapBlocked, WithheldAdvice: d.BootstrapAdvice,
		Disk: d.Persistent, DiskStalled: d.DiskStalled, DiskWait: d.DiskWait, DiskMissing: d.DiskMissing, DiskNoSpace: d.DiskNoSpace}
	if err := s.Driver.Err(); err != nil {
		r.Failed = err.Error()
	}
	s.Driver.View(func(v machine.View) {
		addMembership(&r, v)
		addCopy(&r, v)
		if r.Disk {
			addFill(&r, "queue to the disk", v.Backlog(), machine.MaxBacklog)
		}
		r.NeedsDisk = !r.Disk && hasPersistentMember(v)
		r.Settings = settings(d.Timing, s.Driver.Limits())
	})
	r.Replacement = s.LastReplacement()
	r.Scrubs, r.Damage = s.Driver.Integrity()
	r.OwnSettings, r.Room = ownSettings(s.Driver.Limits()), status.RoomOf(s.Driver.Capacity())
	addConnections(&r, s.Driver.Peers().Transport(), d.Contacts)
	addClocks(&r, d.Clocks)
	addFromSources(&r, s) // after addConnections, which sets the certificates
	r.Files, r.OlderSeeds = append(r.Files, s.Driver.Peers().Transport().Files()...), d.OlderSeeds
	for _, b := range s.Buckets() {
		r.Buckets = append(r.Buckets, b.Name())
		if !b.Ready() {
			r.Down = append(r.Down, b.Name())
		}
	}
	addFill(&r, "requests under way", int(d.UnderWay), s.Driver.Limits().UnderWay)
	addQueues(&r, s)
	slices.SortFunc(r.Fills, func(a, b status.Fill) int { return strings.Compare(a.Name, b.Name) })
	addCounters(&r, s)
	c := censusOf(s).latest(s)
	r.Sync = c.syncTime.Microseconds()
	if r.Member() { // the records of a standby or a former member may be outdated
		r.Keys, r.Tied, r.Sessions, r.Usage = c.keys, c.tied, c.sessions, c.usage
		r.EntityHosts, r.MoreEntityHosts = c.hosts.current(s), c.moreHosts
		r.Unhosted, r.Backlogs, r.Alarms = c.unhosted, c.messages.at(c.validAt), c.alarms.at(c.validAt)
		r.Singletons, r.MoreSingletons, r.FailingSingletons = c.singletons.current(s), c.moreSingletons, c.failingSingletons
		r.DescribesWork, r.Counting = true, c.isCounting
	}
	bucket.Shared[unhostedLog](s).update(r.Unhosted, time.Now(), s.Driver.Logger())
	return r
}

// Current is Of for a caller that may wait briefly, and whose previous request may be long ago. The
// counts of a small store are then up to date.
func Current(s *bucket.Store) status.Report {
	censusOf(s).refresh(s)
	return Of(s)
}

// Membership returns a report with only the configuration and the connections to peers. Unlike Of,
// it starts no census.
func Membership(s *bucket.Store) status.Report {
	r := status.Report{Node: s.Name()}
	s.Driver.View(func(v machine.View) { addMembership(&r, v) })
	return r
}

// addMembership adds the configuration, the state of the local member, and the peers that the state
// machine knows.
func addMembership(r *status.Report, v machine.View) {
	cfg := v.Config()
	if cfg.Cluster != 0 {
		r.Cluster = cfg.Cluster.String()
	}
	if cfg.Former != 0 {
		r.Former = cfg.Former.String()
	}
	r.Creation, r.Epoch = v.Creation(r.Node), uint64(cfg.Epoch)
	r.Size, r.Target = v.Size(), v.Target()
	r.VacatesSeats = true
	for _, seat := range cfg.Seats {
		r.Seats = append(r.Seats, status.SeatOf(seat.Node.Name, seat.Node.Incarnation))
	}
	r.Quorum, r.Voting, r.Missing = v.Quorum(), v.Voting(), v.Missing()
	r.Merged, r.ToMerge = v.Merging()
	r.DeclinesBootstrap, r.WithoutState = v.DeclinesBootstrap(), v.WithoutState()
	r.Loss, r.RolledBack = recentDataLoss(cfg, time.Now()), v.Standing() == paxos.RolledBack
	for _, id := range v.Foreign() {
		r.Foreign = append(r.Foreign, id.String())
	}
	for _, p := range v.Peers() {
		r.Peers = append(r.Peers, status.Peer{Node: p.Name, Connected: p.Connected, Store: !p.ID.IsZero(),
			RoundTrip: v.RoundTrip(p.Name)})
	}
}

// hasPersistentMember reports whether a member has announced that it has a data directory.
func hasPersistentMember(v machine.View) bool {
	return slices.ContainsFunc(v.Config().Members(), func(n paxos.NodeID) bool {
		space := v.Space(n.Name)
		return space != nil && space.Persistent
	})
}

// addCopy adds the node's role, and the state of its copy of the data.
func addCopy(r *status.Report, v machine.View) {
	switch v.Role() {
	case paxos.Standby:
		r.Role, r.AwaitsData = status.RoleStandby, !v.HasData()
	case paxos.Seatless:
		r.Role = status.RoleSeatless
	}
	r.Behind, r.Retains = v.Behind(), v.Retains()
	r.CopyAge = v.CopyAge(time.Now().UnixMilli())
	r.CopiedEntries, r.CopiedBytes = v.Copied()
}

// dataLossReportPeriod is how long a data loss is reported. A week reaches operators who check only
// on working days. The period is limited because nothing that they do clears the report, and a
// permanent one would hide the next loss.
const dataLossReportPeriod = 7 * 24 * time.Hour

// recentDataLoss describes when and how the cluster lost its data, or returns "" if it has not lost
// any recently.
func recentDataLoss(c *paxos.Config, now time.Time) string {
	what, when := c.DataLoss(), time.Unix(c.Cluster.BootstrapTime(), 0)
	if what == "" || now.Sub(when).Abs() > dataLossReportPeriod { // a cluster ID of release 0.1 may decode to any time
		return ""
	}
	return when.UTC().Format("2006-01-02 15:04 MST") + ": " + what
}

// settings returns the settings that should be equal on all nodes.
func settings(t paxos.Timing, l *driver.Limits) []status.Number {
	return sortedNumbers(map[string]int64{
		"timing found": t.BootstrapDelay, "timing settle": t.Settle, "timing replace": t.Replace, "timing recover": t.Recover,
		"timing round": t.Round, "timing greet": t.HelloInterval, "limit key": int64(l.Key), "limit value": int64(l.Value),
		"limit ties": int64(l.Ties),
	})
}

// ownSettings returns the settings that depend on the node's machine.
func ownSettings(l *driver.Limits) []status.Number {
	return sortedNumbers(map[string]int64{"limit cache": int64(l.Cache), "limit stored": int64(l.Stored)})
}

// sortedNumbers returns the entries of a map, ordered by name.
func sortedNumbers(values map[string]int64) []status.Number {
	var numbers []status.Number
	for _, name := range slices.Sorted(maps.Keys(values)) {
		numbers = append(numbers, status.Number{Name: name, Value: values[name]})
	}
	return numbers
}

// addConnections adds the diagnostics of the transport, including the nodes that cannot be reached.
func addConnections(r *status.Report, t peers.Transport, contacts map[string]driver.Contact) {
	r.Port, r.Mapper, r.Certificates = int(t.Port()), int(t.Mapper()), t.Certificates()
	for name, addresses := range t.Twins() {
		r.Twins = append(r.Twins, status.Twin{Node: name, Addresses: addresses})
	}
	slices.SortFunc(r.Twins, func(a, b status.Twin) int { return strings.Compare(a.Node, b.Node) })
	errs := make(map[string]error)
	for name, c := range contacts {
		if c.Err != nil && c.State != status.Linked {
			errs[name] = c.Err
		}
	}
	for i := range r.Peers {
		p := &r.Peers[i]
		p.Address = t.Address(p.Node)
		if err := errs[p.Node]; err != nil && !p.Connected {
			p.Trouble, p.Cause = err.Error(), errorKind(contacts[p.Node].State)
		}
		delete(errs, p.Node)
	}
	for name, err := range errs { // nodes that were never connected
		r.Peers = append(r.Peers, status.Peer{Node: name, Address: t.Address(name), Trouble: err.Error(), Cause: errorKind(contacts[name].State)})
	}
	slices.SortFunc(r.Peers, func(a, b status.Peer) int { return strings.Compare(a.Node, b.Node) })
}

// errorKind returns the kind of connection error in a driver.Contact's State, or "" if it is
// not an error.
func errorKind(contact string) string {
	if contact == status.Linked || contact == status.Trying {
		return ""
	}
	return contact
}

// addClocks adds the clock offsets of the connected members.
func addClocks(r *status.Report, clocks machine.Clocks) {
	for i := range r.Peers {
		if p := &r.Peers[i]; p.Connected {
			p.Ahead, p.Doubt = clocks[p.Node].Ahead, clocks[p.Node].Doubt
		}
	}
}

func addFill(r *status.Report, name string, used, limit int) {
	r.Fills = append(r.Fills, status.Fill{Name: name, Used: int64(used), Most: int64(limit)})
}

// addQueues adds the usage of the outboxes, and of the mailboxes of the node's services and of
// r.Buckets.
func addQueues(r *status.Report, s *bucket.Store) {
	names := []string{driver.ClusterName, driver.MonitorName}
	for _, name := range r.Buckets {
		for _, role := range []bucket.Role{bucket.Proposer, bucket.Acceptor, bucket.Learner} {
			names = append(names, bucket.ActorName(name, role))
		}
	}
	for _, name := range names {
		if p := s.ProcessByName(name); p != nil {
			ergoext.While(p, func() {
				mailbox := p.ProcessChannels().Mailbox
				addFill(r, "mailbox of "+name, len(mailbox), cap(mailbox))
			})
		}
	}
	for peer, bytes := range s.Driver.Peers().QueuedBytes() {
		addFill(r, "outbox to "+peer, bytes, s.Driver.Limits().Outbox)
	}
}

// addCounters adds the size of the local acceptor and the request counters.
func addCounters(r *status.Report, s *bucket.Store) {
	add := func(name string, v uint64) {
		r.Counts = append(r.Counts, status.Number{Name: name, Value: int64(v)})
	}
	records, tombstones, ties := s.Held()
	add("records", uint64(records))
	add("tombstones", uint64(tombstones))
	promises, _ := s.Overhead()
	add("promises", uint64(promises))
	add("ties", uint64(ties))
	s.Driver.View(func(v machine.View) {
		add("cached bytes", uint64(v.CachedBytes()))
		add("late reads", uint64(v.LateReads()))
	})
	add("waiters", uint64(s.Driver.Waiters()))
	stats := &s.Driver.Stats
	add("puts", stats.Puts.Load())
	add("gets", stats.Gets.Load())
	add("no quorum", stats.NoQuorum.Load())
	add("busy", stats.Busy.Load())
	add("dropped", stats.Dropped.Load())
	add("bad frames", stats.BadFrames.Load())
}

// modulePath is the path of this module in the build information of a program.
const modulePath = "github.com/paxoskv/paxoskv"

// version returns the version of this module in the running program, or "" if the build does not
// record it.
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
