package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

const (
	// maxRestorePuts is the maximum number of puts in flight.
	maxRestorePuts = 64
	// maxRestoreBytes limits the total size of the puts in flight. It is well below the default
	// outbox limit of a node.
	maxRestoreBytes = 8 << 20
	// bytesPerTimeout scales the timeout of a put: it gets one more --timeout for each multiple of
	// this size.
	bytesPerTimeout = 2 << 20
)

func (r *restorer) restorePart(ctx context.Context, p *archive.Part, target remote.Bucket) error {
	if p.Len() == 0 && p.Kind != archive.Emptiable {
		return nil
	}
	if err := r.cluster.UseBucket(p.Bucket, target); err != nil {
		return err
	}
	r.unstarted = !target.Reported && (archive.Kind(target.Kind) != archive.Undecided || p.Kind == archive.Emptiable || p.Kind == archive.Permanent)
	r.revs = make(map[*archive.Record]paxos.Rev)
	if p.Kind == archive.Emptiable && !target.Reported {
		emptiable, err := request.ValueOf[bool](r.cluster.Request(ctx, request.DeclareEmptiableCall()))
		if err != nil {
			return err
		} else if !emptiable {
			r.notifyf("the bucket %q is emptiable in the backup, but not in this cluster", p.Bucket)
		}
	}
	if r.unstarted && p.Len() > 0 {
		if err := r.ensureBucketRuns(ctx); err != nil {
			return err
		}
	}
	if err := r.restoreKeys(ctx, p, false); err != nil {
		return err
	}
	if p.Bucket != bucket.DefaultBucket || r.messages.counts[archive.Message] == 0 {
		return nil
	}
	if err := r.checkNoHostStarted(ctx); err != nil {
		return err
	}
	return r.restoreKeys(ctx, p, true)
}

// restoreKeys restores either the deferred records of a part, or the others.
func (r *restorer) restoreKeys(ctx context.Context, p *archive.Part, deferred bool) error {
	return r.eachRecord(ctx, p, func(record *archive.Record) bool { return r.isDeferred(record) == deferred }, r.restoreKey)
}

// eachRecord calls visit concurrently for the selected records of a part, each after those that it
// depends on, until a call fails.
func (r *restorer) eachRecord(ctx context.Context, p *archive.Part, selects func(*archive.Record) bool,
	visit func(context.Context, *archive.Record) error) error {
	room := semaphore.NewWeighted(int64(r.maxBytes))
	return p.EachWave(func(wave []*archive.Record) error {
		calls, running := errgroup.WithContext(ctx)
		for _, record := range wave {
			if !selects(record) {
				continue
			}
			weight := int64(min(max(record.Size(), r.maxBytes/maxRestorePuts, 1), r.maxBytes))
			if room.Acquire(running, weight) != nil {
				break
			}
			calls.Go(func() error {
				defer room.Release(weight)
				if err := visit(ctx, record); err != nil {
					return remote.StepFailed(r.file.Describe(record), err)
				}
				return nil
			})
		}
		if err := calls.Wait(); err != nil {
			return err
		}
		return ctx.Err()
	})
}

// rev returns the rev of a restored record in the cluster, or zero.
func (r *restorer) rev(record *archive.Record) paxos.Rev {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.revs[record]
}

