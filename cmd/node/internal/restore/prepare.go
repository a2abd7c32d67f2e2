package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// contacted returns the report of the node that receives the requests.
func (r *restorer) contacted() *status.Report { return &r.reports[0] }

// prepare checks that the cluster can accept every key. It returns the cluster's buckets, including
// those that the restore will create.
func (r *restorer) prepare(ctx context.Context) (map[string]remote.Bucket, error) {
	reports, err := r.cluster.Neighbors(ctx)
	if err != nil {
		return nil, err
	}
	report := reports[0]
	r.reports = slices.Clone(reports)
	r.cluster.AddNodes(slices.DeleteFunc(reports, r.lacksBucket))
	buckets, err := r.cluster.Buckets(ctx)
	if err != nil {
		return nil, err
	}
	limit := func(name string) int {
		n, _ := report.Setting("limit " + name) // 0 if the node does not report it
		return int(n)
	}
	limits := driver.Limits{Key: limit("key"), Value: limit("value"), Ties: limit("ties")}
	// Every node admits one put of the maximum size, however low its limit under-way is.
	r.maxBytes = min(cmp.Or(2*limits.Key+limits.Value, maxRestoreBytes), maxRestoreBytes)
	old := buckets[bucket.DefaultBucket].Reported
	for _, p := range r.file.Parts {
		if p.Kind == "" {
			p.Bucket = remote.ResolveBucket(p.Bucket, buckets)
		}
		if p.Bucket == bucket.DefaultBucket {
			omitted, err := p.OmitDerived()
			if err != nil {
				return nil, err
			}
			r.result.Derived += omitted
		}
		switch b := buckets[p.Bucket]; {
		case len(b.Nodes) > 0 || p.Len() == 0 && p.Kind != archive.Emptiable:
		case !old && (p.Kind == archive.Emptiable || p.Kind == archive.Permanent):
			buckets[p.Bucket] = remote.Bucket{Kind: string(archive.Undecided), Nodes: r.cluster.Nodes()}
		default:
			return nil, fmt.Errorf("the node does not run the bucket %q, only %q: check --bucket, start the bucket there, or name another node with --at",
				p.Bucket, report.Buckets)
		}
		if err := r.checkLimits(p, limits); err != nil {
			return nil, err
		}
	}
	if r.Overwrite {
		if err := r.checkOverwrite(old); err != nil {
			return nil, err
		}
	}
	return buckets, nil
}

// checkLimits returns an error if a node would reject a key of a part.
func (r *restorer) checkLimits(p *archive.Part, limits driver.Limits) error {
	return p.Each(func(record *archive.Record) error {
		if err := record.Check(p.Bucket, limits); err != nil && !record.Orphan {
			return fmt.Errorf("%s: %w", r.file.Describe(record), err)
		}
		return nil
	})
}

// raiseTokens makes all later fencing tokens higher than token. Nodes up to release 0.2 cannot do
// so; their tokens start at the wall-clock time, which suffices unless a clock was ahead.
func (r *restorer) raiseTokens(ctx context.Context, token uint64, node status.Report) error {
	if token == 0 {
		return nil
	}
	_, err := r.cluster.Request(ctx, request.RaiseTokensCall(token))
	switch {
	case !request.Unsupported(err) && request.ReasonOf(err) != "refused":
		return err
	case int64(token) < node.Now-node.Now%1000:
		return nil
	}
	return fmt.Errorf("the backup has the fencing token %d, which is ahead of the clock of %s, and this version of the nodes cannot raise fencing tokens: "+
		"upgrade the nodes, or wait until %s", token, node.Node, time.UnixMicro(int64(token)).UTC().Add(time.Second).Format(time.RFC3339))
}
