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
	"github.com/paxoskv/paxoskv/internal/bucket"
	"github.com/paxoskv/paxoskv/internal/driver"
	"github.com/paxoskv/paxoskv/internal/ergoext"
	"github.com/paxoskv/paxoskv/internal/status"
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
func Bucket(name string) gen.SupervisorBehavior { return BucketWith(name, bucket.Options{}) }

// BucketWith is Bucket with options.
func BucketWith(name string, o bucket.Options) gen.SupervisorBehavior {
	child := func(r bucket.Role, b gen.ProcessBehavior) gen.SupervisorChildSpec {
		return gen.SupervisorChildSpec{Name: bucket.ActorName(name, r), Child: b,
			Options: gen.ProcessOptions{MailboxSize: bucketMailboxSize}, Args: []etf.Term{name}}
	}
	s := &supervisor{description: fmt.Sprintf("bucket %q", name), spec: gen.SupervisorSpec{
		Strategy: strategy,
		Children: []gen.SupervisorChildSpec{
			child(bucket.Acceptor, acceptor.New()),
			child(bucket.Learner, learner.New()),
			child(bucket.Proposer, proposer.New()),
		}}}
	switch s.startErr = bucket.CheckBucket(name); {
	case name != bucket.DefaultBucket:
		s.onStart = func(h *bucket.Store) func(string) bool { return bucket.Supervise(h, name, o) }
	case o != bucket.Options{}:
		s.startErr = fmt.Errorf("%w: the default bucket cannot be emptied; use a named bucket instead", status.ErrRefused)
	}
	return s
}

// Cluster returns the supervisor of a node's cluster service and monitor.
func Cluster(o driver.Options) gen.SupervisorBehavior {
	return &supervisor{description: "cluster service", startErr: o.Check(), spec: gen.SupervisorSpec{
		Strategy: strategy,
		Children: []gen.SupervisorChildSpec{
			{Name: driver.MonitorName, Child: monitor.New(),
				Options: gen.ProcessOptions{MailboxSize: monitor.MailboxSize}},
			{Name: driver.ClusterName, Child: cluster.New(), Args: []etf.Term{o, Bucket},
				Options: gen.ProcessOptions{MailboxSize: cluster.MailboxSize}},
		}}}
}

// ApplicationName is the name of the application.
const ApplicationName = "paxoskv"

type application struct {
	gen.Application
	cluster gen.SupervisorBehavior
	buckets []bucket.Spec
}

// Application returns an application that starts cluster (a result of Cluster), the default bucket and the extra
// buckets.
func Application(cluster gen.SupervisorBehavior, others ...bucket.Spec) gen.ApplicationBehavior {
	return &application{cluster: cluster, buckets: others}
}

// Standalone returns the constructor of the application of a standalone node, which starts the named buckets in
// addition to the default one.
func Standalone(buckets, emptiable []string) func(driver.Options) gen.ApplicationBehavior {
	var extra []bucket.Spec
	for _, name := range emptiable {
		extra = append(extra, bucket.Spec{Name: name, Options: bucket.Options{Emptiable: true}})
	}
	for _, name := range buckets {
		extra = append(extra, bucket.Spec{Name: name})
	}
	return func(o driver.Options) gen.ApplicationBehavior { return Application(Cluster(o), extra...) }
}

// Load returns the specification. It fails if a child would refuse to start, so that the error reaches the caller
// that starts the node.
func (a *application) Load(...etf.Term) (gen.ApplicationSpec, error) {
	children := []gen.ApplicationChildSpec{{Name: "PaxosKV.ClusterSup", Child: a.cluster},
		{Name: bucket.DefaultBucket + ".Sup", Child: Bucket(bucket.DefaultBucket)}}
	for i, b := range a.buckets {
		same := func(o bucket.Spec) bool { return o.Name == b.Name }
		if !slices.ContainsFunc(a.buckets[:i], same) && b != (bucket.Spec{Name: bucket.DefaultBucket}) {
			children = append(children, gen.ApplicationChildSpec{Name: b.Name + ".Sup", Child: BucketWith(b.Name, b.Options)})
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
