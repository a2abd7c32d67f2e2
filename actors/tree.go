// Package actors defines the store's supervision tree and the ergo application that contains it.
// Packages sup and app are its public API.
package actors

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/actors/acceptor"
	"github.com/paxoskv/paxoskv/actors/cluster"
	"github.com/paxoskv/paxoskv/actors/learner"
	"github.com/paxoskv/paxoskv/actors/monitor"
	"github.com/paxoskv/paxoskv/actors/proposer"
	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/cleanstop"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// bucketMailboxSize is the mailbox size of each actor of a bucket, in messages.
const bucketMailboxSize = 8192

// Bucket returns the supervisor of the named bucket's acceptor, learner and proposer.
func Bucket(name string) gen.SupervisorBehavior { return BucketWith(name, bucket.Options{}) }

// BucketWith is Bucket with options. The arguments of a start may replace the name, and then the
// options. The name "" means the default bucket.
func BucketWith(name string, o bucket.Options) gen.SupervisorBehavior {
	return &supervisor{plan: func(args ...etf.Term) plan {
		b, dynamic := specOf(bucket.Spec{Name: name, Options: o}, args)
		b.Name = cmp.Or(b.Name, bucket.DefaultBucket)
		p := bucketPlan(b)
		p.dynamic = dynamic
		return p
	}}
}

// specOf applies the arguments of a start to a specification, and reports whether they name a
// bucket.
func specOf(b bucket.Spec, args []etf.Term) (_ bucket.Spec, named bool) {
	if len(args) == 0 {
		return b, false
	}
	switch name := args[0].(type) {
	case string:
		b.Name = name
	case etf.Atom:
		b.Name = string(name)
	case []byte:
		b.Name = string(name)
	default:
		return b, false
	}
	if len(args) > 1 {
		// The options are a sup.BucketOptions, which this package cannot import.
		if o, options := reflect.ValueOf(args[1]), reflect.TypeOf(b.Options); o.IsValid() && o.CanConvert(options) {
			b.Options = o.Convert(options).Interface().(bucket.Options)
		}
	}
	return b, true
}

func bucketPlan(b bucket.Spec) plan {
	child := func(r bucket.Role, behavior gen.ProcessBehavior) gen.SupervisorChildSpec {
		return gen.SupervisorChildSpec{Name: bucket.ActorName(b.Name, r), Child: behavior,
			Options: gen.ProcessOptions{MailboxSize: bucketMailboxSize}, Args: []etf.Term{b.Name}}
	}
	p := plan{
		description: fmt.Sprintf("bucket %q", b.Name),
		children: []gen.SupervisorChildSpec{
			child(bucket.Acceptor, acceptor.New()),
			child(bucket.Learner, learner.New()),
			child(bucket.Proposer, proposer.New()),
		},
		err:     bucket.CheckBucket(b.Name),
		onStart: func(s *bucket.Store) func(bool) { return bucket.Supervise(s, b.Name, b.Options) },
	}
	switch {
	case b.Name == bucket.DefaultBucket && (b.Emptiable || b.EndsWithLast):
		p.err = fmt.Errorf("%w: the default bucket cannot be emptied; use a named bucket instead", status.ErrRefused)
	case b.SupervisorName != "" && b.Unregistered:
		p.err = fmt.Errorf("%w: the %s has both SupervisorName and Unregistered; set only one", status.ErrRefused, p.description)
	case b.SupervisorName != "":
		p.name, p.needsName = b.SupervisorName, true
	case !b.Unregistered && !reservedName.MatchString(b.Name):
		p.name = b.Name
	}
	return p
}

// reservedName matches the names that processes of the store or of the node may need later.
var reservedName = regexp.MustCompile(`^PaxosKV\.|\.(Proposer|Acceptor|Learner|Sup)$|^(net_kernel|rex|global_name_server|erlang)$`)

