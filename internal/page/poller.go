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

	"github.com/paxoskv/paxoskv/internal/doctor"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
)

const (
	// askEvery is how often a node is asked for its report; where there are more than
	// askMost nodes, each is asked less often.
	pollInterval        = time.Second
	maxPollsPerInterval = 15
	// patience is how long a node may take to answer before it counts as one that hangs.
	replyTimeout = 3 * time.Second
	// knockEvery is how often it is looked whether anybody listens where a lost node did.
	portProbeInterval = 10 * time.Second
	// stopped is how long a node without a seat is shown after it has gone. While others are
	// connected to it, it is shown as long as it is remembered.
	stoppedSpareRetention = time.Minute
	historyRetention      = 10 * time.Minute
)

// look is what a node knows of the others: it asks those that it is connected to.
type poller struct {
	store *store.Store

	mu    sync.Mutex
	peers map[string]*peerState
	marks []mark
}

// sighting is another node of the store, as it was seen last.
type peerState struct {
	connected bool
	// since is when the connection came, or when it was lost; zero where that is not known.
	since time.Time
	// asking says that a question is under way, put at asked: to the node itself, or where
	// it is lost, to the port where it listened.
	inFlight bool
	sentAt   time.Time
	// silent is when the first of the questions was put that have no answer yet. Before
	// that nobody had asked for a while, or there was an answer.
	unansweredSince time.Time
	// came is when the latest answer of this connection came; zero where there is none.
	repliedAt time.Time
	reply     doctor.Node
	// refused is why a lost node cannot be reached; nil where its port is open.
	dialErr error
}

// mark is something that happened in the last ten minutes, to be seen beside the load.
type mark struct {
	At   int64  `json:"at"`
	Text string `json:"text"`
}

// ask has all nodes asked that are due.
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

// question records that a connected node is asked.
func (s *peerState) markSent(now time.Time, interval time.Duration) {
	if s.repliedAt.After(s.sentAt) || now.Sub(s.sentAt) > interval+replyTimeout {
		s.unansweredSince = now
	}
	s.inFlight, s.sentAt = true, now
}

// pace is how often each node is asked, a little less, since those who ask do so by a clock
// of the same pace.
func (l *poller) interval() time.Duration {
	return pollInterval*time.Duration(1+len(l.peers)/maxPollsPerInterval) - pollInterval/4
}

// notice takes over from the node's own report who is connected.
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
		l.peers[name] = &peerState{connected: connected[name], since: now} // answers to the former one come too late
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
	a, err := l.store.Ask(ctx, name, store.ClusterName, etf.Atom("report"))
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

// knock looks whether anybody listens at an address, without a word: a node that was
// disconnected on purpose stays so.
func (l *poller) probePort(address string, s *peerState) {
	c, err := net.DialTimeout("tcp", address, replyTimeout)
	if err == nil {
		err = c.Close()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s.inFlight, s.dialErr = false, err
}

// settled says whether every connected node has answered, or has had the time to.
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

// errLost is why a node is away of which nothing else is known.
var errLost = errors.New("the connection was lost")

// facts are what is known of all nodes. One that is connected is left out until it answers,
// or has had the time to. So is a lost one that nobody misses: a spare that was stopped.
func (l *poller) facts(self status.Report, now time.Time) (f doctor.Facts) {
	connectErrs := l.store.Trouble()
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

// answers says whether a node has answered lately.
func (l *poller) hasRecentReply(s *peerState, now time.Time) bool {
	return !s.repliedAt.IsZero() && now.Sub(s.repliedAt) < l.interval()+replyTimeout
}

// linked says whether others are connected to a node.
func (l *poller) connectedElsewhere(name string, now time.Time) bool {
	for _, s := range l.peers {
		if l.hasRecentReply(s, now) && s.reply.Report != nil && s.reply.Report.Connected(name) {
			return true
		}
	}
	return false
}

// lost is a node that cannot be reached, and why.
func disconnectedNode(name string, self status.Report, why error) doctor.Node {
	p, _ := self.Peer(name)
	n := doctor.Node{Name: name, Address: p.Address}
	n.Reach, n.Why = doctor.ReachOf(why)
	if n.Reach == doctor.Barred || n.Reach == doctor.HungUp {
		n.Reach = doctor.Odd // what is said of these is about a doctor that comes from elsewhere
	}
	return n
}

// lately is what happened in the last ten minutes.
func (l *poller) recentMarks() []mark {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]mark{}, l.marks...)
}

// since is when a node was lost, or began not to answer; zero where that is not known.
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
