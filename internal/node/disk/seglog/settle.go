package seglog

import (
	"sync/atomic"

	"github.com/paxoskv/paxoskv/internal/node/disk/vfs"
)

// A zeroed sector in the last commit looks like a torn write, so a start would drop that commit
// although it was reported as durable. An empty commit after it shows that it was synced. The log
// writes one when it has become idle, and before it is closed.

// idleCheck finds out whether the log is idle.
type idleCheck struct {
	// isExposed reports that the last commit is not empty. It is guarded by mu.
	isExposed bool
	// seen is the place of the last commit at the last check, and due that place if the check
	// before has seen it too.
	seen, due atomic.Uint64
}

// checkIdle reports whether an empty commit is due. It is called with mu held.
func (l *Log) checkIdle() bool {
	at := uint64(l.header.at)
	isDue := l.idle.seen.Swap(at) == at && l.canCover()
	if isDue {
		l.idle.due.Store(at)
	}
	return isDue || len(l.damage.restored) > 0
}

// canCover reports whether an empty commit would protect the last one. It must not take the
// reserve, which a full copy-on-write volume would have to release for it.
func (l *Log) canCover() bool { return l.idle.isExposed && l.obtainable() >= l.reserveSize() }

// settleIfDue writes the empty commit that NeedsReclaim has announced.
func (l *Log) settleIfDue() error { return l.settle(l.idle.due.Load() == uint64(l.header.at)) }

// Settle writes an empty commit if that protects the last one, or records Damage.MarkRestored. It
// should precede the Close of a started log.
func (l *Log) Settle() error {
	l.measure()
	return l.settle(true)
}

func (l *Log) settle(isIdle bool) error {
	l.mu.RLock()
	isDue := len(l.damage.restored) > 0 || isIdle && l.canCover()
	l.mu.RUnlock()
	if !isDue {
		return nil
	}
	_, err := l.commitNothing()
	return err
}

// commitNothing writes an empty commit if there is room, and reports whether it has.
func (l *Log) commitNothing() (hasCommitted bool, err error) {
	if err := l.fit(l.roomFor(0, nil)); vfs.LacksSpace(err) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	c := newCommit(l)
	defer c.release()
	err = l.write(c)
	return err == nil, err
}
