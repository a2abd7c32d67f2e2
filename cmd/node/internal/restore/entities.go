package restore

import (
	"cmp"
	"context"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// A backup reads a record and its hint at different times, so it cannot have a consistent index of
// entities. A restore therefore writes only the records, and lets the hosts rebuild the index.

// restoreAndReindex is restorePart, after which it marks the index of each kind in the part as
// stale. It tries that also after a failure or an interrupt, for the records that were put.
func (r *restorer) restoreAndReindex(ctx context.Context, p *archive.Part, target remote.Bucket) error {
	if p.Bucket != bucket.DefaultBucket {
		return r.restorePart(ctx, p, target)
	}
	kinds, err := r.file.EntityKinds(p)
	if err != nil {
		return err
	}
	restoreErr := r.restorePart(ctx, p, target)
	indexErr := r.reindex(context.WithoutCancel(ctx), kinds)
	if restoreErr != nil && indexErr != nil {
		r.Notify("until the restore is repeated, the alarms of restored entities may not fire, and remembered ones may not start")
	}
	return cmp.Or(restoreErr, indexErr)
}

func (r *restorer) reindex(ctx context.Context, kinds []etf.Atom) error {
	for _, kind := range kinds {
		if err := r.cluster.MarkIndexStale(ctx, kind); err != nil {
			return remote.StepFailed("cannot mark the index of the kind "+describe(kind)+" as stale", err)
		}
	}
	return nil
}
