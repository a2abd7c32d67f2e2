package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

const (
	// leaseTime is how long a member's reply confirms the lock, counted from when the request was
	// sent. The member does not suspect this process for 2/3 of the silence timeout (3.3 s) after
	// the request. That exceeds leaseTime plus paxos.MaxSuspicion, so members that disconnect one
	// after another cannot erase the key unnoticed.
	leaseTime = 1500 * time.Millisecond
	// DefaultGrace is how long a holder may take to stop after a loss. It has then stopped before
	// the members can erase the key, because leaseTime plus DefaultGrace is less than 2/3 of the
	// default silence timeout.
	DefaultGrace = 1500 * time.Millisecond
	// memberPingInterval is the delay between two pings of a member.
	memberPingInterval = 300 * time.Millisecond
	// sparePingInterval is the delay between two pings of a spare, which must be connected by the
	// time it becomes a member.
	sparePingInterval = time.Second
)

// lease computes until when the lock is guaranteed to be held. The key is erased only when a quorum
// has lost its connection to this process, so the lock is safe while enough members reply to rule
// out such a quorum. See docs/internals/protocol.md, "Confirmations".
type lease struct {
	// view is the latest report of a node with a quorum, or of a member that merges after a resize.
	view status.Report
	// pinged has, for each node, the send time of the latest ping that it replied to.
	pinged map[string]time.Time
	// grown is set if view is of the epoch in which a cluster of one has grown. soleExpiry is the
	// expiry from before that growth. It stays valid, because the new members withhold their
	// suspicions for longer.
	grown      bool
	soleExpiry time.Time
	// paused is set if view is of another resize after which the members had no quorum, as happens
	// beside a member of release 0.5 or earlier.
	paused bool
	// adopted has, for each member, the epoch of the last such resize that it has reported.
	adopted map[string]uint64
}

// record applies the reply of a node.
func (l *lease) record(p pong) {
	if p.report != nil && l.trusts(p.node, *p.report) {
		l.observe(*p.report)
	}
	if p.quorum || p.report != nil && l.confirmsWithoutQuorum(*p.report) {
		l.pinged[p.node] = p.pinged
	}
}

// confirmsWithoutQuorum reports whether r is from a member that lacks a quorum because of a resize.
func (l *lease) confirmsWithoutQuorum(r status.Report) bool {
	return l.isCurrent(r) && (l.grown || l.paused && awaitsMerges(r))
}

// awaitsMerges reports whether r is from a member that is connected to enough members for a quorum,
// of which too few vote. It would learn of a later epoch, like a member with a quorum.
func awaitsMerges(r status.Report) bool {
	return !r.Quorum && r.Member() && !r.RolledBack && len(r.Members()) >= paxos.Quorum(r.Size)
}

// trusts reports whether the report r of a node may change the view. A spare's report counts only
// if it shows a completed growth from one, because the first member may have stopped since. The new
// members have a quorum only after that member has adopted the growth.
func (l *lease) trusts(node string, r status.Report) bool {
	_, seated := l.view.Seat(node)
	return seated || r.Quorum && l.reportsGrowth(r)
}

// isCurrent reports whether r is of the same epoch as the view.
func (l *lease) isCurrent(r status.Report) bool {
	return r.Cluster == l.view.Cluster && r.Epoch == l.view.Epoch
}

// observe adopts the membership in r, unless r is stale or comes from a node without a quorum. The
// first member reports a growth from one also without a quorum, and then no longer erases keys by
// itself. For other resizes, see observePause.
func (l *lease) observe(r status.Report) {
	switch {
	case l.reportsGrowth(r):
		l.soleExpiry = l.expiry()
		l.view, l.grown = r, true
	case r.Quorum && r.ToMerge > 0 && r.Size < l.view.Size && l.reportsResizeStep(r):
		l.observePause(r) // the members vote at once, but the larger size needs more replies
	case r.Quorum && (r.Cluster != l.view.Cluster || r.Epoch >= l.view.Epoch):
		l.grown = l.grown && l.isCurrent(r)
		l.paused = l.paused && l.isCurrent(r)
		l.view = r
	case awaitsMerges(r) && l.reportsResizeStep(r):
		l.observePause(r)
	}
}

// reportsResizeStep reports whether r is of a later epoch than the view, with one seat more or
// less.
func (l *lease) reportsResizeStep(r status.Report) bool {
	return r.Cluster == l.view.Cluster && r.Epoch > l.view.Epoch && (r.Size == l.view.Size+1 || r.Size == l.view.Size-1)
}

// observePause adopts the membership in r once a quorum of the former members has reported its
// epoch. The former epoch can then erase nothing.
func (l *lease) observePause(r status.Report) {
	if l.adopted == nil {
		l.adopted = make(map[string]uint64)
	}
	l.adopted[r.Node] = r.Epoch
	adopters := 0
	for _, seat := range l.view.Seats {
		if l.adopted[seat.Node] == r.Epoch {
			adopters++
		}
	}
	if adopters >= paxos.Quorum(l.view.Size) {
		l.view, l.paused, l.grown, l.adopted = r, true, false, nil
	}
}

