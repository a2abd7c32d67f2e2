package remote

import (
	"sync"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// resetCounter is a BackupReceiver that counts the interrupted attempts.
type resetCounter int

func (*resetCounter) Add(request.SavedPage) error { return nil }
func (c *resetCounter) Reset()                    { *c++ }

// backUpMember runs a backup on a member that copies one slot after each report. interrupts is
// called for each attempt, and may change the report.
func backUpMember(t *testing.T, interrupts func(*status.Report) bool) (resets resetCounter, err error) {
	var mu sync.Mutex
	report := status.Report{Node: "member", Seats: []status.Seat{{Node: "member"}}, Size: 1, Epoch: 1}
	client, nodes := remotetest.Start(t, func(message etf.Term) etf.Term {
		mu.Lock()
		defer mu.Unlock()
		if r, _ := message.(etf.Tuple); len(r) > 0 && r[0] == etf.Atom("backup") {
			if interrupts(&report) {
				return remotetest.Error("expired")
			}
			return etf.Tuple{etf.Atom("ok"), etf.List{}, etf.List{}, etf.Atom("done")}
		}
		encoded, err := term.Encode(report)
		assert.NoError(t, err)
		report.Behind = max(report.Behind-1, 0)
		return term.Raw(encoded)
	})
	c := &Cluster{Client: client, Bucket: bucket.DefaultBucket, Timeout: time.Minute}
	c.SetNodes(nodes)
	err = c.Backup(t.Context(), nil, &resets)
	return resets, err
}

func TestBackupOutlastsEpochsOfResize(t *testing.T) {
	t.Parallel()
	resets, err := backUpMember(t, func(r *status.Report) bool {
		r.Epoch++
		return r.Epoch <= 5
	})
	require.NoError(t, err)
	require.EqualValues(t, 4, resets)
}

func TestInterruptedBackupWaitsForMemberThatCopies(t *testing.T) {
	t.Parallel()
	copies := 0
	_, err := backUpMember(t, func(r *status.Report) bool {
		assert.Zero(t, r.Behind, "an attempt has started during the copy")
		r.Behind = 4
		copies++
		return copies <= maxBackupFailures
	})
	require.NoError(t, err)
}

func TestBackupAttemptsEndAlthoughEpochsContinue(t *testing.T) {
	t.Parallel()
	_, err := backUpMember(t, func(r *status.Report) bool {
		r.Epoch++
		return true
	})
	require.ErrorIs(t, err, ErrNeedsFullPause)
}