// Cluster returns the supervisor of a node's cluster service and monitor.
func Cluster(o driver.Options) gen.SupervisorBehavior {
	return &supervisor{plan: func(...etf.Term) plan {
		return plan{description: "cluster service", err: o.Check(), runsStore: true, children: []gen.SupervisorChildSpec{
			{Name: driver.MonitorName, Child: monitor.New(),
				Options: gen.ProcessOptions{MailboxSize: monitor.MailboxSize}},
			{Name: driver.ClusterName, Child: cluster.New(), Args: []etf.Term{o, Bucket},
				Options: gen.ProcessOptions{MailboxSize: cluster.MailboxSize}},
		}}
	}}
}

// Host returns the supervisor of the host of one kind of entities.
func Host(host gen.SupervisorChildSpec) (gen.SupervisorBehavior, error) {
	if reservedName.MatchString(host.Name) {
		return nil, fmt.Errorf("%w: the store or the node may need that name; set another Name", status.ErrRefused)
	}
	return Isolate(host), nil
}

// ApplicationName is the name of the application.
const ApplicationName = "paxoskv"

type application struct {
	gen.Application
	cluster gen.SupervisorBehavior
	buckets []bucket.Spec
}

// Application returns an application that starts cluster (a result of Cluster), the default bucket
// and the extra buckets.
func Application(cluster gen.SupervisorBehavior, others ...bucket.Spec) gen.ApplicationBehavior {
	return &application{cluster: cluster, buckets: others}
}

// Standalone returns the constructor of the application of a standalone node, which starts the
// named buckets in addition to the default one.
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

// Load returns the specification. It fails if a child would refuse to start, so that the error
// reaches the caller that starts the node.
func (a *application) Load(...etf.Term) (gen.ApplicationSpec, error) {
	children := []gen.ApplicationChildSpec{{Name: bucket.ApplicationSupervisor, Child: a.cluster},
		{Name: bucket.DefaultBucket + ".Sup", Child: Bucket(bucket.DefaultBucket)}}
	for i, b := range a.buckets {
		if err := bucket.CheckBucket(b.Name); err != nil { // BucketWith would take "" for the default
			return gen.ApplicationSpec{}, err
		}
		same := func(o bucket.Spec) bool { return o.Name == b.Name }
		switch {
		case slices.ContainsFunc(a.buckets[:i], same):
		case b.Name == bucket.DefaultBucket:
			children[1].Child = BucketWith(b.Name, b.Options)
		default:
			children = append(children, gen.ApplicationChildSpec{Name: b.Name + ".Sup", Child: BucketWith(b.Name, b.Options)})
		}
	}
	for _, c := range children {
		if s, ok := c.Child.(*supervisor); ok {
			if err := s.plan().err; err != nil {
				return gen.ApplicationSpec{}, err
			}
		}
	}
	return gen.ApplicationSpec{
		Name:        ApplicationName,
		Description: "PaxosKV, a cluster-wide key-value store",
		Version:     "0.7.0",
		Children:    children,
	}, nil
}

// ProcessLoop runs the application, and lets its children deliver their exit signals while it
// terminates. The clean stop precedes the exit of the first child, because it needs the buckets,
// and ergo waits only 5 s for each child.
func (a *application) ProcessLoop(p gen.ProcessState, started chan<- bool) string {
	defer ergoext.Ending(p)
	store, err := bucket.OfProcess(p)
	prepare := func(reason string) {
		// That supervisor has exited if another one runs the store, which must then continue.
		if err == nil && isOrderly(reason) && store.ProcessByName(bucket.ApplicationSupervisor) != nil {
			cleanstop.Prepare(store)
		}
	}
	reason := a.Application.ProcessLoop(ergoext.BeforeExit(p, prepare), started)
	if err == nil && isOrderly(reason) {
		return stopReason(store, reason)
	}
	return reason
}

// Start does nothing: the children are already running.
func (a *application) Start(gen.Process, ...etf.Term) {}
