package remote

import (
	"context"
	"errors"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
	"github.com/paxoskv/paxoskv/internal/serve/request"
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

const (
	// maxBackupFailures is how many attempts of Backup may fail while the members stay the same.
	maxBackupFailures = 3
	// maxBackupAttempts also counts those that a change of members has interrupted. A resize has
	// two epochs for each new seat.
	maxBackupAttempts = 24
	// copyPollInterval is how often a backup checks the members that copy keys.
	copyPollInterval = 250 * time.Millisecond
)

// Backup passes the bucket's keys to a receiver, with all writes of each transaction or none.
// prefix selects keys, unless it is nil. c.Timeout applies to each page.
func (c *Cluster) Backup(ctx context.Context, prefix any, to BackupReceiver) error {
	call := request.BackupCall()
	if prefix != nil {
		call = call.With(request.OptPrefix(prefix))
	}
	for attempts, failures := 0, 0; attempts < maxBackupAttempts && failures < maxBackupFailures; attempts++ {
		epoch := c.currentEpoch(ctx)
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
		if c.currentEpoch(ctx) != epoch {
			continue
		}
		if hasAdvanced := c.awaitCopies(ctx); !hasAdvanced {
			failures++
		}
	}
	return ErrNeedsFullPause
}

// currentEpoch returns the epoch of the first node that replies, or 0.
func (c *Cluster) currentEpoch(ctx context.Context) uint64 {
	report, _ := c.Report(ctx) // a lasting error also fails the request for a page
	return report.Epoch
}

// awaitCopies waits until no member is behind, or until none has advanced for c.Timeout. A member
// that copies keys can interrupt every attempt, because they fill its change log and its network.
func (c *Cluster) awaitCopies(ctx context.Context) (hasAdvanced bool) {
	last, advanced := c.readCopyProgress(ctx), time.Now()
	for last.slotsLeft > 0 && time.Since(advanced) < c.Timeout && sleep.For(ctx, copyPollInterval) {
		if now := c.readCopyProgress(ctx); now.slotsLeft < last.slotsLeft || now.bytes > last.bytes {
			last, advanced, hasAdvanced = now, time.Now(), true
		}
	}
	return hasAdvanced
}

// copyProgress has the sums over the members that are behind. Bytes count too, because a slot can
// take many seconds.
type copyProgress struct {
	slotsLeft int
	bytes     uint64
}

func (c *Cluster) readCopyProgress(ctx context.Context) (p copyProgress) {
	reports, _ := c.Neighbors(ctx) // without reports, there is nothing to wait for
	for _, r := range reports {
		if r.Member() && r.Behind > 0 {
			p.slotsLeft += r.Behind
			p.bytes += r.CopiedBytes
		}
	}
	return p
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
