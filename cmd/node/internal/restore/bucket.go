package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// ensureBucketRuns makes the keys of the current bucket readable. The members store the keys of any
// bucket, but only a node that runs it serves them. If no node does, it starts the bucket on all;
// if that fails, it reports the bucket as unreadable. The kind of an emptiable bucket must have
// been declared, because the nodes start it without one.
func (r *restorer) ensureBucketRuns(ctx context.Context) (err error) {
	if runsBucket(r.contacted(), r.cluster.Bucket) || slices.Contains(r.result.Unreadable, r.cluster.Bucket) {
		return nil
	}
	if r.others == nil {
		r.others, err = r.cluster.Survey(ctx)
		if err != nil {
			return err
		}
	}
	var running []string
	for _, n := range r.others {
		if runsBucket(n.Report, r.cluster.Bucket) {
			running = append(running, n.Name)
		}
	}
	if len(running) == 0 {
		running = r.startBucketEverywhere(ctx)
	} else if !slices.Contains(running, r.contacted().Node) {
		r.notifyf("the bucket %q can be read only on %s", r.cluster.Bucket, strings.Join(running, ", "))
	}
	switch {
	case len(running) == 0:
		r.result.Unreadable = append(r.result.Unreadable, r.cluster.Bucket)
	case r.Overwrite: // a swap has no option unstarted
		r.cluster.SetNodes(running)
	}
	return ctx.Err()
}

func runsBucket(report *status.Report, name string) bool {
	return slices.Contains(report.Buckets, name) && !slices.Contains(report.Down, name)
}

// lacksBucket reports whether a node could not replace the contacted one, because only the latter
// runs a bucket of the backup.
func (r *restorer) lacksBucket(node status.Report) bool {
	return slices.ContainsFunc(r.file.Parts, func(p *archive.Part) bool {
		return runsBucket(r.contacted(), p.Bucket) && !runsBucket(&node, p.Bucket)
	})
}

// startBucketEverywhere starts the current bucket on each reachable node, and returns the nodes
// that run it then.
func (r *restorer) startBucketEverywhere(ctx context.Context) (started []string) {
	for _, n := range r.others {
		if err := r.startBucket(ctx, n.Name); err != nil {
			r.Warn(remote.StepFailed(fmt.Sprintf("cannot start the bucket %q on %s", r.cluster.Bucket, n.Name), err))
			continue
		}
		n.Report.Buckets = append(n.Report.Buckets, r.cluster.Bucket)
		started = append(started, n.Name)
	}
	if len(started) > 0 {
		r.notifyf("no node ran the bucket %q, so it was started on %s; "+
			"add it to the nodes' options (--bucket or --emptiable-bucket), or its keys cannot be read after a restart",
			r.cluster.Bucket, strings.Join(started, ", "))
	}
	return started
}

// startBucket starts the current bucket on one node, until that node stops.
func (r *restorer) startBucket(ctx context.Context, node string) error {
	if strings.HasPrefix(r.cluster.Bucket, "Elixir.") {
		return errors.New("the request start_bucket would drop the prefix of the name")
	}
	ctx, cancel := context.WithTimeout(ctx, r.cluster.Timeout)
	defer cancel()
	if err := r.cluster.Reach(ctx, node, 1); err != nil {
		return err
	}
	_, err := r.cluster.Ask(ctx, node, request.StartBucketCall(r.cluster.Bucket))
	return err
}