// reportsGrowth reports whether the view is of a cluster of one, whose member is part of a larger
// cluster in r.
func (l *lease) reportsGrowth(r status.Report) bool {
	if l.view.Size != 1 || r.Size <= 1 || r.Cluster != l.view.Cluster {
		return false
	}
	return slices.ContainsFunc(l.view.Seats, func(s status.Seat) bool {
		_, seated := r.Seat(s.Node)
		return seated
	})
}

// needed returns how many members must reply so that the remaining members cannot form a quorum.
func (l *lease) needed() int { return max(1, l.view.Size-paxos.Quorum(l.view.Size)+1) }

// expiry returns when the lease expires, or the zero time if too few members have ever replied.
func (l *lease) expiry() time.Time {
	var times []time.Time
	for _, seat := range l.view.Seats {
		if at, ok := l.pinged[seat.Node]; ok {
			times = append(times, at)
		}
	}
	if len(times) < l.needed() {
		return l.soleExpiry
	}
	slices.SortFunc(times, time.Time.Compare)
	if expiry := times[len(times)-l.needed()].Add(leaseTime); expiry.After(l.soleExpiry) {
		return expiry
	}
	return l.soleExpiry
}

func (l *lease) responds(node string, now time.Time) bool {
	return now.Sub(l.pinged[node]) < 2*memberPingInterval
}

// degraded reports whether a seat is vacant or vacated, or a member does not respond, so that a
// spare may become a member at any time.
func (l *lease) degraded(now time.Time) bool {
	isOpen := func(s status.Seat) bool { return s.Vacated || !l.responds(s.Node, now) }
	return len(l.view.Seats) < l.view.Size || slices.ContainsFunc(l.view.Seats, isOpen)
}

// Guard renews the lease of a lock. It pings each node of the cluster independently, and reports
// when the lock may be lost.
type Guard struct {
	lock   *Lock
	cancel context.CancelFunc
	probes sync.WaitGroup
	pongs  chan pong
	// erased is closed by noteErasure, once a member has reported that the key is erased.
	erased      chan struct{}
	noteErasure func()
	// stopped is closed by Stop.
	stopped <-chan struct{}
	// view and degraded are copies from the lease, for the probes.
	view     atomic.Pointer[status.Report]
	degraded atomic.Bool

	// confirmed is closed when enough members have replied for the first time.
	confirmed chan struct{}
	// done is closed when the guard has stopped, or the lock may be lost. Only then may the fields
	// below be read.
	done   chan struct{}
	lease  lease
	loss   error
	lostAt time.Time
}

// pong is the reply of a node to a ping.
type pong struct {
	node   string
	quorum bool
	pinged time.Time
	report *status.Report // nil unless the members may have changed
}

// startGuard starts a guard for a key that was just put, and returns when the members have
// confirmed the lock. ctx limits only that wait, which is at most leaseTime.
func (l *Lock) startGuard(ctx context.Context, r status.Report) (*Guard, error) {
	guarding, cancel := context.WithCancel(context.WithoutCancel(ctx))
	g := &Guard{lock: l, cancel: cancel, pongs: make(chan pong), erased: make(chan struct{}), stopped: guarding.Done(),
		confirmed: make(chan struct{}), done: make(chan struct{}), lease: lease{view: r, pinged: make(map[string]time.Time)}}
	g.noteErasure = sync.OnceFunc(func() { close(g.erased) })
	go g.run(guarding)
	select {
	case <-g.confirmed:
		return g, nil
	case <-g.done:
	case <-ctx.Done():
	}
	g.Stop()
	return nil, request.Failed("no_quorum")
}

// Stop stops the guard, and waits until it no longer uses the client.
func (g *Guard) Stop() {
	g.cancel()
	<-g.done
	g.probes.Wait()
}

// ErrErased is the loss of a lock whose key is known to be erased, so that it may have another
// holder already.
var ErrErased = errors.New("the key was erased")

// Wait waits until the lock may be lost, and returns since when and why. The error is nil if the
// guard was stopped first.
func (g *Guard) Wait() (lostAt time.Time, loss error) {
	<-g.done
	return g.lostAt, g.loss
}

// WaitErased waits until the key is known to be erased, which may be some time after Wait has
// returned. It returns false if the guard is stopped first.
func (g *Guard) WaitErased() bool {
	select {
	case <-g.erased:
		return true
	case <-g.stopped:
		return false
	}
}

