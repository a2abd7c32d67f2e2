package actors

import (
	"fmt"

	"github.com/ergo-services/ergo/lib"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
)

// takeName registers the supervisor of a bucket under the name of its plan. The host of a kind of
// entities cannot work without its name, so the supervisor leaves the bucket's name to a kind,
// whichever of them starts first. It keeps a name that the program has chosen for it.
func (r *run) takeName() (err error) {
	name, store := r.name, r.store
	if name == "" {
		return nil
	}
	if name == r.p.Name() {
		if ergoext.IsReserved(name) {
			store.Driver.Logger().Error("the host of a kind cannot start, because the child specification of a bucket has its name; "+
				"remove Name from that specification", "name", name)
		}
		return nil
	}
	if r.needsName {
		return r.takeChosenName()
	}
	logClash := func() {
		store.Driver.Logger().Warn("a bucket and a kind of entities have the same name, so the bucket's supervisor is not registered under it; "+
			"rename one of them, or set Unregistered in the bucket's options", "name", name)
	}
	if store.Driver.Stats.Entities.Has(name) { // its host may be restarting
		logClash()
		return nil
	}
	r.registered, err = ergoext.RegisterOptional(r.p, name, logClash)
	if err != nil {
		store.Driver.Logger().Warn("the supervisor of a bucket is not registered under the bucket's name, which another process has; "+
			"set SupervisorName or Unregistered in the bucket's options", "bucket", name)
	}
	return nil
}

// takeChosenName registers the supervisor under its SupervisorName.
func (r *run) takeChosenName() (err error) {
	r.registered, err = ergoext.RegisterOptional(r.p, r.name, nil)
	if err != nil {
		return fmt.Errorf("cannot register the supervisor of the %s as %q: %w; choose another SupervisorName", r.description, r.name, lib.ErrTaken)
	}
	if ergoext.IsReserved(r.name) {
		r.store.Driver.Logger().Warn("a kind of entities has the SupervisorName of a bucket, so its host cannot start on this node; "+
			"to host it here, choose another SupervisorName", "name", r.name)
	}
	return nil
}
