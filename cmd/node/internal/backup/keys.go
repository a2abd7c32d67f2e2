package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// This file selects how the keys of one bucket are read, and where their lines wait.

// references has what the saved keys of a bucket refer to.
type references struct {
	// versions has the saved versions of each Config, by its encoded name.
	versions map[string][]int64
	targets  tieTargets
	// casts has the encoded keys of stored casts, which are saved last.
	casts map[string]bool
	// roles counts the saved keys.
	roles archive.RoleCounts
}

func (b *backupWriter) newReferences() *references {
	return &references{versions: make(map[string][]int64), casts: make(map[string]bool),
		targets: tieTargets{prefix: b.prefix, seen: make(map[string]bool)}}
}

// saveKeys writes the selected keys of the current bucket.
func (b *clusterBackup) saveKeys(ctx context.Context) (*references, error) {
	b.reportLost()
	if err := b.cluster.UseBucket(b.bucket, b.buckets[b.bucket]); err != nil {
		return nil, err
	}
	if b.readOnly {
		return b.saveDirectly(ctx, b.listTwice)
	}
	saved, err := b.saveThroughDraft(ctx)
	if errors.Is(err, archive.ErrNoSpool) {
		b.notify(fmt.Sprintf("transactions with several writes wait until the bucket %q is saved: %v", b.cluster.Bucket, err))
		return b.saveDirectly(ctx, b.listDuringPause)
	}
	return saved, err
}

// saveThroughDraft writes nothing until the keys are complete, so a slow output delays no
// transaction.
func (b *clusterBackup) saveThroughDraft(ctx context.Context) (*references, error) {
	d := &draftWriter{backupWriter: b.backupWriter, lost: b.lost}
	d.Reset()
	defer func() { d.draft.Close() }()
	err := b.cluster.Backup(ctx, b.prefix.Term(), d)
	if errors.Is(err, remote.ErrNeedsFullPause) {
		d.Reset()
		err = b.listDuringPause(ctx, func(page []request.Entry) error { return d.Add(request.SavedPage{Entries: page}) })
	}
	if err != nil {
		return nil, err
	}
	keys, err := d.draft.WriteLines(b.out)
	b.result.Keys += keys
	return d.saved, errors.Join(err, b.out.Flush())
}

// draftWriter implements remote.BackupReceiver.
type draftWriter struct {
	*backupWriter
	draft *archive.Draft
	saved *references
	lost  lostKeys
}

// Reset implements remote.BackupReceiver.
func (d *draftWriter) Reset() {
	if d.draft != nil {
		d.draft.Close()
	}
	d.draft, d.saved = archive.NewDraft(), d.newReferences()
	clear(d.lost)
}

// Add implements remote.BackupReceiver.
func (d *draftWriter) Add(page request.SavedPage) error {
	for _, key := range page.Outdated {
		d.draft.Remove(key)
		d.lost.remove(key)
	}
	if lost := page.Lost; lost != nil {
		d.draft.Remove(lost.Key)
		d.lost.add(lost.Key, lost.Text)
	}
	for _, e := range page.Entries {
		if !d.admit(e, d.saved) {
			continue
		}
		if err := d.draft.Add(e.Key, d.lineWithValue(e)); err != nil {
			return err
		}
	}
	return nil
}

// saveDirectly writes each page of a listing as it arrives.
func (b *clusterBackup) saveDirectly(ctx context.Context, list func(context.Context, func([]request.Entry) error) error) (*references, error) {
	saved := b.newReferences()
	return saved, list(ctx, func(page []request.Entry) error {
		for _, e := range page {
			if !b.admit(e, saved) {
				continue
			}
			if err := b.save(e); err != nil {
				return err
			}
		}
		return b.out.Flush()
	})
}

// listDuringPause passes the selected keys to save while transactions with several writes wait.
func (b *clusterBackup) listDuringPause(ctx context.Context, save func([]request.Entry) error) error {
	return b.cluster.WithCommitsPaused(ctx, func(progress func() error) error {
		return b.list(ctx, func(page []request.Entry) error {
			if err := save(page); err != nil {
				return err
			}
			return progress()
		})
	})
}

// admit reports whether to save a listed entry, and records its references.
func (b *backupWriter) admit(e request.Entry, saved *references) bool {
	role := b.roleOf(e.Key)
	if role == archive.Derived {
		b.omittedDerived = true
		return false
	}
	saved.roles[role]++
	if role == archive.Message && saved.deferCasts(e.Key) {
		return false
	}
	saved.targets.add(e)
	if config, number := archive.Version(e.Key); number > 0 && !slices.ContainsFunc(e.Ties, request.Option.IsTie) {
		encoded, _ := term.Key(config) // it is part of a valid key
		saved.versions[string(encoded)] = append(saved.versions[string(encoded)], number)
	}
	return true
}
