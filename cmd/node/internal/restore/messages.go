package restore

import (
	"context"
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// A backup has whole transactions, so its records, messages and receipts fit each other. A cluster
// that was used may have handled the messages already, and the receipts may describe changes that
// its records lack. So a restore puts both only into an unused cluster, and only from one whole
// backup. It refuses anything else before its first write.

// ErrMessagesAtRisk is wrapped by the error of a restore that needs Options.ForceMessages.
var ErrMessagesAtRisk = errors.New("a message or a keyed call of an entity may be lost or repeated")

// messagePlan is the decision about the messages and receipts of a backup.
type messagePlan struct {
	// parts are those of the default bucket, and counts has their keys by role.
	parts  []*archive.Part
	counts archive.RoleCounts
	// use is the reason why the cluster counts as used, or "".
	use string
	// hadKeys reports that the cluster had a record, a message or a receipt of the backup.
	hadKeys bool
	// stored has the messages and the receipts of the backup that the cluster had.
	stored map[archive.Role]*storedKeys
	// missing counts the messages and the receipts to put.
	missing archive.RoleCounts
	// backups is the number of parts that have keys of entities.
	backups int
}

func (plan *messagePlan) add(p *archive.Part) error {
	before := plan.counts.EntityKeys()
	plan.parts = append(plan.parts, p)
	err := plan.counts.Add(p)
	if plan.counts.EntityKeys() > before {
		plan.backups++
	}
	return err
}

// planMessages decides whether the restore may put messages and receipts. It writes nothing.
func (r *restorer) planMessages(ctx context.Context, buckets map[string]remote.Bucket) error {
	plan := &r.messages
	for _, p := range r.file.Parts {
		if p.Bucket == bucket.DefaultBucket {
			if err := plan.add(p); err != nil {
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
		if err := r.countMissing(); err != nil {
			return err
		}
	}
	if plan.use != "" && plan.missing.HasMessagesOrReceipts() {
		return r.refuseUnlessForced(fmt.Sprintf("entities have already used this cluster (%s), so it may have handled those that it lacks "+
			"(messages: %d, receipts: %d)", plan.use, plan.missing[archive.Message], plan.missing[archive.Receipt]))
	}
	return r.checkWhole(ctx)
}

// countMissing counts the messages and receipts that the restore would put.
func (r *restorer) countMissing() error {
	plan := &r.messages
	for _, p := range plan.parts {
		err := p.Each(func(record *archive.Record) error {
			if !r.isGuarded(record) || record.Orphan || r.hasExpired(record) {
				return nil
			}
			key, err := r.file.Key(record)
			if err == nil && !plan.stored[record.Role].has(key) {
				plan.missing[record.Role]++
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// refuseUnlessForced returns ErrMessagesAtRisk with its cause, or only reports it.
func (r *restorer) refuseUnlessForced(cause string) error {
	if r.ForceMessages {
		r.notifyf("%v: %s", ErrMessagesAtRisk, cause)
		return nil
	}
	return fmt.Errorf("%w: %s; restore one whole backup into a new cluster before its hosts start, select other keys than those of entities "+
		"with --prefix or --bucket, or accept that risk with --force-messages", ErrMessagesAtRisk, cause)
}

// checkWhole refuses the options and files with which records and messages may not fit each other.
// They are harmless for an application without messages and keyed calls.
func (r *restorer) checkWhole(ctx context.Context) (err error) {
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
	case plan.backups > 1:
		cause = "the file has several backups"
	default:
		return nil
	}
	if !usesMessages {
		usesMessages, err = r.cluster.HasKeyWith(ctx, archive.PrefixesOf(archive.Message, archive.Receipt)...)
	}
	if usesMessages {
		return r.refuseUnlessForced(cause)
	}
	return err
}

// isGuarded reports whether the plan applies to a record of the current bucket.
func (r *restorer) isGuarded(record *archive.Record) bool {
	return r.cluster.Bucket == bucket.DefaultBucket && (record.Role == archive.Message || record.Role == archive.Receipt)
}

// isDeferred reports whether a record is put after all others, so that a host that starts meanwhile
// delivers no message to an entity whose state is still missing.
func (r *restorer) isDeferred(record *archive.Record) bool {
	return r.isGuarded(record) && record.Role == archive.Message && !record.HasDependents
}

func (r *restorer) hasExpired(record *archive.Record) bool {
	return record.Until != 0 && record.Until <= r.contacted().Now/1000
}

// admit reports whether a message or a receipt is to be put. One that the cluster had stays as it
// is, and counts as restored: a host may have recorded a failure in it, or may end it meanwhile.
func (r *restorer) admit(record *archive.Record, key any) bool {
	if !r.messages.stored[record.Role].has(key) {
		return !r.hasExpired(record)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Restored++
	return false
}

// checkNoHostStarted fails if a host has started since the cluster was found unused. Its entities
// may have started without their states or receipts.
func (r *restorer) checkNoHostStarted(ctx context.Context) error {
	if plan := &r.messages; plan.use != "" || !plan.missing.HasMessagesOrReceipts() {
		return nil
	}
	host, err := r.anyHost(ctx)
	if host == "" {
		return err
	}
	r.messages.use = host
	return r.refuseUnlessForced(host + ", and has started during the restore")
}

// finishMessages marks the cluster as used, and reports what may have happened to messages.
func (r *restorer) finishMessages(ctx context.Context, buckets map[string]remote.Bucket) error {
	plan := &r.messages
	if !plan.counts.HasMessagesOrReceipts() {
		return nil
	}
	if err := r.cluster.UseBucket(bucket.DefaultBucket, buckets[bucket.DefaultBucket]); err != nil {
		return err
	}
	r.unstarted = false
	if plan.counts[archive.Message] > 0 {
		if _, err := r.putKey(ctx, archive.RestoredKey, archive.RestoredValue, []request.Option{request.OptUntil(paxos.Forever)}); err != nil {
			return err
		}
	}
	if added := plan.missing[archive.Message]; added > 0 && plan.use == "" && plan.hadKeys {
		r.notifyf("messages (%d) were added to the entities that the cluster already had, as after an interrupted restore; "+
			"any that it has dropped, or handled without changing a state, will run again", added)
	}
	return r.checkNoHostStarted(ctx)
}