// restoreKey puts one key, unless an entry that it was tied to is not restored, and counts the
// result.
func (r *restorer) restoreKey(ctx context.Context, record *archive.Record) error {
	if record.Orphan || slices.ContainsFunc(record.Targets, func(t *archive.Record) bool { return r.rev(t).IsZero() }) {
		return nil
	}
	key, err := r.file.Key(record)
	if err != nil {
		return err
	}
	var ties []request.Option
	for _, target := range record.Targets {
		key, err := r.file.Key(target)
		if err != nil {
			return err
		}
		ties = append(ties, request.OptKeyRev(key, r.rev(target)))
	}
	if record.Until != 0 {
		ties = append(ties, request.OptUntil(record.Until))
	}
	if record.Outside {
		return r.findOutside(ctx, record, key, ties)
	}
	if r.isGuarded(record) && !r.admit(record, key) {
		return nil
	}
	value, err := r.file.Value(record)
	if err != nil {
		return err
	}
	diverged, err := r.hasDiverged(ctx, record, key)
	if err != nil {
		return err
	}
	var result request.Entry
	if diverged {
		result, err = r.get(ctx, key)
	} else {
		result, err = r.putKey(ctx, key, value, ties)
	}
	if request.IsDamaged(err) && !diverged {
		result, err = r.replaceLost(ctx, record, key, value, ties, err)
	}
	if request.IsDamaged(err) {
		r.keepLost(key)
		return nil
	}
	if request.ReasonOf(err) == "invalid_value" { // the deadline has passed, or a target was erased meanwhile
		return nil
	} else if err != nil {
		return err
	}
	exists, knowsTies := !result.Rev.IsZero(), result.Ties != nil
	equal := exists && remote.SameTerm(result.Value, value)
	identical := equal && (!knowsTies || sameTies(result.Ties, ties))
	replaceable := knowsTies && mayOverwrite(record, result.Ties, ties)
	conflict, overwritten := "", false
	switch {
	case replaceable && r.Overwrite && equal:
		identical = true
	case replaceable && r.Overwrite:
		if overwritten, err = r.overwriteKey(ctx, key, result.Rev, value); err != nil {
			return err
		}
		identical = overwritten
		if !overwritten {
			conflict = "was changed or erased during the restore, and is left so; repeat the command to overwrite it"
		}
	case !exists:
		conflict = "was skipped: its configuration was set in this cluster, and keeps its value"
	case !equal && replaceable:
		conflict = "already has a different value, which is kept; --overwrite replaces it"
	case !equal && r.Overwrite:
		conflict = "already has a different value, which is kept: the key is not mutable, or has other ties than in the backup"
	case !equal:
		conflict = "already has a different value, which is kept"
	case !identical && record.Permanent():
		conflict = "already has the same value with ties, which are kept"
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if conflict != "" {
		r.result.Taken++
		r.notifyOfKey(key, conflict)
		return nil
	}
	if overwritten {
		r.result.Overwritten++
		r.notifyOfKey(key, "was overwritten")
	}
	r.result.Restored++
	if identical && record.HasDependents {
		r.revs[record] = result.Since // ties refer to that rev, also after a swap
	}
	return nil
}

// notifyOfKey reports what has happened to a key of the current bucket.
func (r *restorer) notifyOfKey(key term.Raw, what string) {
	where := ""
	if r.cluster.Bucket != bucket.DefaultBucket {
		where = fmt.Sprintf("bucket %q: ", r.cluster.Bucket)
	}
	r.notifyf("%s%s %s", where, describe(key), what)
}

// sameTies reports whether an entry has exactly the wanted ties. An entry with the same value and
// other ties belongs to another holder.
func sameTies(has, wanted []request.Option) bool {
	canonical := func(ties []request.Option) (all []string) {
		for _, tie := range ties {
			if tie.Is(request.OptMutable) { // a restore sends the deadline, which nodes of every version accept
				tie = request.OptUntil(paxos.Forever)
			}
			b := []byte(tie.Name)
			for _, arg := range tie.Args { // separately, because a key may have the maximum depth
				b, _ = term.AppendKey(b, arg)
			}
			if tie.IsTie() {
				all = append(all, string(b))
			}
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	return slices.Equal(canonical(has), canonical(wanted))
}

// hasDiverged reports whether record is a version of a Config whose lower versions in the cluster
// differ from the backup's. Putting it would replace an acknowledged Set with an older value.
func (r *restorer) hasDiverged(ctx context.Context, record *archive.Record, key term.Raw) (bool, error) {
	below := int64(0)
	if record.Previous != nil {
		if below = record.Previous.Version; r.rev(record.Previous).IsZero() {
			return true, nil
		}
	}
	if record.Version <= below+1 {
		return false, nil
	}
	decoded, err := term.Decode(key)
	if err != nil {
		return false, err
	}
	name, _ := archive.Version(decoded)
	inGap, err := r.get(ctx, archive.VersionKey(name, below+1))
	return !inGap.Rev.IsZero(), err
}

// get returns the value and rev of a key, or a zero entry if the key has no value. extensions are
// omitted for nodes up to release 0.2.
func (r *restorer) get(ctx context.Context, key any, extensions ...request.Option) (request.Entry, error) {
	e, err := r.fallback.Try(func(extended bool) (request.Entry, error) {
		get := request.GetCall(key).With(request.OptNoWait, request.OptRev)
		if extended {
			get = get.With(extensions...)
		}
		if extended && r.unstarted {
			get = get.With(request.OptUnstarted)
		}
		return request.EntryOf(r.cluster.Request(ctx, get))
	})
	if request.ReasonOf(err) == "not_found" {
		err = nil
	}
	return e, err
}

// putKey puts a key and returns its value and rev. Nodes after release 0.2 add whether the entry
// was created, and its ties.
func (r *restorer) putKey(ctx context.Context, key, value term.Raw, ties []request.Option) (request.Entry, error) {
	send := func(extended bool, options ...request.Option) (request.Entry, error) {
		options = append(options, request.OptRev)
		for _, tie := range ties {
			if !extended {
				tie.Args = tie.Args[:1] // without the rev of a key
			}
			options = append(options, tie)
		}
		if extended {
			options = append(options, request.OptTies)
		}
		if extended && r.unstarted {
			options = append(options, request.OptUnstarted)
		}
		ctx, cancel := context.WithTimeout(ctx, r.timeoutFor(key, value))
		defer cancel()
		return r.cluster.Put(ctx, key, value, options...)
	}
	e, err := remote.RetryUnchanged(ctx, func() (request.Entry, error) {
		return r.fallback.Try(func(extended bool) (request.Entry, error) { return send(extended) })
	})
	if isFull(err) {
		e, err = r.putIntoMargin(ctx, err, func() (request.Entry, error) { return send(true, request.OptRestore) })
	}
	if err == nil {
		r.putBytes.Add(int64(len(key) + len(value)))
	}
	return e, err
}

// timeoutFor returns the timeout of a request that carries key and value.
func (r *restorer) timeoutFor(key, value term.Raw) time.Duration {
	return r.cluster.Timeout * time.Duration(1+(len(key)+len(value))/bytesPerTimeout)
}
