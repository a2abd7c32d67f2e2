// Package actors defines the store's supervision tree and the ergo application that contains it. Packages sup and app
// are its public API.
package actors

import (
	"fmt"
	"slices"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/actors/acceptor"
	"github.com/paxoskv/paxoskv/actors/cluster"
	"github.com/paxoskv/paxoskv/actors/learner"
	"github.com/paxoskv/paxoskv/actors/monitor"
	"github.com/paxoskv/paxoskv/actors/proposer"
	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/status"
	"github.com/paxoskv/paxoskv/internal/store"
)

// strategy allows ten restarts in ten seconds: in ergo, an intensity of N allows N-1 restarts.
var strategy = gen.SupervisorStrategy{
	Type:      gen.SupervisorStrategyOneForOne,
	Intensity: 11,
	Period:    10,
	Restart:   gen.SupervisorStrategyRestartPermanent,
}

// bucketMailboxSize is the mailbox size of each actor of a bucket, in messages.
const bucketMailboxSize = 8192

// Bucket returns the supervisor of the named bucket's acceptor, learner and proposer.
func Bucket(name string) gen.SupervisorBehavior { return BucketWith(name, BucketOptions{}) }

// BucketWith is Bucket with options.
func BucketWith(name string, o BucketOptions) gen.SupervisorBehavior {
	child := func(r store.Role, b gen.ProcessBehavior) gen.SupervisorChildSpec {
		return gen.SupervisorChildSpec{Name: store.ActorName(name, r), Child: b,
			Options: gen.ProcessOptions{MailboxSize: bucketMailboxSize}, Args: []etf.Term{name}}
	}
	s := &supervisor{description: fmt.Sprintf("bucket %q", name), spec: gen.SupervisorSpec{
		Strategy: strategy,
		Children: []gen.SupervisorChildSpec{
			child(store.Acceptor, acceptor.New()),
			child(store.Learner, learner.New()),
			child(store.Proposer, proposer.New()),
		}}}
	switch s.startErr = store.CheckBucket(name); {
	case name != store.DefaultBucket:
		s.onStart = func(h *store.Store) func(string) bool { return startBucket(h, name, o) }
	case o != BucketOptions{}:
		s.startErr = fmt.Errorf("%w: the default bucket cannot be emptied; use a named bucket instead", status.ErrRefused)
	}
	return s
}

// Cluster returns the supervisor of a node's cluster service and monitor.
func Cluster(o store.Options) gen.SupervisorBehavior {
	return &supervisor{description: "cluster service", startErr: o.Check(), spec: gen.SupervisorSpec{
		Strategy: strategy,
		Children: []gen.SupervisorChildSpec{
			{Name: store.MonitorName, Child: monitor.New(),
				Options: gen.ProcessOptions{MailboxSize: monitor.MailboxSize}},
			{Name: store.ClusterName, Child: cluster.New(), Args: []etf.Term{o, Bucket},
				Options: gen.ProcessOptions{MailboxSize: cluster.MailboxSize}},
		}}}
}

// ApplicationName is the name of the application.
const ApplicationName = "paxoskv"

type application struct {
	gen.Application
	cluster gen.SupervisorBehavior
	buckets []ExtraBucket
}

// ExtraBucket names a bucket to start in addition to the default one.
type ExtraBucket struct {
	Name string
	BucketOptions
}

// Application returns an application that starts cluster (a result of Cluster), the default bucket and the extra
// buckets.
func Application(cluster gen.SupervisorBehavior, others ...ExtraBucket) gen.ApplicationBehavior {
	return &application{cluster: cluster, buckets: others}
}

// Standalone returns the constructor of the application of a standalone node, which starts the named buckets in
// addition to the default one.
func Standalone(buckets, emptiable []string) func(store.Options) gen.ApplicationBehavior {
	var extra []ExtraBucket
	for _, name := range emptiable {
		extra = append(extra, ExtraBucket{Name: name, BucketOptions: BucketOptions{Emptiable: true}})
	}
	for _, name := range buckets {
		extra = append(extra, ExtraBucket{Name: name})
	}
	return func(o store.Options) gen.ApplicationBehavior { return Application(Cluster(o), extra...) }
}

// Load returns the specification. It fails if a child would refuse to start, so that the error reaches the caller
// that starts the node.
func (a *application) Load(...etf.Term) (gen.ApplicationSpec, error) {
	children := []gen.ApplicationChildSpec{{Name: "PaxosKV.ClusterSup", Child: a.cluster},
		{Name: store.DefaultBucket + ".Sup", Child: Bucket(store.DefaultBucket)}}
	for i, b := range a.buckets {
		same := func(o ExtraBucket) bool { return o.Name == b.Name }
		if !slices.ContainsFunc(a.buckets[:i], same) && b != (ExtraBucket{Name: store.DefaultBucket}) {
			children = append(children, gen.ApplicationChildSpec{Name: b.Name + ".Sup", Child: BucketWith(b.Name, b.BucketOptions)})
		}
	}
	for _, c := range children {
		if s, ok := c.Child.(*supervisor); ok && s.startErr != nil {
			return gen.ApplicationSpec{}, s.startErr
		}
	}
	return gen.ApplicationSpec{
		Name:        ApplicationName,
		Description: "PaxosKV, a cluster-wide key-value store",
		Version:     "0.1.0",
		Children:    children,
	}, nil
}

// ProcessLoop runs the application, and lets its children deliver their exit signals while it terminates.
func (a *application) ProcessLoop(p gen.ProcessState, started chan<- bool) string {
	defer ergoext.Ending(p)
	return a.Application.ProcessLoop(p, started)
}

// Start does nothing: the children are already running.
func (a *application) Start(gen.Process, ...etf.Term) {}
