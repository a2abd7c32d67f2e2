package txn

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// While the pause key of a bucket exists, no transaction with several writes passes its validation.
// One that has passed it earlier has placed all its intents, so a listing that starts later waits
// for each of them, and contains all its writes or none. The value of the key lists the running
// backups, each with a deadline. The key itself has none, so a slow backup fails only if a
// transaction needs its pause to end.

// PausePatience is how long a pause lasts after its last renewal. The next transaction then deletes
// it, and its backups fail.
const PausePatience = 10 * time.Second

// PauseRenewal is the least time between two renewals of a pause.
const PauseRenewal = PausePatience / 10

// Pause starts or renews the pause of the backup id, and returns the first rev of the pause.
// Transactions were paused throughout between two calls that return the same rev.
func Pause(ctx context.Context, b Bucket, id []byte) (since paxos.Rev, err error) {
	e, err := changePause(ctx, b, id, true)
	if err != nil {
		return paxos.Rev{}, err
	}
	return e.Since(), nil
}

// Resume ends the pause of the backup id. Transactions continue when the last backup has ended.
func Resume(ctx context.Context, b Bucket, id []byte) error {
	_, err := changePause(ctx, b, id, false)
	return err
}

// changePause adds or removes a backup, and returns the new entry.
func changePause(ctx context.Context, b Bucket, id []byte, isRunning bool) (*paxos.Entry, error) {
	for {
		cur, err := get(ctx, b, b.PauseKey())
		if err != nil || cur == nil && !isRunning {
			return nil, err
		}
		backups, now, err := runningBackups(ctx, b, cur)
		if err != nil {
			return nil, err
		}
		backups = slices.DeleteFunc(backups, func(other backup) bool { return slices.Equal(other.id, id) })
		if isRunning {
			backups = append(backups, backup{id, now.Add(PausePatience)})
		}
		r := paxos.Request{Kind: paxos.Put, Key: b.PauseKey(), Value: encodeBackups(backups), Ties: []paxos.Tie{paxos.Mutable}}
		switch {
		case len(backups) == 0:
			r = paxos.Request{Kind: paxos.Delete, Key: r.Key, Rev: cur.Rev}
		case cur != nil:
			r.Kind, r.Rev = paxos.Swap, cur.Rev
		}
		if result, err := b.Run(ctx, r); err != nil || result.Mine {
			return result.Entry, err
		}
	}
}

// runningBackups returns the backups of a pause that have not expired, and the current time.
func runningBackups(ctx context.Context, b Bucket, pause *paxos.Entry) ([]backup, time.Time, error) {
	now, err := b.Now(ctx)
	if err != nil {
		return nil, now, err
	}
	backups, err := backupsOf(pause)
	return slices.DeleteFunc(backups, func(listed backup) bool { return listed.timeLeft(now) <= 0 }), now, err
}

func checkNotPaused(ctx context.Context, b Bucket) error {
	pause, err := get(ctx, b, b.PauseKey())
	if pause != nil {
		return errPaused
	}
	return err
}

// checkStillPaused returns an error unless the pause with the first rev since has lasted until now.
func checkStillPaused(ctx context.Context, b Bucket, since paxos.Rev) error {
	pause, err := get(ctx, b, b.PauseKey())
	if err == nil && (pause == nil || pause.Since() != since) {
		return fmt.Errorf("%w: transactions have ended the pause of the backup", ErrBackupInterrupted)
	}
	return err
}

// awaitResume waits until the bucket has no pause.
func (n *Node) awaitResume(ctx context.Context, b Bucket) error {
	for {
		pause, err := get(ctx, b, b.PauseKey())
		if err == nil && pause == nil {
			return nil
		}
		if err == nil {
			err = n.awaitPauseChange(ctx, b, pause)
		}
		if err != nil {
			return fmt.Errorf("%w: the transaction was waiting for a backup of the bucket; repeat it", definite(err))
		}
	}
}

// awaitPauseChange returns once the entry pause has been replaced. It deletes the entry when the
// last of its backups expires.
func (n *Node) awaitPauseChange(ctx context.Context, b Bucket, pause *paxos.Entry) error {
	backups, now, err := runningBackups(ctx, b, pause)
	if err != nil {
		return err
	}
	blocking := blocker{keys: b, key: b.PauseKey(), rev: pause.Rev}
	for _, running := range backups {
		blocking.patience = max(blocking.patience, running.timeLeft(now))
	}
	expiry := time.Now().Add(blocking.patience) // the patience alone excludes the time of the polls
	blocking.isDecided = func(context.Context) (bool, error) { return time.Now().After(expiry), nil }
	blocking.remove = func(ctx context.Context) error {
		_, err := b.Run(ctx, paxos.Request{Kind: paxos.Delete, Key: b.PauseKey(), Rev: pause.Rev})
		return err
	}
	return n.awaitChange(ctx, blocking)
}
