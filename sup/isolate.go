package sup

import (
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/actors"
)

// Isolate returns a supervisor child that runs child, and keeps its failures from the supervisor.
// Use it for each of your own children in a tree that also has Cluster or a Bucket:
//
//	{Child: sup.Cluster(options)},
//	{Child: sup.Bucket("")},
//	sup.Isolate(gen.SupervisorChildSpec{Child: &watcher{}}),
//
// A supervisor that exceeds its restart intensity kills all its children, and in a permanent
// application it then stops the node. One bad value that crashes an actor on every node would thus
// stop the quorum, without which the value cannot be corrected.
//
// After each exit or failed start of child, for any reason, Isolate logs the cause and starts it
// again. The delay begins at 0.1 s and doubles to 5 s, until child has run for 5 s. The
// supervisor's start waits for the first attempt, and continues if that fails. child stops with the
// supervisor.
func Isolate(child gen.SupervisorChildSpec) gen.SupervisorChildSpec {
	return gen.SupervisorChildSpec{Child: actors.Isolate(child)}
}
