package hosting

import "github.com/paxoskv/paxoskv/term"

// checkPayload returns why the handlers of a Type cannot decode a request, as far as its admission
// has not checked that. The host that has admitted an inherited cast may have had other code.
func (h *Host) checkPayload(a *attempt) error {
	err := term.Valid(a.Payload)
	if err == nil && a.isInherited {
		err = h.code.CheckCast(a.Payload)
	}
	return err
}

// setAside keeps a cast that this host cannot decode, so that the release stores it for a host that
// can. It takes the mutex.
func (in *Instance) setAside(a *attempt, err error) {
	e := in.entity
	in.host.mu.Lock()
	defer in.host.unlock()
	if e.instance != in { // abandoned, so the release may have begun
		e.logLostCasts(1)
		return
	}
	if len(e.left) == 0 {
		in.Logger().Error("this host cannot decode acknowledged casts, so it skips them, and keeps them for a host that can",
			"err", err, "hint", "deploy code that accepts them, or delete the entity")
	}
	e.left = append(e.left, a.Payload)
}
