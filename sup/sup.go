// Package sup provides the store's supervisors, for use in your own supervision tree. Package app
// wraps them in an ergo application. docs/guides/supervisors.md builds such a tree.
//
//	Cluster (one for each node)          Bucket (one for each bucket)
//	├── PaxosKV.Monitor                  ├── NAME.Acceptor
//	└── PaxosKV.Cluster                  ├── NAME.Learner
//	                                     └── NAME.Proposer
//
// Both use the one-for-one strategy, because no actor has state that another needs. Promises,
// votes, membership, ballots, learned entries and quorum subscribers live in the node's store,
// which outlives the actors. For Go callers, an actor restart is only a delay of a few
// milliseconds. Processes that use the actors directly lose their requests in flight at a proposer
// and their watches at a learner, and are notified by a message.
//
// A supervisor exits after more than ten restarts within ten seconds [OTP, Supervisor Behaviour,
// "Maximum Restart Intensity"]. Only the store's own actors count towards that. In your supervisor,
// wrap your own children in Isolate, so that their crashes cannot stop the store.
//
// # Inspection from Erlang
//
// The supervisors answer supervisor:which_children and count_children. They and the gen_servers
// also answer sys:get_state, sys:get_status and gen_server:stop. The state is a map, which OTP 25.2
// returns as {ok, Map}. Other calls of sys and supervisor return an error.
//
// # Stopping
//
// The store never stops a node that your program has started, unless you call paxoskv.Store.Close.
// Call it when your program shuts down: it moves entities, keeps the quorum, and finishes the
// admitted requests ("Stopping a node" in docs/operating/restart.md). Stopping the node or a
// supervisor of your own does not, because ergo then kills the children.
//
// When a bucket's supervisor exits, only that bucket stops, on this node. Its calls in flight fail,
// its watches are closed, and the holders of its entries are notified with ErrClosed. The node
// keeps the bucket's keys and votes on them, so a bucket that is started again has all of them.
//
// When the Cluster supervisor exits, the store stops: at once if that supervisor has no parent
// supervisor, as in package app, and otherwise unless it is restarted within ten seconds.
// Conversely, the supervisor exits when the store fails, for example because of its disk. The Done
// channel of paxoskv.Store is closed, and the other members treat the node as one without a store,
// so a spare can replace it. The next start of a Cluster supervisor creates a new store, as a
// restart of the node would; get it with paxoskv.Of. Buckets that are still running continue with
// the new store.
//
// A stop after which the next start may not find the data logs an error. If the Cluster supervisor
// or the application has stopped the store, it exits with that error as its reason.
package sup

