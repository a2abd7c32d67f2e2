package hosting

import (
	"context"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Spawn starts a child of the instance. From then on, a kill of the instance includes its tree.
func (p *selfView) Spawn(name string, o gen.ProcessOptions, b gen.ProcessBehavior, args ...etf.Term) (gen.Process, error) {
	in := p.instance
	if !in.hasSpawned.Swap(true) {
		context.AfterFunc(in.ctx, in.tree.KillDescendants)
	}
	child, err := in.tree.Spawn(name, o, b, args...)
	ergoext.FreeNameAfter(err, p.Process, name)
	return child, err
}

// collectDescendants precedes the exit of the instance: see ergoext.Tree.Collect.
func (in *Instance) collectDescendants() {
	if in.hasSpawned.Load() {
		in.tree.Collect()
	}
}

// stopDescendants follows the exit of the instance, and waits for its tree. The shutdown time
// limits that wait even for an entity, because ergo never removes a process whose Init has failed.
func (in *Instance) stopDescendants() {
	if !in.hasSpawned.Load() {
		return
	}
	h := in.host
	ctx, cancel := context.WithTimeout(h.alive, h.Shutdown)
	defer cancel()
	left := in.tree.Stop(ctx, lossTimeout, bucket.Shared[ergoext.Scanner](h.store))
	if len(left) > 0 && !in.entity.mandate.isOver() {
		h.log().Warn("processes of an instance did not stop in time, and may overlap its successor",
			append(in.entity.logID(), "processes", len(left), "example", left[0].Self().String(), "limit", h.Shutdown,
				"hint", "check their callbacks and Terminate")...)
	}
}
