// Package restore puts the keys of a backup into a running cluster. It checks the room, raises the
// fencing tokens, starts missing buckets, restores ties, marks the indexes of entities as stale,
// and refuses to lose or repeat their messages.
package restore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/term"
)

// Options are the options of Run. Both functions are required, and are not called concurrently.
type Options struct {
	// Overwrite replaces the values of mutable keys.
	Overwrite bool
	// ForceMessages restores entities even if messages or keyed calls may be lost or repeated.
	ForceMessages bool
	// Notify receives each notice for the user, such as a key that keeps another value.
	Notify func(text string)
	// Warn receives each failure after which the restore continues.
	Warn func(error)
}

// Result describes a complete restore.
type Result struct {
	// Restored counts the keys that have the saved value now.
	Restored int
	// Overwritten counts the restored keys whose value was replaced.
	Overwritten int
	// Taken counts the keys that keep another value or other ties.
	Taken int
	// Skipped counts the keys whose ties cannot be restored.
	Skipped int
	// Derived counts the omitted keys of the indexes of entities.
	Derived int
	// Unreadable lists the restored buckets that no node runs or can start.
	Unreadable []string
}

// restorer puts the keys of a backup into a cluster.
type restorer struct {
	Options
	cluster  *remote.Cluster
	file     *archive.Archive
	fallback remote.Fallback
	// maxBytes bounds the size of the puts in flight. A larger put runs alone.
	maxBytes int
	// unstarted is set if requests may go to a node that does not run the current bucket. It is not
	// set for a bucket of unknown kind, because only a node that runs the bucket may decide its
	// kind.
	unstarted bool
	// reports are those of the contacted node, and of the nodes that are connected to it.
	reports []status.Report
	// others are the reachable nodes of the cluster; nil until a bucket does not run on the
	// contacted node.
	others []doctor.Node
	// messages is the decision about the messages and receipts of entities.
	messages messagePlan
	// putBytes is the size of the keys and values whose puts have succeeded.
	putBytes atomic.Int64

	// mu guards result and revs while puts are in flight.
	mu     sync.Mutex
	result Result
	// revs maps each record whose entry in the cluster equals the backup's to the rev that a tie to
	// that entry has, if other records depend on it.
	revs map[*archive.Record]paxos.Rev
}

// Run checks the backup against the cluster, and then puts its keys. Each part of file must name
// its bucket. Run changes the parts, and the bucket and the nodes of c.
func Run(ctx context.Context, c *remote.Cluster, file *archive.Archive, o Options) (Result, error) {
	r := &restorer{Options: o, cluster: c, file: file}
	buckets, err := r.prepare(ctx)
	if err == nil {
		err = r.planMessages(ctx, buckets)
	}
	if err == nil {
		err = r.checkRoom(ctx, buckets)
	}
	if err == nil {
		err = r.announceConflict(ctx, buckets)
	}
	if err == nil {
		err = r.raiseTokens(ctx, file.MaxToken, r.reports[0])
	}
	if err != nil {
		return Result{}, remote.StepFailed("nothing was put", err)
	}
	if err := r.restoreParts(ctx, buckets); err != nil {
		next := "repeat the command to continue"
		if isFull(err) {
			next = "make room, and then repeat the command"
		} else if errors.Is(err, ErrMessagesAtRisk) {
			return Result{}, remote.StepFailed(fmt.Sprintf("the restore stopped after %d keys", r.result.Restored), err)
		}
		return Result{}, remote.StepFailed(fmt.Sprintf("the restore stopped after %d keys; %s", r.result.Restored, next), err)
	}
	return r.result, nil
}

func (r *restorer) restoreParts(ctx context.Context, buckets map[string]remote.Bucket) error {
	total := 0
	for _, p := range r.file.Parts {
		total += p.Len()
		if err := r.restoreAndReindex(ctx, p, buckets[p.Bucket]); err != nil {
			return err
		}
	}
	r.result.Skipped = total - r.result.Restored - r.result.Taken
	return r.finishMessages(ctx, buckets)
}

func (r *restorer) notifyf(format string, args ...any) { r.Notify(fmt.Sprintf(format, args...)) }

// describe formats a term for a message.
func describe(v any) string { return status.OneLine(term.FormatStrict(v)) }
