package stopstate

import "sync"

// drains has the hosts of entities and singletons, which hand their instances over before a clean
// stop.
type drains struct {
	mu    sync.Mutex
	hosts map[*drain]struct{}
	begun bool
}

type drain struct {
	begin func()
	done  <-chan struct{}
}

// OnDrain makes Drain call begin and wait for done, until remove is called. begin must not block,
// and the host must bound its drain.
func (s *State) OnDrain(begin func(), done <-chan struct{}) (remove func()) {
	d, all := &drain{begin, done}, &s.drains
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.begun {
		begin()
	}
	if all.hosts == nil {
		all.hosts = make(map[*drain]struct{})
	}
	all.hosts[d] = struct{}{}
	return func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		delete(all.hosts, d)
	}
}

// Drain drains all hosts of this node concurrently, and waits for them. A host that starts later
// takes no entities.
func (s *State) Drain() {
	for _, done := range s.drains.begin() {
		select {
		case <-done:
		case <-s.node.Ended():
		}
	}
}

func (all *drains) begin() (done []<-chan struct{}) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.begun = true
	for d := range all.hosts {
		d.begin()
		done = append(done, d.done)
	}
	return done
}
