package page

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

const (
	// pollInterval is how often a peer's report is requested in a small cluster.
	pollInterval = time.Second
	// maxPollsPerInterval caps the request rate: with more peers, each is polled less often.
	maxPollsPerInterval = 15
	// replyTimeout is how long a peer may take to reply before it is shown as unresponsive.
	replyTimeout = 3 * time.Second
	// portProbeInterval is how often the port of a disconnected peer is probed.
	portProbeInterval = 10 * time.Second
	// stoppedSpareRetention is how long a disconnected spare stays on the page, unless another node
	// is still connected to it.
	stoppedSpareRetention = time.Minute
	// historyRetention is how long disconnected spares and marks are remembered.
	historyRetention = 10 * time.Minute
)

// poller polls the connected peers for their status reports and tracks their connection state.
type poller struct {
	store *bucket.Store

	mu    sync.Mutex
	peers map[string]*peerState
	marks []mark
}

// peerState is the last known state of a peer that runs the store.
type peerState struct {
	connected bool
	// since is when the connection opened or closed; zero if unknown.
	since time.Time
	// inFlight reports that a request is outstanding: a report request, or a port probe if the peer
	// is disconnected. sentAt is when the latest one was sent.
	inFlight bool
	sentAt   time.Time
	// unansweredSince is when the current run of unanswered requests began. A reply or a gap in
	// polling starts a new run.
	unansweredSince time.Time
	// repliedAt is when the latest reply on this connection arrived; zero if there is none.
	repliedAt time.Time
	reply     doctor.Node
	// dialErr is the result of the last port probe; nil if the port is open.
	dialErr error
}

// mark is an event of the last ten minutes, shown on the time axis of the heat maps.
type mark struct {
	At   int64  `json:"at"`
	Text string `json:"text"`
}

// pollDue starts a report request or a port probe for each peer that is due for one.
func (l *poller) pollDue(self status.Report, now time.Time) {
	l.updateConnections(self, now)
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, s := range l.peers {
		p, _ := self.Peer(name)
		switch {
		case s.inFlight:
		case s.connected && now.Sub(s.sentAt) >= l.interval():
			s.markSent(now, l.interval())
			go l.poll(name, s)
		case !s.connected && p.Address != "" && now.Sub(s.sentAt) >= portProbeInterval:
			s.inFlight, s.sentAt = true, now
			go l.probePort(p.Address, s)
		}
	}
}

// markSent records that a report request was sent.
func (s *peerState) markSent(now time.Time, interval time.Duration) {
	if s.repliedAt.After(s.sentAt) || now.Sub(s.sentAt) > interval+replyTimeout {
		s.unansweredSince = now
	}
	s.inFlight, s.sentAt = true, now
}

// interval returns the minimum time between two requests to a peer.
func (l *poller) interval() time.Duration { return intervalFor(len(l.peers), maxPollsPerInterval) }

// intervalFor returns the time between two polls of each target that allows for maxPolls per
// pollInterval. It is slightly below a multiple of pollInterval, because the caller ticks at that
// period and would otherwise skip a tick.
func intervalFor(targets, maxPolls int) time.Duration {
	return pollInterval*time.Duration(1+targets/maxPolls) - pollInterval/4
}

// updateConnections updates the peers from the local node's report, and expires old peers and
// marks.
func (l *poller) updateConnections(self status.Report, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	connected := make(map[string]bool)
	for _, p := range self.Peers {
		connected[p.Node] = p.Connected
		if p.Connected && p.Store && l.peers[p.Node] == nil {
			l.peers[p.Node] = &peerState{}
		}
	}
	for name, s := range l.peers {
		if s.connected == connected[name] {
			continue
		}
		l.peers[name] = &peerState{connected: connected[name], since: now} // discards late replies from the old connection
		if s.connected {
			l.marks = append(l.marks, mark{now.UnixMilli(), name + " lost"})
		}
	}
	for name, s := range l.peers {
		if _, seat := self.Seat(name); !seat && !s.connected && now.Sub(s.since) > historyRetention {
			delete(l.peers, name)
		}
	}
	for _, seat := range self.Seats {
		if l.peers[seat.Node] == nil && seat.Node != self.Node {
			l.peers[seat.Node] = &peerState{}
		}
	}
	l.marks = slices.DeleteFunc(l.marks, func(m mark) bool { return now.UnixMilli()-m.At > historyRetention.Milliseconds() })
}

