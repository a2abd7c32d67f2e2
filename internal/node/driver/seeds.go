package driver

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/peers"
)

// A Contact is the state of a node that this node should be connected to.
type Contact struct {
	// State is as in peers.Transport.Contacts. Err is the last connection error, or nil.
	State string
	Err   error
}

// isErlang reports whether the connection error shows that the node cannot run the store.
func (c Contact) isErlang() bool {
	var erlang interface{ Storeless() }
	return errors.As(c.Err, &erlang)
}

// seedDials has the outcome of the last attempt of Dial for each node that the driver joins or has
// discovered. The transport knows only the nodes that it redials itself.
type seedDials struct {
	mu   sync.Mutex
	last map[string]Contact
}

// track forgets all other nodes than names, and returns the outcomes.
func (s *seedDials) track(names []string) map[string]Contact {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.last
	s.last = make(map[string]Contact, len(names))
	for _, name := range names {
		c, isKnown := previous[name]
		if !isKnown {
			c.State = status.Trying
		}
		s.last[name] = c
	}
	return maps.Clone(s.last)
}

// record stores the result of an attempt, if the node is tracked.
func (s *seedDials) record(name string, err error) {
	c := Contact{State: status.Trying} // until it is connected, or the next attempt fails
	if err != nil {
		c = Contact{peers.CauseOf(err), err}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, isTracked := s.last[name]; isTracked {
		s.last[name] = c
	}
}

// contacts returns the other nodes that this node is configured to connect to or has discovered,
// under the names that they use themselves. It is called with mu held.
func (d *Driver) contacts() map[string]Contact {
	transport := d.peers.Transport()
	names := d.opts.Join
	if d.opts.Seeds != nil {
		names = slices.Concat(names, d.opts.Seeds())
	}
	all, trouble := make(map[string]Contact), transport.Trouble()
	for name, c := range d.dials.seeds.track(names) {
		name = transport.Called(name)
		if _, serial := transport.Link(name); serial != 0 {
			c = Contact{State: status.Linked}
		} else if !transport.Features().Links { // Dial makes no attempts
			c = Contact{}
		}
		all[name] = c
	}
	for name, state := range transport.Contacts() {
		all[transport.Called(name)] = Contact{state, trouble[name]}
	}
	delete(all, d.name)
	return all
}

// seedsAmong returns, in order, the contacts that are expected to run the store.
func (d *Driver) seedsAmong(contacts map[string]Contact) (names []string) {
	transport := d.peers.Transport()
	for name, c := range contacts {
		if !c.isErlang() && !transport.IsErlang(name) && !slices.Contains(d.opts.Guesses, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
