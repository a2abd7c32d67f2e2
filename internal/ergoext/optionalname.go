package ergoext

import (
	"errors"
	"sync"

	"github.com/ergo-services/ergo/gen"
)

// An ergo supervisor hangs its spawner if the name of a child is taken, and no code of that child
// runs before. So a name that a child specification needs is reserved when the specification is
// built, and a process that can work without the name yields it. A specification belongs to no node
// yet, so a reservation covers the whole program.
var optionalNames = struct {
	sync.Mutex
	reserved map[string]bool
	held     map[*OptionalName]bool
}{reserved: make(map[string]bool), held: make(map[*OptionalName]bool)}

// OptionalName is an additional name of a process, which the process yields to Reserve.
type OptionalName struct {
	process gen.Process
	name    string
	onYield func()
}

// ErrReserved is the error of RegisterOptional for a name that Reserve has reserved.
var ErrReserved = errors.New("the name is reserved")

// RegisterOptional gives p a name in addition to the one that it was spawned with. If an exiting
// process has the name, it waits for it. onYield is called if p loses the name to Reserve. p must
// call Release before its loop returns.
func RegisterOptional(p gen.Process, name string, onYield func()) (*OptionalName, error) {
	n := &OptionalName{process: p, name: name, onYield: onYield}
	var err error
	poll(func() bool {
		err = n.register()
		return err == nil || errors.Is(err, ErrReserved) || p.ProcessByName(name) != nil
	})
	if err != nil {
		return nil, err
	}
	return n, nil
}

func (n *OptionalName) register() error {
	optionalNames.Lock()
	defer optionalNames.Unlock()
	if optionalNames.reserved[n.name] {
		return ErrReserved
	}
	err := n.process.RegisterName(n.name)
	if err == nil {
		optionalNames.held[n] = true
	}
	return err
}

// Release frees the name as its process exits, unless the process has yielded it.
func (n *OptionalName) Release(reason string) {
	optionalNames.Lock()
	isHeld := optionalNames.held[n]
	delete(optionalNames.held, n)
	optionalNames.Unlock()
	if isHeld {
		unregister(n.process, n.name, reason)
	}
}

// Reserve takes an optional name from the processes that have it, and keeps others from getting it.
func Reserve(name string) {
	optionalNames.Lock()
	defer optionalNames.Unlock()
	optionalNames.reserved[name] = true
	for n := range optionalNames.held {
		if n.name == name {
			delete(optionalNames.held, n)
			_ = n.process.UnregisterName(name) // fails only if the process is exiting
			n.onYield()
		}
	}
}

// IsReserved reports whether Reserve was called for a name.
func IsReserved(name string) bool {
	optionalNames.Lock()
	defer optionalNames.Unlock()
	return optionalNames.reserved[name]
}
