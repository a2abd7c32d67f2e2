// Package app provides the store as an ergo application, with the node's cluster service and the
// default bucket. It is for programs that start their own ergo node; other programs call
// paxoskv.Start.
//
//	wire, n, err := dist.Start(ctx, "a@10.0.0.1", node.Options{
//		Applications: []gen.ApplicationBehavior{app.New(app.Options{DataDir: "/var/lib/myapp"})},
//	}, dist.Options{Cookie: cookie, TLS: tlsConfig})
//	...
//	kv, err := paxoskv.Of(n)
//
// The store dials the members of its cluster once it is connected to one of its nodes. If another
// application on the node waits for a quorum while it starts, name such a node in Options.Join.
//
// The application also runs on a node that ergo.StartNode has started, without OTP 26 and later and
// without fast failure detection; see docs/reference/ergo.md.
//
// ApplicationStop stops the store as paxoskv.Store.Close does, but leaves the node running, and
// ApplicationStart starts a new one. ergo waits only 5 s for that stop, which then continues. A
// failure of the store does not stop the node either, unless the application was started as
// permanent. The program can detect both with the Done channel of paxoskv.Store. Package sup has
// the details.
package app

import (
	"maps"
	"slices"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/actors"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/sup"
)

// Name is the name under which ergo registers the application.
const Name = actors.ApplicationName

// Options configures the node's store.
type Options = sup.Options

// New returns an application that runs the store with the default bucket.
func New(o Options) gen.ApplicationBehavior { return NewWith(o, nil) }

// NewWith is like New, but also starts the given buckets, keyed by name.
func NewWith(o Options, buckets map[string]sup.BucketOptions) gen.ApplicationBehavior {
	var further []bucket.Spec
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		further = append(further, bucket.Spec{Name: name, Options: bucket.Options(buckets[name])})
	}
	return actors.Application(sup.Cluster(o), further...)
}
