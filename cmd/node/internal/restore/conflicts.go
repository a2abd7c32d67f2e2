package restore

import (
	"context"
	"errors"
	"sync"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// errConflict stops the search of announceConflict.
var errConflict = errors.New("the cluster keeps another entry for a key")

// announceConflict notifies the user, before the first write, if the cluster will keep another
// entry for a key of the backup. A conflict does not stop the restore, because a merge and a
// restore of deleted keys expect some. It then selects the default bucket.
func (r *restorer) announceConflict(ctx context.Context, buckets map[string]remote.Bucket) error {
	if r.isClusterEmpty() {
		return nil
	}
	var announce sync.Once
	search := func(ctx context.Context, record *archive.Record) error {
		conflicts, err := r.willConflict(ctx, record)
		if err != nil || !conflicts {
			return err
		}
		announce.Do(func() { r.Notify(r.conflictNotice()) })
		return errConflict
	}
	for _, p := range r.file.Parts {
		if p.Len() == 0 {
			continue
		}
		if err := r.cluster.UseBucket(p.Bucket, buckets[p.Bucket]); err != nil {
			return err
		}
		if r.eachRecord(ctx, p, r.mayConflict, search) != nil {
			break // the puts report any other failure, with its next step
		}
	}
	return r.cluster.UseBucket(bucket.DefaultBucket, buckets[bucket.DefaultBucket])
}

// mayConflict reports whether the restore may try to put a record.
func (r *restorer) mayConflict(record *archive.Record) bool {
	hasExpired := record.Until != 0 && record.Until <= r.contacted().Now/1000
	return !record.Orphan && !record.Outside && !hasExpired
}

// willConflict reports whether the cluster has an entry for a record that the restore keeps,
// although it differs. It assumes that --overwrite replaces a key that is tied to another.
func (r *restorer) willConflict(ctx context.Context, record *archive.Record) (bool, error) {
	key, err := r.file.Key(record)
	if err != nil {
		return false, err
	}
	existing, err := r.get(ctx, key, request.OptTies, request.OptUnstarted)
	if request.IsDamaged(err) { // a put may replace the lost entry
		return false, nil
	} else if err != nil || existing.Rev.IsZero() {
		return false, err
	}
	replaceable := len(record.Targets) > 0 || mayOverwrite(record, existing.Ties, []request.Option{request.OptMutable})
	if r.Overwrite && replaceable {
		return false, nil
	}
	value, err := r.file.Value(record)
	if err != nil {
		return false, err
	}
	return !remote.SameTerm(existing.Value, value) || record.Permanent() && !sameTies(existing.Ties, nil), nil
}

func (r *restorer) conflictNotice() string {
	remedy := "restore into a new cluster or bucket"
	if !r.Overwrite {
		remedy = "add --overwrite for mutable keys, or " + remedy
	}
	return "nothing is written yet: the cluster has other entries for some keys of the backup, and keeps them; " +
		"the restore continues with the remaining keys; if you need all saved values, " + remedy
}
