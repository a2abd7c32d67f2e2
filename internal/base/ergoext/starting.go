package ergoext

import (
	"time"

	"github.com/ergo-services/ergo/gen"
)

const (
	// nameTimeout is how long AwaitName waits for an exiting process to release its name.
	nameTimeout = 5 * time.Second
	// namePollInterval is the delay between attempts. Ergo has no notification that a name is free.
	namePollInterval = time.Millisecond
)

// AwaitName waits until name can be registered, and returns nil. If a live process has the name, or
// an exiting one keeps it beyond nameTimeout, it returns that process. It is called while p starts.
//
// An ergo supervisor does not wait for its children to exit. If it is restarted immediately, their
// names are still registered, so it would panic and hang its spawner forever.
func AwaitName(p gen.Process, name string) gen.Process {
	if name == "" || p.Context().Err() != nil {
		return nil // a killed process could not unregister the name
	}
	for end := time.Now().Add(nameTimeout); ; time.Sleep(namePollInterval) {
		// Probe by registering: the ergo runtime removes a process before its name, so a lookup
		// cannot show that the name is free.
		if p.RegisterName(name) == nil {
			_ = p.UnregisterName(name)
			return nil
		}
		old := p.ProcessByName(name)
		if old != nil && (old.IsAlive() || time.Now().After(end)) {
			return old
		}
	}
}

// LinkAbove links p to its parent supervisor or application. The parent creates the same link, but
// only after p has started, and could miss an immediate exit. Call it before p signals that it has
// started.
func LinkAbove(p gen.Process) {
	parent := p.Parent()
	if parent == nil {
		return
	}
	switch parent.Behavior().(type) {
	case gen.SupervisorBehavior, gen.ApplicationBehavior:
		_ = p.Link(parent.Self())
	}
}