import (
	"cmp"
	"fmt"
	"log/slog"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/discover"
	"github.com/paxoskv/paxoskv/internal/base/typed"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/boot"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// Options configures a node's store. It needs one of DataDir, InMemory and NoSeat.
type Options struct {
	// Size is the number of members of a new cluster; 0 means 3.
	Size int
	// DataDir is the directory in which the node persists its records (see paxoskv.DataDir).
	DataDir string
	// InMemory makes the node keep its records only in memory (see paxoskv.InMemory). It excludes
	// DataDir.
	InMemory bool
	// Join names nodes to stay connected to, separated by commas. One node of the cluster is
	// enough, because the store finds and redials the members by itself. It may be empty if the
	// program connects to such a node.
	Join string
	// IgnoreRefusals permits a bootstrap although peers that reject the handshake or do not reply
	// may have a cluster (see paxoskv.IgnoreRefusals). The peers are those of Join, Discover and
	// dist.Options.Connect.
	IgnoreRefusals bool
	// NoBootstrap lets the node only join an existing cluster (see paxoskv.NoBootstrap).
	NoBootstrap bool
	// Standby makes the node keep a copy of the data while it is a spare (see paxoskv.Standby). The
	// supervisor does not wait for the copy, but /readyz of paxoskv.Store.Handler does.
	Standby bool
	// NoSeat keeps the node from becoming a member (see paxoskv.NoSeat). It excludes Standby.
	NoSeat bool
	// Limits bounds the size of entries and the node's memory use.
	Limits paxoskv.Limits
	// Logger receives the store's log; nil means slog.Default().
	Logger *slog.Logger
	// HandoverTimeout limits how long a clean stop waits for other nodes (see
	// paxoskv.HandoverTimeout); 0 means 20 s, and a negative value disables the wait.
	HandoverTimeout time.Duration
	// ScrubInterval is the time within which the node verifies all data in DataDir (see
	// paxoskv.ScrubInterval); 0 means seven days.
	ScrubInterval time.Duration
	// Traces receives OpenTelemetry spans (see paxoskv.Traces); nil disables tracing.
	Traces trace.TracerProvider
	// Registry gets the store's metrics (see paxoskv.Registry), and after a restart those of the
	// new store. A metric that Registry rejects is logged and omitted.
	Registry prometheus.Registerer
	// Discover finds further nodes to connect to, while the store runs (see paxoskv.Discover). On
	// ergo's own network stack, a discovered address becomes a static route with default options,
	// unless the program has added a route to that node.
	Discover discover.Discoverer
}

// BucketOptions configures a bucket. Use the same options on all nodes: the first node to use the
// bucket determines permanently, for the whole cluster, whether it is emptiable.
type BucketOptions struct {
	// Emptiable lets paxoskv.Store.Empty erase all keys of the bucket at once. Permanent keys then
	// cannot be read from memory, so every get queries the members, and a put takes one more round
	// trip. The default bucket is never emptiable.
	Emptiable bool
	// EndsWithLast implies Emptiable, and empties the bucket when its last supervisor in the
	// cluster shuts down cleanly. A clean shutdown is an Exit with reason normal or shutdown, as a
	// parent supervisor sends it, after which the node keeps running for at least a second. A node
	// that stops or disconnects does not count, nor does a supervisor that is killed or exceeds its
	// restart intensity. Those are expected to return, without a time limit: every node that has
	// started the bucket must shut it down cleanly.
	EndsWithLast bool
	// SupervisorName is the name under which the bucket's supervisor is registered, instead of the
	// bucket's name. The bucket fails to start if that name is taken. It may differ between nodes.
	SupervisorName string
	// Unregistered registers the supervisor under neither name.
	Unregistered bool
}

// Bucket returns a supervisor for the actors of the named bucket. It fails to start if the node
// already runs that bucket. The name "" means the default bucket, which entities and singletons
// need.
//
// The supervisor is registered under the bucket's name, in addition to any name in its child
// specification. It is not if another process or a kind of entities has that name, or if the name
// could be one of the store's own, such as "x.Proposer". If your program registers that name later,
// set BucketOptions.SupervisorName or Unregistered.
//
// The arguments of a start, a name and optionally BucketOptions, replace those of this function. A
// simple_one_for_one supervisor with the child specification
//
//	gen.SupervisorChildSpec{Name: "bucket", Child: sup.Bucket("")}
//
// therefore starts any number of buckets:
//
//	p, err := s.StartChild(supervisor, "bucket", "jobs", sup.BucketOptions{Emptiable: true})
//
// Ergo cannot return a child's error from StartChild. If the bucket is already running or its
// options are invalid, the error is logged and p exits.
func Bucket(name string) gen.SupervisorBehavior { return actors.Bucket(name) }

// BucketWith is like Bucket, with options.
func BucketWith(name string, o BucketOptions) gen.SupervisorBehavior {
	return actors.BucketWith(name, bucket.Options(o))
}

// Cluster returns a supervisor for the node's cluster service and monitor. It fails to start if the
// node already runs them, if the options are invalid, or if the node's cookie is empty. Ergo cannot
// return the error of a supervisor's child, so it is logged, and paxoskv.Store.Err returns it.
func Cluster(o Options) gen.SupervisorBehavior {
	choice := boot.Storage{DataDir: o.DataDir, InMemory: o.InMemory, NoSeat: o.NoSeat}
	names := boot.StorageNames{DataDir: "Options.DataDir", InMemory: "Options.InMemory", NoSeat: "Options.NoSeat"}
	if err := choice.Check(names); err != nil {
		return actors.RefusedCluster(fmt.Errorf("%w: %w", paxoskv.ErrRefused, err))
	}
	return actors.Cluster(driver.Options{Size: o.Size, DataDir: o.DataDir, Join: typed.List(o.Join),
		IgnoreRefusals: o.IgnoreRefusals, NoBootstrap: o.NoBootstrap, Standby: o.Standby, NoSeat: o.NoSeat,
		Limits: driver.Limits(o.Limits), Logger: cmp.Or(o.Logger, slog.Default()), HandoverTimeout: o.HandoverTimeout,
		Traces: o.Traces, ScrubInterval: o.ScrubInterval, OnStart: boot.Embedded(o.Discover, o.Registry)})
}
