package ergoext

import (
	"sync"

	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/lib"
)

// An ergo supervisor hangs its spawner if the name of a child is taken, and no code of that child
// runs before. So a name that a child specification needs is reserved from the time that the
// specification is built, and a process that can work without the name yields it. A specification
// belongs to no node, so a reservation covers the whole program. It ends when the child starts.
var optionalNames = struct {
	sync.Mutex
	// reservations counts the reservations of each name.
	reservations map[string]int
	// wanted has the optional names that are held or yielded. The value is true for a held one.
	wanted map[*OptionalName]bool
}{reservations: make(map[string]int), wanted: make(map[*OptionalName]bool)}

// OptionalName is an additional name of a process, which the process yields during a reservation.
type OptionalName struct {
	process gen.Process
	name    string
	// onLoss is nil for a name that is never yielded.
	onLoss func()
}

// RegisterOptional gives p a name in addition to the one that it was spawned with. If an exiting
// process has the name, it waits for it. onLoss is called if another process has the name after a
// reservation. If it is nil, reservations do not affect p. p must call Release before its loop
// returns.
func RegisterOptional(p gen.Process, name string, onLoss func()) (*OptionalName, error) {
	n := &OptionalName{process: p, name: name, onLoss: onLoss}
	var err error
	poll(func() bool {
		optionalNames.Lock()
		defer optionalNames.Unlock()
		err = n.register()
		return err == nil || p.ProcessByName(name) != nil
	})
	if err != nil {
		return nil, err
	}
	return n, nil
}

// yields reports whether a reservation of name applies to n.
func (n *OptionalName) yields(name string) bool { return n.name == name && n.onLoss != nil }

// register takes the name, or yields it if it is reserved. It is called with the mutex held.
func (n *OptionalName) register() (err error) {
	isReserved := n.yields(n.name) && optionalNames.reservations[n.name] > 0
	if !isReserved {
		err = n.process.RegisterName(n.name)
	} else if n.process.ProcessByName(n.name) != nil {
		err = lib.ErrTaken
	}
	if err == nil {
		optionalNames.wanted[n] = !isReserved
	}
	return err
}

// Release frees the name as its process exits, if the process has it.
func (n *OptionalName) Release(reason string) {
	optionalNames.Lock()
	isHeld := optionalNames.wanted[n]
	delete(optionalNames.wanted, n)
	optionalNames.Unlock()
	if isHeld {
		unregister(n.process, n.name, reason)
	}
}

// Reserve keeps a name free of optional registrations on all nodes of the program. The process that
// needs the name calls end once it has started. end may be called repeatedly.
func Reserve(name string) (end func()) {
	optionalNames.Lock()
	defer optionalNames.Unlock()
	optionalNames.reservations[name]++
	for n, isHeld := range optionalNames.wanted {
		if n.yields(name) && isHeld {
			optionalNames.wanted[n] = false
			_ = n.process.UnregisterName(name) // fails only if the process is exiting
		}
	}
	return sync.OnceFunc(func() { endReservation(name) })
}

// endReservation returns the name to the processes on whose nodes it is still free.
func endReservation(name string) {
	optionalNames.Lock()
	defer optionalNames.Unlock()
	optionalNames.reservations[name]--
	if optionalNames.reservations[name] == 0 {
		delete(optionalNames.reservations, name)
	}
	for n := range optionalNames.wanted {
		if n.yields(name) && n.register() != nil {
			delete(optionalNames.wanted, n)
			n.onLoss()
		}
	}
}

// IsReserved reports whether a name has a reservation.
func IsReserved(name string) bool {
	optionalNames.Lock()
	defer optionalNames.Unlock()
	return optionalNames.reservations[name] > 0
}