func (l *poller) poll(name string, s *peerState) {
	ctx, cancel := context.WithTimeout(context.Background(), replyTimeout)
	defer cancel()
	n := doctor.Node{Name: name}
	a, err := l.store.Driver.Ask(ctx, name, driver.ClusterName, etf.Atom("report"))
	if err == nil {
		n.Take(a)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s.inFlight = false
	if err == nil {
		s.repliedAt, s.reply = a.Came, n
	}
}

// probePort checks whether address accepts TCP connections. It sends no handshake, so a node that
// was deliberately disconnected stays disconnected.
func (l *poller) probePort(address string, s *peerState) {
	c, err := net.DialTimeout("tcp", address, replyTimeout)
	if err == nil {
		err = c.Close()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s.inFlight, s.dialErr = false, err
}

// settled reports whether every connected peer has replied or has had pollInterval to do so.
func (l *poller) settled(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.peers {
		if s.connected && s.repliedAt.Before(s.sentAt) && now.Sub(s.sentAt) < pollInterval {
			return false
		}
	}
	return true
}

// errLost is the cause shown for a disconnected peer if no specific error is known.
var errLost = errors.New("the connection was lost")

// facts returns the doctor's input. It omits a connected peer until it replies or times out, and a
// disconnected spare after stoppedSpareRetention.
func (l *poller) facts(self status.Report, now time.Time) (f doctor.Facts) {
	connectErrs := l.store.Driver.Peers().Transport().Trouble()
	f.Nodes = append(f.Nodes, doctor.Node{Name: self.Node, Asked: true, Reach: doctor.Answers, Report: &self})
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, s := range l.peers {
		switch {
		case !s.connected:
			if _, seat := self.Seat(name); seat || now.Sub(s.since) < stoppedSpareRetention || l.connectedElsewhere(name, now) {
				f.Nodes = append(f.Nodes, disconnectedNode(name, self, cmp.Or(connectErrs[name], s.dialErr, errLost)))
			}
		case l.hasRecentReply(s, now):
			f.Nodes = append(f.Nodes, s.reply)
		case !s.unansweredSince.IsZero() && now.Sub(s.unansweredSince) >= replyTimeout:
			f.Nodes = append(f.Nodes, doctor.Node{Name: name, Reach: doctor.Mute})
		}
	}
	f.Sort()
	return f
}

// hasRecentReply reports whether the peer replied to a recent poll.
func (l *poller) hasRecentReply(s *peerState, now time.Time) bool {
	return !s.repliedAt.IsZero() && now.Sub(s.repliedAt) < l.interval()+replyTimeout
}

// connectedElsewhere reports whether any peer reports a connection to the named node.
func (l *poller) connectedElsewhere(name string, now time.Time) bool {
	for _, s := range l.peers {
		if l.hasRecentReply(s, now) && s.reply.Report != nil && s.reply.Report.Connected(name) {
			return true
		}
	}
	return false
}

// disconnectedNode returns the facts for a peer that is unreachable because of why.
func disconnectedNode(name string, self status.Report, why error) doctor.Node {
	p, _ := self.Peer(name)
	n := doctor.Node{Name: name, Address: p.Address}
	n.SetError(why)
	if n.Reach == doctor.Barred || n.Reach == doctor.HungUp {
		n.Reach = doctor.Odd // the advice for these outcomes applies only to the command
	}
	return n
}

// recentMarks returns the marks of the last ten minutes.
func (l *poller) recentMarks() []mark {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]mark{}, l.marks...)
}

// unreachableSince returns when the named peer disconnected or stopped replying; zero if unknown.
func (l *poller) unreachableSince(name string) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch s := l.peers[name]; {
	case s == nil:
		return time.Time{}
	case s.connected:
		return s.unansweredSince
	default:
		return s.since
	}
}