func (g *Guard) run(ctx context.Context) {
	defer close(g.done)
	probes := make(map[string]context.CancelFunc)
	g.probeAll(ctx, probes)
	expiry, confirmed := time.Now().Add(leaseTime), false
	for {
		select {
		case p := <-g.pongs:
			g.lease.record(p)
			if p.report != nil {
				g.probeAll(ctx, probes)
			}
			g.degraded.Store(g.lease.degraded(time.Now()))
			if next := g.lease.expiry(); !confirmed && time.Until(next) > 0 {
				expiry, confirmed = next, true
				close(g.confirmed)
			} else if confirmed {
				expiry = next
			}
		case <-time.After(time.Until(expiry)):
			g.lostAt = time.Now().Add(max(time.Until(expiry), -DefaultGrace)) // a change of members can move the expiry far back
			g.loss = fmt.Errorf("fewer than %d of %d members have confirmed it for %v", g.lease.needed(), g.lease.view.Size, leaseTime)
			return
		case <-g.erased:
			g.lostAt, g.loss = time.Now(), ErrErased
			return
		case <-ctx.Done():
			return
		}
	}
}

// probeAll keeps one probe running for each member and each connected spare.
func (g *Guard) probeAll(ctx context.Context, probes map[string]context.CancelFunc) {
	view := g.lease.view
	g.view.Store(&view)
	listed := map[string]bool{view.Node: true}
	for _, seat := range view.Seats {
		listed[seat.Node] = true
	}
	for _, p := range view.Peers {
		listed[p.Node] = listed[p.Node] || p.Connected && p.Store
	}
	for node, cancel := range probes {
		if !listed[node] && !g.lock.Reaches(node) {
			cancel()
			delete(probes, node)
			delete(g.lease.pinged, node)
		}
	}
	for node, wanted := range listed {
		if wanted && probes[node] == nil {
			ctx, cancel := context.WithCancel(ctx)
			probes[node] = cancel
			g.probes.Go(func() { g.probe(ctx, node) })
		}
	}
}

func (g *Guard) isMember(node string) bool {
	_, seated := g.view.Load().Seat(node)
	return seated
}

// probe keeps node connected, pings it, and sends each reply to g.pongs.
func (g *Guard) probe(ctx context.Context, node string) {
	g.probes.Go(func() { g.awaitErasure(ctx, node) })
	var known etf.Term // the nodes and the size at the time of the last report
	var reported time.Time
	for interval := time.Duration(0); sleep.For(ctx, interval); {
		alone := g.view.Load().Size == 1 // a growth makes the lease depend on the spares at once
		if interval = sparePingInterval; g.isMember(node) || alone {
			interval = memberPingInterval
		}
		peer, _ := g.view.Load().Peer(node)
		if g.lock.dialer.dial(ctx, node, peer.Address) != nil {
			continue
		}
		p := pong{node: node, pinged: time.Now()}
		quorum, err := request.ValueOf[bool](g.ask(ctx, node, request.QuorumCall()))
		if err != nil || !quorum && !g.isMember(node) {
			continue
		}
		p.quorum = quorum
		// A report makes the node count its keys, so request one only when the membership may have
		// changed.
		if g.isMember(node) || alone && quorum {
			nodes, _ := request.ValueOf[any](g.ask(ctx, node, request.NodesAndSizeCall()))
			if !quorum || !SameTerm(nodes, known) || g.degraded.Load() && time.Since(reported) > sparePingInterval {
				r, err := request.ReportOf(g.ask(ctx, node, request.ReportCall()))
				if err != nil {
					continue
				}
				p.report = &r
				if r.Quorum { // the lease may ignore any other
					known, reported = nodes, time.Now()
				}
			}
		}
		select {
		case g.pongs <- p:
		case <-ctx.Done():
		}
	}
}

// awaitErasure keeps a {lost, ...} subscription open on a member, and closes g.erased if the key
// is erased. The reasons no_quorum and closed concern only that member, so it subscribes again
// after them and after a reconnection.
func (g *Guard) awaitErasure(ctx context.Context, node string) {
	l := g.lock
	pid, messages, err := l.Listen(ctx)
	if err != nil {
		return // the client has stopped, so the lease expires
	}
	var subscribed uint64 // the serial of the connection that carried the request
	for {
		if _, serial := l.Wire.Link(node); serial != 0 && serial != subscribed && g.isMember(node) {
			_, err := g.ask(ctx, node, request.LostCall(pid, l.key, request.RevTerm(l.rev)))
			if err == nil {
				subscribed = serial
			}
		}
		select {
		case m := <-messages:
			if event, _ := readNotification(m); errors.Is(event.Err, status.ErrErased) {
				g.noteErasure()
				return
			}
			subscribed = 0
			sleep.For(ctx, memberPingInterval)
		case <-time.After(memberPingInterval):
		case <-ctx.Done():
			return
		}
	}
}

// ask is Cluster.Ask within leaseTime.
func (g *Guard) ask(ctx context.Context, node string, call request.Call) (request.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, leaseTime)
	defer cancel()
	return g.lock.Ask(ctx, node, call)
}
