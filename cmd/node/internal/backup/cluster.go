package backup

import (
	"context"
	"errors"
	"io"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// clusterBackup is a backup whose source is a running cluster.
type clusterBackup struct {
	*backupWriter
	cluster *remote.Cluster
	buckets map[string]remote.Bucket
	// readOnly is set if the cluster cannot store a pause of transactions.
	readOnly bool
	fallback remote.Fallback
	// lost belongs to the current bucket, and omitted counts the lost keys of the earlier ones.
	lost    lostKeys
	omitted int
}

// Write writes a backup, and changes the bucket and the nodes of c. A regular file becomes private.
// After ErrIncomplete, as for lost values, the output is a valid backup of the other keys. After
// any other error, it is removed from a regular file, unless the members cannot write to their
// disks.
func Write(ctx context.Context, c *remote.Cluster, to io.Writer, o Options) (Result, error) {
	output, err := newBackupOutput(to)
	if err != nil {
		return Result{}, err
	}
	reports, err := c.Neighbors(ctx)
	if err != nil {
		return Result{}, remote.StepFailed("the backup has failed", err)
	}
	c.AddNodes(reports)
	b := &clusterBackup{backupWriter: newBackupWriter(output, o), cluster: c, readOnly: remote.DisksBlockWrites(reports),
		lost: make(lostKeys)}
	if b.readOnly {
		b.notify(readOnlyNotice)
	}
	b.buckets, err = c.Buckets(ctx)
	if err != nil {
		return Result{}, remote.StepFailed("the backup has failed", err)
	}
	err = b.saveBuckets(ctx, b, b.buckets, o.Bucket)
	if err != nil && !b.readOnly { // a part of the last copy is better than nothing
		output.discard()
	}
	b.reportLost()
	if err != nil {
		return Result{}, err
	}
	return b.result, b.checkComplete(b.describeOmitted())
}

// list passes the keys of the current bucket that have the prefix to yield, and records those whose
// values are lost.
func (b *clusterBackup) list(ctx context.Context, yield func([]request.Entry) error) error {
	err := b.cluster.ListPrefix(ctx, b.prefix, true, yield, request.OptTies, request.OptUnstarted)
	listed, hasLost := errors.AsType[*remote.LostKeysError](err)
	if !hasLost {
		return err
	}
	for _, page := range listed.Pages {
		b.lost.add(page.Key, page.Text)
	}
	return nil
}

// get reads a key of the current bucket. It records one whose value is lost, and omits it.
func (b *clusterBackup) get(ctx context.Context, key any) (request.Entry, error) {
	e, err := b.fallback.Try(func(extended bool) (request.Entry, error) {
		get := request.GetCall(key).With(request.OptRev)
		if extended {
			get = get.With(request.OptTies, request.OptUnstarted)
		}
		return request.EntryOf(b.cluster.Request(ctx, get))
	})
	if request.IsDamaged(err) {
		b.lost.add(key, err.Error())
		err = request.Failed("not_found")
	}
	e.Key = key
	return e, err
}

func (b *clusterBackup) hasKeyWith(ctx context.Context, starts ...any) (bool, error) {
	return b.cluster.HasKeyWith(ctx, starts...)
}
