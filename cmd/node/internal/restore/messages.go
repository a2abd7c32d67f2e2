package restore

import (
	"context"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// A backup has whole transactions, so its records, messages and receipts fit each other. A cluster
// that was used may have handled the messages already, and the receipts may describe changes that
// its records lack. So a restore puts both only into an unused cluster, and reports the others.

// messagePlan is the decision about the messages and receipts of a backup.
type messagePlan struct {
	// parts are those of the default bucket, and counts has their keys by role.
	parts  []*archive.Part
	counts archive.RoleCounts
	// use is the reason why the cluster counts as used, or "".
	use string
	// hadHosts reports that a host ran before the first put.
	hadHosts bool
	// hadKeys reports that the cluster had a record, a message or a receipt of the backup.
	hadKeys bool
	// stored has the messages and the receipts of the backup that the cluster had.
	stored map[archive.Role]*storedKeys
	// written counts the messages that the restore has put.
	written int
}

// planMessages decides whether the restore may put messages and receipts. It writes nothing.
func (r *restorer) planMessages(ctx context.Context, buckets map[string]remote.Bucket) error {
	plan := &r.messages
	for _, p := range r.file.Parts {
		if p.Bucket == bucket.DefaultBucket {
			plan.parts = append(plan.parts, p)
			if err := plan.counts.Add(p); err != nil {
				return err
			}
		}
	}
	if !plan.counts.HasEntityKeys() {
		return nil
	}
	if err := r.cluster.UseBucket(bucket.DefaultBucket, buckets[bucket.DefaultBucket]); err != nil {
		return err
	}
	if plan.counts.HasMessagesOrReceipts() {
		if err := r.inspectCluster(ctx); err != nil {
			return remote.StepFailed("cannot check whether entities have used the cluster", err)
		}
	}
	return r.warnIfPartial(ctx)
}

// warnIfPartial reports the options and files with which records and messages may not fit each
// other. An application without messages and keyed calls gets no warning.
func (r *restorer) warnIfPartial(ctx context.Context) (err error) {
	plan := &r.messages
	usesMessages, isSelection := plan.counts.HasMessagesOrReceipts() || r.file.SplitsEntities, false
	for _, p := range plan.parts {
		usesMessages = usesMessages || p.Unselected.HasMessagesOrReceipts()
		isSelection = isSelection || p.Unselected.HasEntityKeys()
	}
	var cause string
	switch {
	case isSelection:
		cause = "--prefix selects only some of the records, messages and receipts"
	case r.file.SplitsEntities:
		cause = "the backup was made with a --prefix that selects only some of the records, messages and receipts"
	case r.Overwrite && plan.counts[archive.EntityRecord] > 0 && (!plan.counts.HasMessagesOrReceipts() || plan.use != ""):
		cause = "--overwrite resets the states of entities, but not their messages and receipts"
	case len(plan.parts) > 1:
		cause = "the file has several backups"
	default:
		return nil
	}
	if !usesMessages {
		usesMessages, err = r.cluster.HasKeyWith(ctx, archive.Message.Prefix(), archive.Receipt.Prefix())
	}
	if usesMessages {
		r.notifyf("%s, so a message or a keyed call may be lost or repeated; %s", cause, onlyFullRestore)
	}
	return err
}

const onlyFullRestore = "only the restore of one whole backup into a new cluster prevents that"

// isGuarded reports whether the plan applies to a record of the current bucket.
func (r *restorer) isGuarded(record *archive.Record) bool {
	return r.cluster.Bucket == bucket.DefaultBucket && (record.Role == archive.Message || record.Role == archive.Receipt)
}

// isDeferred reports whether a record is put after all others, so that a host that starts meanwhile
// delivers no message to an entity whose state is still missing.
func (r *restorer) isDeferred(record *archive.Record) bool {
	return r.isGuarded(record) && record.Role == archive.Message && !record.HasDependents
}

// admit reports whether a message or a receipt is to be put, and otherwise counts it. One that the
// cluster had stays as it is: a host may have recorded a failure in it, or may end it meanwhile.
func (r *restorer) admit(record *archive.Record, key any) bool {
	wasStored := r.messages.stored[record.Role].has(key)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case wasStored:
		r.result.Restored++
	case record.Until != 0 && record.Until <= r.contacted().Now/1000: // it has expired
	case r.messages.use == "" || r.ForceMessages:
		if record.Role == archive.Message {
			r.messages.written++
		}
		return true
	case record.Role == archive.Message:
		r.result.WithheldMessages++
	default:
		r.result.WithheldReceipts++
	}
	return false
}

// finishMessages marks the cluster as used, and reports what may have happened to messages.
func (r *restorer) finishMessages(ctx context.Context, buckets map[string]remote.Bucket) error {
	plan := &r.messages
	if r.result.Withheld() > 0 {
		r.notifyf("messages and receipts of entities were skipped, because %s, so the cluster may have handled them already; "+
			"restore into a new cluster before its hosts start, or add --force-messages to put them anyway", plan.use)
		return nil
	}
	if plan.counts[archive.Message] == 0 {
		return nil
	}
	if err := r.cluster.UseBucket(bucket.DefaultBucket, buckets[bucket.DefaultBucket]); err != nil {
		return err
	}
	r.unstarted = false
	if err := r.warnOfRepeats(ctx); err != nil {
		return err
	}
	_, err := r.putKey(ctx, archive.RestoredKey, archive.RestoredValue, []request.Option{request.OptUntil(paxos.Forever)})
	return err
}

// warnOfRepeats reports the cases in which a message that was put may not take effect exactly once.
func (r *restorer) warnOfRepeats(ctx context.Context) error {
	plan := &r.messages
	if plan.written == 0 {
		return nil
	}
	host, err := r.anyHost(ctx)
	if host != "" && !plan.hadHosts {
		r.notifyf("%s, and has started during the restore, so entities may have started without their states or receipts, "+
			"and messages may have run out of order; to rule that out, repeat the restore with a new cluster and no hosts", host)
	}
	switch {
	case plan.use != "":
		r.notifyf("messages (%d) were put although %s, so they may be repeated, or run out of order", plan.written, plan.use)
	case plan.hadKeys:
		r.notifyf("messages (%d) were added to the entities that the cluster already had, as after an interrupted restore; "+
			"any that it has dropped, or handled without changing a state, will run again", plan.written)
	}
	return err
}
