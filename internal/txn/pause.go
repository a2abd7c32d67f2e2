package txn

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// While the pause key of a bucket exists, no transaction with several writes passes its validation. One that has passed it
// earlier has placed all its intents, so a listing that starts later waits for each of them, and contains all its writes or
// none. The value of the key lists the running backups.

// PausePatience is how long transactions wait for a pause that is not renewed. They then delete it, and its backups fail.
const PausePatience = 10 * time.Second

// Pause starts or renews the pause of the backup id, and returns the first rev of the pause. Transactions were paused
// throughout between two calls that return the same rev.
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
		r := paxos.Request{Kind: paxos.Put, Key: b.PauseKey(), Ties: []paxos.Tie{paxos.Mutable}}
		var backups [][]byte
		if cur != nil {
			r.Kind, r.Rev = paxos.Swap, cur.Rev
			if err := term.DecodeInto([]byte(cur.Value), &backups); err != nil {
				return nil, err
			}
		}
		backups = slices.DeleteFunc(backups, func(other []byte) bool { return slices.Equal(other, id) })
		if isRunning {
			backups = append(backups, id)
		}
		if len(backups) == 0 {
			r = paxos.Request{Kind: paxos.Delete, Key: r.Key, Rev: r.Rev}
		} else {
			value, _ := term.Encode(backups) // binaries always encode
			r.Value = paxos.Value(value)
		}
		if result, err := b.Run(ctx, r); err != nil || result.Mine {
			return result.Entry, err
		}
	}
}

func checkNotPaused(ctx context.Context, b Bucket) error {
	pause, err := get(ctx, b, b.PauseKey())
	if pause != nil {
		return errPaused
	}
	return err
}

// awaitResume waits until the bucket has no pause.
func (n *Node) awaitResume(ctx context.Context, b Bucket) error {
	key := b.PauseKey()
	for {
		pause, err := get(ctx, b, key)
		if err == nil && pause == nil {
			return nil
		}
		if err == nil {
			err = n.awaitChange(ctx, blocker{keys: b, key: key, rev: pause.Rev, patience: PausePatience, remove: func(ctx context.Context) error {
				_, err := b.Run(ctx, paxos.Request{Kind: paxos.Delete, Key: key, Rev: pause.Rev})
				return err
			}})
		}
		if err != nil {
			return fmt.Errorf("%w: the transaction was waiting for a backup of the bucket; repeat it", definite(err))
		}
	}
}
