package entities

import (
	"os"
	"sync"
	"testing"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// TestServe is added to this package in the last release, and serves its goDriver to a
// releasedDriver.
func TestServe(t *testing.T) {
	spawn.Serve(memberEnv, func(c memberConfig) (any, error) {
		g := startMember(t, c, os.Stderr)
		kv, err := paxoskv.Of(g.node)
		return &Served{g: g, kv: kv}, err
	})
}

// Served has the methods of a driver, in the form of net/rpc.
type Served struct {
	g  *goDriver
	kv *paxoskv.Store
	// mu protects the driver's supervisors.
	mu sync.Mutex
	// pending has the function that awaits the request to an id.
	pending sync.Map
}

func (s *Served) Host(a Arguments, _ *Results) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.g.host(a.Kind, options{remember: a.Remember, shutdown: a.Shutdown})
	return nil
}

func (s *Served) HostLedgers(a Arguments, _ *Results) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.g.host(a.Kind, options{actor: ledger, repeatable: true, alarms: a.Alarms, shutdown: a.Shutdown})
	return nil
}

func (s *Served) Stop(a Arguments, _ *Results) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.g.stop(a.Kind)
	return nil
}

func (s *Served) Hosts(a Arguments, r *Results) error {
	r.Count = s.g.hosts(a.Kind)
	return nil
}

func (s *Served) Running(a Arguments, r *Results) error {
	r.Count = s.g.running(a.Kind)
	return nil
}

func (s *Served) Send(a Arguments, _ *Results) error {
	r := request{op: a.Op, kind: a.Kind, id: a.ID, message: a.Message, timeout: a.Timeout, limit: a.Limit}
	s.pending.Store(a.ID, s.g.send(r))
	return nil
}

func (s *Served) Await(a Arguments, r *Results) error {
	wait, _ := s.pending.LoadAndDelete(a.ID)
	r.Text, r.Count = wait.(func() (string, int))()
	return nil
}

func (s *Served) Set(a Arguments, _ *Results) error {
	s.g.set(a.Point, a.ID, a.On)
	return nil
}

func (s *Served) Close(Arguments, *Results) error { return s.kv.Close() }

func (s *Served) AwaitMembers(Arguments, *Results) error {
	awaitMembers(s.g)
	return nil
}
