package remote

import (
	"context"
	"errors"

	"github.com/paxoskv/paxoskv/internal/request"
	"github.com/paxoskv/paxoskv/internal/sleep"
)

// A BackupReceiver stores the pages of a backup.
type BackupReceiver interface {
	Add(request.SavedPage) error
	// Reset discards all pages.
	Reset()
}

// ErrNeedsFullPause means that the nodes are too old for Backup, or that all its attempts were
// interrupted. A listing within WithCommitsPaused survives the loss of a member.
var ErrNeedsFullPause = errors.New("the backup needs a pause of transactions while it lists the keys")

// maxBackupAttempts is how often Backup starts.
const maxBackupAttempts = 3

// Backup passes the bucket's keys to a receiver, with all writes of each transaction or none.
// prefix selects keys, unless it is nil. c.Timeout applies to each page.
func (c *Cluster) Backup(ctx context.Context, prefix any, to BackupReceiver) error {
	call := request.BackupCall()
	if prefix != nil {
		call = call.With(request.OptPrefix(prefix))
	}
	for range maxBackupAttempts {
		switch err := c.tryBackup(ctx, call, to); request.ReasonOf(err) {
		case "bad_request", "refused":
			return ErrNeedsFullPause
		case "expired", "busy":
			to.Reset()
		default:
			return err
		}
		if !sleep.For(ctx, RetryDelay) {
			return ctx.Err()
		}
	}
	return ErrNeedsFullPause
}

// tryBackup makes one attempt. If its node fails, the next one replies that the cursor has expired.
func (c *Cluster) tryBackup(ctx context.Context, call request.Call, to BackupReceiver) error {
	for next := []byte{}; next != nil; {
		page, err := request.SavedPageOf(c.requestOfCurrentNode(ctx, call.With(request.OptPage(next))))
		if err == nil {
			err = to.Add(page)
		}
		if err != nil {
			return err
		}
		next = page.Next
	}
	return nil
}
