package backup

import (
	"context"
	"fmt"
	"io"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/internal/salvage"
	"github.com/paxoskv/paxoskv/internal/base/progname"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// directoryBackup is a backup whose source is the data directories of stopped nodes.
type directoryBackup struct {
	*backupWriter
	buckets map[string]*salvage.Bucket
	// doubts counts the keys that were reported as uncertain, and losses those that could not be
	// recovered.
	doubts, losses int
}

// Salvage is Write for data directories, and passes its report to o.Notify. It returns
// ErrIncomplete unless the directories show that the backup has every acknowledged write.
func Salvage(ctx context.Context, dirs []string, to io.Writer, o Options) (Result, error) {
	output, err := newBackupOutput(to)
	if err != nil {
		return Result{}, err
	}
	survivors, err := salvage.Open(dirs)
	if err != nil {
		return Result{}, fmt.Errorf("no backup was written: %w", err)
	}
	defer survivors.Close()
	for _, line := range survivors.Describe() {
		o.Notify(line)
	}
	b := &directoryBackup{backupWriter: newBackupWriter(output, o)}
	if err := b.saveAll(ctx, survivors, o.Bucket); err != nil {
		output.discard()
		return Result{}, err
	}
	o.Notify(salvageSummary(b.result.Keys, b.doubts))
	for _, line := range survivors.Verdict(b.doubts + b.losses) {
		o.Notify(line)
	}
	return b.result, b.checkComplete(b.describeLosses(survivors))
}

// salvageSummary returns the counts of a backup from directories, and what to do about its doubts.
func salvageSummary(saved, doubts int) string {
	text := fmt.Sprintf("keys saved: %d, keys to check: %d", saved, doubts)
	if doubts > 0 {
		text += "; they are named above, and the directories do not show their final state; " +
			"after the restore, compare each with your own records, and set or delete it if it is wrong"
	}
	return text
}

// describeLosses returns what the backup may lack and the next step, or "" if it lacks nothing.
func (b *directoryBackup) describeLosses(survivors *salvage.Survivors) string {
	var cause string
	switch {
	case survivors.HasAllWrites(b.doubts + b.losses):
		return ""
	case survivors.MayLackUnnamedKeys():
		cause = "damage may have destroyed keys that cannot be named"
	case b.losses > 0:
		cause = fmt.Sprintf("keys that could not be recovered: %d", b.losses)
	default:
		cause = "it may lack acknowledged writes, as reported above"
	}
	return cause + "; the file is kept, and can be restored: if no other node's directory is left to add, " +
		"start a new cluster with empty directories, and pass the file to \"" + progname.Name + " restore\""
}

func (b *directoryBackup) saveAll(ctx context.Context, survivors *salvage.Survivors, only *string) (err error) {
	b.buckets, err = survivors.Buckets(ctx)
	if err != nil {
		return fmt.Errorf("no backup was written: %w", err)
	}
	kinds := make(map[string]remote.Bucket)
	for name, stored := range b.buckets {
		kinds[name] = remote.Bucket{Kind: string(stored.Kind)}
	}
	return b.saveBuckets(ctx, b, kinds, only)
}

func (b *directoryBackup) saveKeys(ctx context.Context) (*references, error) {
	if stored := b.buckets[b.bucket]; stored.IsKindDamaged && stored.Kind == archive.Undecided {
		b.doubts++
		b.notify(fmt.Sprintf("check the bucket %q: the record of whether it is emptiable is damaged", b.bucket))
	}
	saved := b.newReferences()
	return saved, b.buckets[b.bucket].EachKey(ctx, func(key term.Raw) error {
		if !b.prefix.SelectsCanonical(string(key)) {
			return nil
		}
		return b.saveKey(key, saved)
	})
}

func (b *directoryBackup) saveKey(key term.Raw, saved *references) error {
	state, err := b.buckets[b.bucket].Get(key)
	if err != nil {
		return err
	}
	if state.Doubt != "" && b.roleOf(key) != archive.Derived {
		b.report(key, state.Doubt)
	}
	if state.Entry == nil {
		return nil
	}
	e, err := entryOf(state)
	if err != nil || !b.admit(e, saved) {
		return err
	}
	return b.save(e)
}

func (b *directoryBackup) report(key term.Raw, doubt salvage.Doubt) {
	action, counter := "check", &b.doubts
	if doubt.IsLoss() {
		action, counter = "could not recover", &b.losses
	}
	*counter++
	b.notify(fmt.Sprintf("%s the key %s in the bucket %q: %s", action, status.OneLine(term.FormatStrict(key)), b.bucket, doubt))
}

func (b *directoryBackup) get(_ context.Context, key any) (request.Entry, error) {
	canonical, err := term.Key(key)
	if err != nil {
		return request.Entry{}, err
	}
	state, err := b.buckets[b.bucket].Get(canonical)
	if err != nil {
		return request.Entry{}, err
	}
	if state.Entry == nil {
		return request.Entry{}, request.Failed("not_found")
	}
	return entryOf(state)
}

func (b *directoryBackup) hasKeyWith(ctx context.Context, starts ...any) (bool, error) {
	for _, start := range starts {
		begins, err := term.Prefix(start)
		if err != nil {
			return false, err
		}
		isFound := false
		err = b.buckets[b.bucket].EachKey(ctx, func(key term.Raw) error {
			if isFound || !begins(string(key)) {
				return nil
			}
			state, err := b.buckets[b.bucket].Get(key)
			isFound = state.Entry != nil
			return err
		})
		if isFound || err != nil {
			return isFound, err
		}
	}
	return false, nil
}

// entryOf converts a stored entry by way of a node's reply, so both sources yield the same line.
func entryOf(state salvage.State) (request.Entry, error) {
	form := request.BackupPage{Keys: request.Keys{Entries: true, Ties: true}}
	reply := form.Reply(bucket.BackupPage{Entries: []watch.Event{watch.EventOf(state.Key, state.Entry)}})
	page, err := request.SavedPageOf(request.BackupCall().Read("a data directory", reply))
	if err != nil {
		return request.Entry{}, err
	}
	return page.Entries[0], nil
}
