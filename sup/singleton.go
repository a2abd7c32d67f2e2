package sup

import (
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/entities/hosting"
)

// Singleton returns a supervisor child that runs one instance of a process in the cluster. Add the
// same child to a supervisor on every node. One node starts the instance, and the others stand by
// until it exits or its node fails. The start of the supervisor does not wait for that, nor for a
// quorum.
//
// name may be any term. paxoskv.Store.WhereisSingleton finds the instance, and so does
// {via, paxos_kv_singleton, Name} in Erlang. Go and Erlang nodes may compete for the same name. The
// node must run the default bucket.
//
// instance is called for each start. Its fencing token is higher than that of every earlier
// instance. If the instance crashes or fails to start, this node logs that and lets other nodes
// try. It stands by again after 0.1 s, doubling to 5 s, and the supervisor sees no exit. The doctor
// reports a singleton that keeps failing.
//
// If the instance exits with the reason "normal" or "shutdown", the child exits with that reason.
// The supervisor's strategy then decides whether this node stands by again, and any node that does
// may start the next instance.
//
// A singleton is an entity without an id, so its instance can keep state with entity.Load and
// entity.Save.
//
// A node that is partitioned from the cluster stops its instance before another node may start one,
// and stands by again. The instance gets an exit signal with the reason "shutdown"; if it traps
// exits, it is killed after 500 ms. No instance runs without a quorum. The same happens when the
// supervisor stops or paxoskv.Store.Close is called, and the next instance then starts once
// Terminate has returned, or after 10 s.
//
// These times include the instance's process tree, such as the children of a supervisor: see
// docs/reference/entities.md#process-trees. The next instance also waits for that tree after a
// crash.
//
// Two instances can still overlap briefly, as two holders of a lock can (see paxoskv.Store.Lock),
// and ergo cannot interrupt a running callback. Pass the token to each resource, which must reject
// any token lower than the highest it has seen.
func Singleton(name any, instance func(token uint64) gen.SupervisorChildSpec) gen.SupervisorChildSpec {
	return hosting.Singleton(name, instance)
}
