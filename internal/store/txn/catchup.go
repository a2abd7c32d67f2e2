package txn

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// A backup lists its bucket while transactions run, and then catches up: it reads the keys again
// that the change logs of a quorum report. Transactions wait only for the last of those rounds.
// "Backups" in docs/internals/protocol.md has the safety argument.

// A BackupSource is the bucket of a backup, as one quorum of one epoch stores it.
type BackupSource interface {
	Bucket
	// Members returns the size of the quorum.
	Members() int
	// Inventories returns each member's reply to a request with its cursor, in the order of the
	// cursors. The replies have only the keys of the backup.
	Inventories(context.Context, []paxos.Cursor) ([]paxos.Inventory, error)
	// Save reads the first of some keys, or more, as a get does. What it finds replaces what it
	// has saved for them before. It returns the rev of the entry or tombstone of each key that it
	// has read, or zero if there is neither.
	Save(context.Context, []paxos.Key, BackupStage) ([]paxos.Rev, error)
}

// A BackupStage is the reason for which a backup reads keys.
type BackupStage uint8

const (
	// Listing reads each key at most once, before the other stages.
	Listing BackupStage = iota
	// CatchingUp reads keys that have changed.
	CatchingUp
	// Paused does the same while transactions wait.
	Paused
)

// ErrBackupInterrupted means that a backup cannot continue, but that a new one may succeed.
var ErrBackupInterrupted = errors.New("the backup was interrupted, and must start again")

const (
	// fewKeys is how many outdated keys are left for the pause without another round.
	fewKeys = 128
	// The pause also begins after maxRounds, or once maxVainRounds have not reduced the outdated
	// keys, because writes are faster than the backup.
	maxRounds, maxVainRounds = 12, 2
	// keysPerLogRead is after how many keys a round reads the logs, so that they do not overflow.
	keysPerLogRead = 1024
)

// backupRun is one attempt of a backup.
type backupRun struct {
	source BackupSource
	logs   *changeLogs
}

// Backup saves the keys of a bucket, with all writes of each transaction or none. id identifies its
// pause. After an error, the saved keys must be discarded.
func Backup(ctx context.Context, source BackupSource, id []byte) error {
	logs, err := openChangeLogs(ctx, source)
	if err != nil {
		return err
	}
	b := &backupRun{source, logs}
	if err := b.list(ctx); err != nil {
		return err
	}
	if err := b.catchUp(ctx); err != nil {
		return err
	}
	if len(logs.outdated) == 0 { // nothing has changed since it was read
		return nil
	}
	return b.finishInPause(ctx, id)
}

// list saves every key that a member lists.
func (b *backupRun) list(ctx context.Context) error {
	for at := (paxos.Place{}); at.Slot < paxos.Slots; {
		keys, next, err := b.logs.listAfter(ctx, at)
		if err != nil {
			return err
		}
		if err := b.saveRound(ctx, keys, Listing); err != nil {
			return err
		}
		at = next
	}
	return nil
}

// catchUp saves the outdated keys until few remain.
func (b *backupRun) catchUp(ctx context.Context) error {
	for rounds, vain := 0, 0; rounds < maxRounds && vain < maxVainRounds; rounds++ {
		keys := b.outdatedKeys()
		if err := b.saveRound(ctx, keys, CatchingUp); err != nil {
			return err
		}
		left := len(b.logs.outdated)
		if left <= fewKeys {
			break
		}
		if left >= len(keys) {
			vain++
		}
	}
	return nil
}

// saveRound saves keys, and reads the logs in between and afterwards.
func (b *backupRun) saveRound(ctx context.Context, keys []paxos.Key, stage BackupStage) error {
	for sinceRead := 0; len(keys) > 0; {
		saved, err := b.saveSome(ctx, keys, stage)
		keys, sinceRead = keys[saved:], sinceRead+saved
		if err == nil && sinceRead >= keysPerLogRead {
			sinceRead, err = 0, b.logs.readToEnd(ctx)
		}
		if err != nil {
			return err
		}
	}
	return b.logs.readToEnd(ctx)
}

// finishInPause saves the keys that are outdated once the pause has begun.
func (b *backupRun) finishInPause(ctx context.Context, id []byte) error {
	defer b.resume(ctx, id) // a failed write may have begun the pause too
	since, err := Pause(ctx, b.source, id)
	if err != nil {
		return err
	}
	renewed := time.Now()
	if err := b.logs.readToEnd(ctx); err != nil {
		return err
	}
	for keys := b.outdatedKeys(); len(keys) > 0; {
		saved, err := b.saveSome(ctx, keys, Paused)
		keys = keys[saved:]
		if err == nil && time.Since(renewed) >= PauseRenewal {
			renewed = time.Now()
			_, err = Pause(ctx, b.source, id)
		}
		if err != nil {
			return err
		}
	}
	return checkStillPaused(ctx, b.source, since)
}

// resume ends the pause, also after ctx is done. If that fails, the pause expires.
func (b *backupRun) resume(ctx context.Context, id []byte) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), PausePatience)
	defer cancel()
	_ = Resume(ctx, b.source, id)
}

// saveSome saves the first of the keys, or more, and returns their number.
func (b *backupRun) saveSome(ctx context.Context, keys []paxos.Key, stage BackupStage) (int, error) {
	revs, err := b.source.Save(ctx, keys, stage)
	for i, rev := range revs {
		b.logs.recordSaved(keys[i], rev)
	}
	return len(revs), err
}

func (b *backupRun) outdatedKeys() []paxos.Key { return slices.Sorted(maps.Keys(b.logs.outdated)) }
