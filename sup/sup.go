// Package sup provides the store's supervisors, for use in your own supervision tree. Package app wraps
// them in an ergo application.
//
//	Cluster (one for each node)          Bucket (one for each bucket)
//	├── PaxosKV.Monitor                  ├── NAME.Acceptor
//	└── PaxosKV.Cluster                  ├── NAME.Learner
//	                                     └── NAME.Proposer
//
// Both use the one-for-one strategy, because no actor has state that another needs. Promises, votes,
// membership, ballots and learned entries live in the node's store, which outlives the actors and their
// supervisors. A bucket or cluster service that is started again after its supervisor exited therefore
// resumes with the same state.
//
// For Go callers, an actor restart is only a delay of a few milliseconds. Processes that use the actors
// directly lose their requests in flight at a proposer, their subscriptions at the cluster service, and
// their watches at a learner. Callers and watching processes are notified by a message.
//
// A supervisor exits after more than ten restarts within ten seconds [OTP, Supervisor Behaviour,
// "Maximum Restart Intensity"]. If it has no parent supervisor, as in package app, it is not restarted.
// The store then stops, and stops its node, so that a spare can replace it. The same happens if no
// cluster service runs in a tree for ten seconds. The program can detect this with the Done channel of
// paxoskv.Store.
package sup

import (
	"log/slog"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/typed"
)

// Options configures a node's store. The zero value describes an in-memory node of a three-member
// cluster that logs nothing.
type Options struct {
	// Size is the number of members of a new cluster; 0 means 3.
	Size int
	// DataDir is the directory in which the node persists its records (see paxoskv.DataDir); "" keeps
	// them in memory.
	DataDir string
	// Join names nodes to stay connected to, separated by commas. One node of the cluster is enough,
	// because the store finds and redials the members by itself. It may be empty if the program connects
	// to such a node.
	Join string
	// IgnoreRefusals permits a bootstrap although a peer's handshake is rejected (see
	// paxoskv.IgnoreRefusals).
	IgnoreRefusals bool
	// Limits bounds the size of entries and the node's memory use.
	Limits paxoskv.Limits
	// Logger receives the store's log; nil disables logging.
	Logger *slog.Logger
}

// BucketOptions configures a bucket. Use the same options on all nodes: the first node to use the
// bucket determines permanently, for the whole cluster, whether it is emptiable.
type BucketOptions struct {
	// Emptiable lets paxoskv.Store.Empty erase all keys of the bucket at once. Permanent keys then
	// cannot be read from memory, so every get queries the members, and a put takes one more round
	// trip. The default bucket is never emptiable.
	Emptiable bool
	// EndsWithLast implies Emptiable, and empties the bucket when its last supervisor in the cluster
	// shuts down cleanly. A clean shutdown is an Exit with reason normal or shutdown, as a parent
	// supervisor sends it, after which the node keeps running for at least a second. A node that stops
	// or disconnects does not count, nor does a supervisor that is killed or exceeds its restart
	// intensity. Those are expected to return, without a time limit: every node that has started the
	// bucket must shut it down cleanly.
	EndsWithLast bool
}

// Bucket returns a supervisor for the actors of the named bucket. It fails to start if the node already
// runs that bucket.
func Bucket(name string) gen.SupervisorBehavior { return actors.Bucket(name) }

// BucketWith is like Bucket, with options.
func BucketWith(name string, o BucketOptions) gen.SupervisorBehavior {
	return actors.BucketWith(name, bucket.Options(o))
}

// Cluster returns a supervisor for the node's cluster service and monitor. It fails to start if the
// node already runs them.
func Cluster(o Options) gen.SupervisorBehavior {
	return actors.Cluster(driver.Options{Size: o.Size, DataDir: o.DataDir, IgnoreRefusals: o.IgnoreRefusals,
		Join: typed.List(o.Join), Limits: driver.Limits(o.Limits), Logger: o.Logger})
}
