package store

import (
	"context"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// Links is the interface of a distribution that knows the creations of its peers, as
// package dist does. Without it (on ergo's own network code) the store knows only the
// creations of nodes that run the store, from their Hellos. Keys cannot be tied to other
// nodes then.
type Links interface {
	// Link returns the creation of a connected node and the serial of the connection;
	// zeros if there is none. It must not wait.
	Link(name string) (creation uint32, serial uint64)
	// Dial makes one attempt to connect to a node, unless it is connected, and waits for
	// the result.
	Dial(ctx context.Context, name string) error
}

// LinksKey is where the processes of a node find its Links, in their environment.
const LinksKey gen.EnvKey = "dist:Wire"

// life is the current start of a connected node; zero if that is not known.
type life struct {
	creation uint32
	serial   uint64
}

// SetLinks sets the distribution of the node.
func (s *Store) SetLinks(l Links) {
	s.state.Lock()
	s.wire = l
	s.state.Unlock()
	if d, ok := l.(framer); ok {
		d.HandleFrames(s.receive)
	}
}

func (s *Store) distribution() Links {
	s.state.RLock()
	defer s.state.RUnlock()
	return s.wire
}

// Silence is after how long a silent connection is closed; 0 if the distribution does not say.
func (s *Store) Silence() time.Duration {
	if d, ok := s.distribution().(interface{ Silence() time.Duration }); ok {
		return d.Silence()
	}
	return 0
}

// TakesEncoded says whether terms that are already encoded, as term.Raw, may be sent to a
// node. A distribution with Links accepts them, ergo's own does not.
func (s *Store) TakesEncoded(node string) bool { return node != s.name && s.distribution() != nil }

// ease tells the distribution, if it supports that, how important each connection is.
// Members have to know who is connected, and every node has to know which members are. So
// members probe the others, and two nodes without a seat need not notice soon if one of
// them falls silent. Nodes that do not run the store may expect more probes.
func (s *Store) ease() {
	wire, ok := s.distribution().(interface {
		Ease(how func(peer string) (follows, loose bool))
	})
	if !ok {
		return
	}
	stores, members := map[string]bool{}, map[string]bool{}
	s.read(func(r *machine.Replica) {
		for _, n := range r.Member.Nodes() {
			stores[n.Name] = true
		}
		for _, n := range r.Member.Config().Members() {
			members[n.Name] = true
		}
	})
	spare := len(members) > 0 && !members[s.name]
	wire.Ease(func(peer string) (follows, loose bool) {
		return spare && members[peer], spare && !members[peer] && stores[peer]
	})
}
