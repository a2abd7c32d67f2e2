package store

import (
	"context"
	"sync"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/machine"
)

// reachTimeout is how long to dial a node that is not connected.
const reachTimeout = 700 * time.Millisecond

// Reach calls end with the creation of another node as this node knows it; 0 if it is not
// connected. If necessary it dials the node, and waits for a while. want is the creation
// that the question is about, 0 for any.
func (s *Store) Reach(name string, want uint32, end func(creation uint32)) {
	known := s.Creation(name)
	wire := s.distribution()
	if wire == nil || known != 0 && (want == 0 || want == known) {
		end(known)
		return
	}
	if linked, _ := wire.Link(name); linked != 0 && linked == known {
		end(known)
		return
	}
	if s.reaching.join(name, end) {
		go s.dial(wire, name)
	}
}

// dial ends what Reach began, if the attempt fails or takes too long. After a success,
// Network ends it sooner.
func (s *Store) dial(wire Links, name string) {
	ctx, cancel := context.WithTimeout(context.Background(), reachTimeout)
	defer cancel()
	if wire.Dial(ctx, name) == nil {
		if linked, _ := wire.Link(name); linked != s.Creation(name) {
			<-ctx.Done()
		}
	}
	s.reached(name)
}

func (s *Store) reached(name string) { s.reaching.answer(name, s.Creation(name)) }

// connectedTimeout is how long a put waits for the members' answers about the node that
// its key should be tied to. They may take reachTimeout.
const connectedTimeout = reachTimeout + 300*time.Millisecond

// peerLife is a question to the members: are you connected to this start of a node?
type peerLife struct {
	name     string
	creation uint32
}

// Unconnected calls end with the number of members that are not connected to this start
// of a node, once it is known whether they are too many: more than of - need. Then a key
// that is tied to it would be erased as soon as it is put. A missing answer does not
// count. Without a quorum nobody is asked, because the put itself will report that.
func (s *Store) Unconnected(node string, creation uint32, end func(without, need, of int)) {
	q := peerLife{node, creation}
	var cfg *paxos.Config
	var quorum bool
	s.read(func(r *machine.Replica) { cfg, quorum = r.Member.Config(), r.Member.Quorum() })
	w := s.currentMonitor()
	if w == nil || !quorum {
		end(0, 0, 0)
		return
	}
	need, of := cfg.Quorum(), len(cfg.Seats)
	if !s.asking.join(q, func(without int) { end(without, need, of) }) {
		return
	}
	p := &poll{need: need, of: of, end: func(no int) { s.asking.answer(q, no) }}
	time.AfterFunc(connectedTimeout, p.finish)
	var others []string
	for _, n := range cfg.Members() {
		if n != s.Self() {
			others = append(others, n.Name)
		}
	}
	if len(others) < of {
		p.add(s.Creation(q.name) == q.creation)
	}
	w.Connected(others, q.name, q.creation, p.add)
}

// poll counts answers until enough agree.
type poll struct {
	need, of int
	end      func(no int)
	once     sync.Once

	mu      sync.Mutex
	yes, no int
}

func (p *poll) add(yes bool) {
	p.mu.Lock()
	if yes {
		p.yes++
	} else {
		p.no++
	}
	decided := p.yes >= p.need || p.of-p.no < p.need
	p.mu.Unlock()
	if decided {
		p.finish()
	}
}

func (p *poll) finish() {
	p.once.Do(func() {
		p.mu.Lock()
		no := p.no
		p.mu.Unlock()
		p.end(no)
	})
}

// shared gives all who ask the same question at the same time one answer.
type shared[K comparable, V any] struct {
	mu      sync.Mutex
	waiting map[K][]func(V)
}

// join calls end with the next answer for k. It returns true for the first caller, who
// has to make sure that there is an answer.
func (s *shared[K, V]) join(k K, end func(V)) (first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting == nil {
		s.waiting = make(map[K][]func(V))
	}
	first = len(s.waiting[k]) == 0
	s.waiting[k] = append(s.waiting[k], end)
	return first
}

// answer gives the answer to all who wait for k; there may be none.
func (s *shared[K, V]) answer(k K, v V) {
	s.mu.Lock()
	ends := s.waiting[k]
	delete(s.waiting, k)
	s.mu.Unlock()
	for _, end := range ends {
		end(v)
	}
}

// Ask calls a gen_server of a node over the existing connections, and waits for its reply
// until ctx ends. ctx must have a deadline.
func (s *Store) Ask(ctx context.Context, node, server string, request etf.Term) (ergoext.Reply, error) {
	from, ok := s.node.(ergoext.Spawner)
	if !ok {
		return ergoext.Reply{}, ergoext.ErrNoNode
	}
	return ergoext.Call(ctx, from, gen.ProcessID{Name: server, Node: node}, request)
}
