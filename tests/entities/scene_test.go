package entities

import (
	"crypto/md5"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// scene is one run of a scenario. It has a kind of its own, on nodes that it shares with the other
// scenarios.
type scene struct {
	*testing.T
	// a and b may host the kind, and caller only routes.
	a, b, caller driver
	// store is the view of an operator.
	store *paxoskv.Store
	// cluster is nil if the store's members are other processes.
	cluster *paxoskvtest.Cluster
	// kind is also the name of the scenario's singleton.
	kind    string
	options options
	// serving has the nodes that host the kind, and supervising those that the end of the scenario
	// has to stop.
	serving, supervising []driver
	ids                  int
}

// begin starts the kind on the caller and some hosts.
func (s *scene) begin(o options, hosts ...driver) {
	s.Helper()
	if o.shutdown == 0 {
		o.shutdown = expect.Timeout
	}
	s.options = o
	o.routeOnly, o.repeatable = true, false
	s.caller.host(s.kind, o)
	s.supervising = append(s.supervising, s.caller)
	for _, d := range hosts {
		s.join(d)
	}
}

// otherKind returns a scene with a second kind on the same nodes, which the scenario has to end.
func (s *scene) otherKind(prefix string) *scene {
	other := *s
	other.kind, other.serving, other.supervising = prefix+"_"+s.kind, nil, nil
	return &other
}

// join starts a host, and waits until all nodes know it.
func (s *scene) join(d driver) {
	s.Helper()
	d.host(s.kind, s.options)
	s.serving = append(s.serving, d)
	s.supervising = append(s.supervising, d)
	s.awaitHosts()
}

// drain stops the supervisor of a host, and waits until the other nodes know that.
func (s *scene) drain(d driver) {
	s.Helper()
	d.stop(s.kind)
	s.forget(d)
	s.awaitHosts()
}

func (s *scene) forget(d driver) {
	s.serving = slices.DeleteFunc(s.serving, func(other driver) bool { return other == d })
	s.supervising = slices.DeleteFunc(s.supervising, func(other driver) bool { return other == d })
}

func (s *scene) awaitHosts() {
	s.Helper()
	for _, d := range append([]driver{s.caller}, s.serving...) {
		await(s, "the hosts that "+d.name()+" knows", len(s.serving), func() int { return d.hosts(s.kind) })
	}
}

// end stops the supervisors, so that the failures of later scenarios do not concern them.
func (s *scene) end() {
	for _, d := range s.supervising {
		d.stop(s.kind)
	}
}

// home returns the host on which an entity belongs while a and b serve, by the rule of
// docs/internals/entities.md.
func (s *scene) home(id string) driver {
	score := func(d driver) string { return fmt.Sprintf("%x", md5.Sum([]byte(d.name()+"\x00"+id))) }
	if score(s.a) > score(s.b) {
		return s.a
	}
	return s.b
}

// id returns a new id whose home is d.
func (s *scene) id(d driver) string {
	for {
		s.ids++
		if id := fmt.Sprint(s.kind, "-", s.ids); s.home(id) == d {
			return id
		}
	}
}

// request returns a request that is made once.
func (s *scene) request(op operation, id, message string) request {
	return request{op: op, kind: s.kind, id: id, message: message, timeout: expect.Timeout, limit: 1}
}

// pending is a request in progress.
type pending struct {
	s    *scene
	what string
	wait func() (string, int)
}

func (s *scene) send(from driver, r request) pending {
	return pending{s, fmt.Sprintf("%s %.40s to %.40s, from %s", r.op, r.message, r.id, from.name()), from.send(r)}
}

func (p pending) result() string {
	result, _ := p.wait()
	return result
}

func (p pending) returns(want string) {
	p.s.Helper()
	require.Equal(p.s, want, p.result(), p.what)
}

// call, cast and start send a request from the caller.
func (s *scene) call(id, message string) pending {
	return s.send(s.caller, s.request(opCall, id, message))
}
func (s *scene) cast(id, message string) pending {
	return s.send(s.caller, s.request(opCast, id, message))
}
func (s *scene) start(id string) pending { return s.do(opStart, id) }

// do sends a request without a message from the caller.
func (s *scene) do(op operation, id string) pending {
	return s.send(s.caller, s.request(op, id, "none"))
}

// repeat makes a request up to limit times in a row.
func (s *scene) repeat(from driver, limit int, r request) pending {
	r.limit = limit
	return s.send(from, r)
}

// number returns the number in the result of a request.
func (p pending) number() (n uint64) {
	p.s.Helper()
	result := p.result()
	_, err := fmt.Sscanf(result, "{ok,%d}", &n)
	require.NoError(p.s, err, result)
	return n
}

// on returns the result of the request node for an instance on d.
func on(d driver) string { return "{ok,'" + d.name() + "'}" }

func await[T comparable](s *scene, what string, want T, get func() T) {
	s.Helper()
	expect.Eventually(s, fmt.Sprintf("%s: %v", what, want), func() (bool, any) {
		got := get()
		return got == want, got
	})
}

// awaitPasses waits until the instances of an entity on d have reached a point at least n times.
func (s *scene) awaitPasses(d driver, p point, id string, n int) {
	s.Helper()
	await(s, fmt.Sprintf("the passes of %s through %s on %s", id, p, d.name()), n, func() int { return min(d.passes(p, id), n) })
}

func (s *scene) awaitRunning(d driver, n int) {
	s.Helper()
	await(s, "the instances on "+d.name(), n, func() int { return d.running(s.kind) })
}

func (s *scene) recordKey(id string) etf.Term {
	return etf.Tuple{etf.Atom("paxos_kv_entity"), etf.Atom(s.kind), []byte(id)}
}

// awaitRecord waits until the record of an entity has a value, or until there is none if want is
// "none".
func (s *scene) awaitRecord(id, want string) {
	s.Helper()
	await(s, "the record of "+id, want, func() string {
		e, err := s.store.Get(apptest.Context(s), s.recordKey(id))
		if errors.Is(err, paxoskv.ErrNotFound) {
			return "none"
		}
		require.NoError(s, err)
		return term.Format(e.Value)
	})
}

// hostKey returns the host key of d, or nil if it has none.
func (s *scene) hostKey(d driver) etf.Term {
	s.Helper()
	for e, err := range s.store.WithPrefix(etf.Tuple{etf.Atom("paxos_kv_entity_host"), etf.Atom(s.kind)}).Keys(apptest.Context(s)) {
		require.NoError(s, err)
		key := e.Key.(etf.Tuple)
		if pid, _ := key[len(key)-1].(etf.Pid); string(pid.Node) == d.name() {
			return e.Key
		}
	}
	return nil
}

// erase deletes a key, as an operator may.
func (s *scene) erase(key etf.Term) {
	s.Helper()
	e, err := s.store.Get(apptest.Context(s), key)
	require.NoError(s, err)
	require.NoError(s, s.store.Delete(apptest.Context(s), e))
}

// scenario is a function that drives a scene, with the row of the lifecycle table or the section
// that it covers.
type scenario struct {
	name string
	run  func(*scene)
}

// play runs scenarios one after another, on the nodes of a scene.
func play(t *testing.T, nodes scene, scenarios []scenario) {
	for _, scenario := range scenarios {
		t.Run(scenario.name, func(t *testing.T) {
			s := nodes
			s.T, s.kind = t, strings.NewReplacer(" ", "_", ":", "").Replace(scenario.name)
			defer s.end()
			scenario.run(&s)
		})
	}
}

// playTogether runs scenarios concurrently. They mostly wait, so the limit of -parallel, which is
// the number of CPUs, would only add time.
func playTogether(t *testing.T, nodes scene, scenarios []scenario) {
	var all sync.WaitGroup
	for one := range slices.Chunk(scenarios, 1) {
		all.Go(func() { play(t, nodes, one) })
	}
	all.Wait()
}
