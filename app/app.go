// Package app is the ergo application of the store: the cluster service of the node
// and the default bucket. It is for programs that start their own ergo node; others
// call paxoskv.Start.
//
//	wire, n, err := dist.Start(ctx, "a@10.0.0.1", node.Options{
//		Applications: []gen.ApplicationBehavior{app.New(app.Options{Size: 3})},
//	}, dist.Options{Cookie: cookie})
//	...
//	kv, err := paxoskv.Of(n)
//
// Other applications of the node may wait for a quorum when they start. Then name the other
// nodes in dist.Options.Connect.
//
// Package dist says why ergo.StartNode is not used. If the application ends, or a part
// of it ends for good, the node ends too. The program notices by the Done channel of the
// Store.
package app

import (
	"maps"
	"slices"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/tree"
	"github.com/paxoskv/paxoskv/sup"
)

// Name is the name of the application.
const Name = tree.ApplicationName

// Options are the options of the node's store.
type Options = sup.Options

// New returns the application.
func New(o Options) gen.ApplicationBehavior { return NewWith(o, nil) }

// NewWith is New with further buckets, by name.
func NewWith(o Options, buckets map[string]sup.BucketOptions) gen.ApplicationBehavior {
	var further []tree.ExtraBucket
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		further = append(further, tree.ExtraBucket{Name: name, BucketOptions: tree.BucketOptions(buckets[name])})
	}
	return tree.Application(sup.Cluster(o), further...)
}
