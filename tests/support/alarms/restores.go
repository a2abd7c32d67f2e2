package alarms

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/sleep"
)

const (
	// restoredCount is the number of RestoredTimers.
	restoredCount = 9
	// maxRestoredDelay bounds the time until their alarms on a slow machine.
	maxRestoredDelay = 4 * maxDelay
	// minCommandBackoff and maxCommandBackoff bound the delay after a failed backup or restore.
	minCommandBackoff, maxCommandBackoff = 500 * time.Millisecond, 4 * time.Second
)

// IsSplitBackup reports whether a command has written a backup of one kind, and failed only because
// other kinds have messages or receipts.
func IsSplitBackup(output string) bool {
	return strings.HasSuffix(output, `"splits_entities":true}`+"\n")
}

// restoreRepeatedly sets the alarms of RestoredTimers and takes a backup. It then cancels, erases
// or postpones each alarm, restores the backup, and waits until the original alarms have fired.
func (r *Run) restoreRepeatedly() {
	var ids []string
	for i := range restoredCount {
		ids = append(ids, fmt.Sprint("r", i))
	}
	for round := 0; !r.isOver(); round++ {
		backup, latest := r.backUpAlarms(ids)
		changes := []Request{{}, {Erase: true}, {At: latest.Add(maxPostponement).UnixMilli()}}
		r.saveAll(ids, func(i int) Request { return changes[(round+i)%len(changes)] })
		if round%2 == 0 { // lets the instances stop, which deletes the records of erased timers
			sleep.For(r.ctx, 3*idleTime)
		}
		r.noteAll(ids, restoring)
		r.command(backup, "restore", "--overwrite", "--force-messages") // only other kinds have messages
		r.noteAll(ids, restored)
		r.awaitFirings(ids...)
		r.throttle()
	}
}

// backUpAlarms sets alarms that are due by latest, and returns a backup with at least one of them.
// If all have fired before its end, it sets later ones.
func (r *Run) backUpAlarms(ids []string) (backup string, latest time.Time) {
	prefix := fmt.Sprintf("{paxos_kv_entity, %s}", RestoredTimers.Name)
	for delay := maxDelay; ; delay = min(2*delay, maxRestoredDelay) {
		r.saveAll(ids, func(int) Request { return Request{At: time.Now().Add(delay).UnixMilli()} })
		latest = time.Now().Add(delay)
		r.noteAll(ids, backingUp)
		backup = r.command("", "backup", "--prefix", prefix)
		r.noteAll(ids, backedUp)
		if r.ctx.Err() != nil || query(r, func(h *history) bool { return h.anyMustFire(ids) }) {
			return backup, latest
		}
	}
}

// saveAll sends requests to RestoredTimers until each has saved one.
func (r *Run) saveAll(ids []string, requestOf func(index int) Request) {
	var saves sync.WaitGroup
	for i, id := range ids {
		saves.Go(func() {
			for timeout := saveTimeout; r.ctx.Err() == nil; timeout = min(2*timeout, 4*saveTimeout) {
				request := requestOf(i)
				request.ID, request.IsRestored = id, true
				if r.save(request, timeout) {
					return
				}
			}
		})
	}
	saves.Wait()
}

// command repeats a command until it succeeds. Even without faults, a restore fails if a host
// changes a record at the same time.
func (r *Run) command(input string, args ...string) (output string) {
	for delay := minCommandBackoff; r.ctx.Err() == nil; delay = min(2*delay, maxCommandBackoff) {
		output, r.commandErr = r.cluster.Command(input, args...)
		if r.commandErr == nil {
			break
		}
		sleep.For(r.ctx, delay)
	}
	return output
}

// noteAll appends an event for each timer, unless the step before it may have been canceled.
func (r *Run) noteAll(ids []string, what eventType) {
	if r.ctx.Err() != nil {
		return
	}
	for _, id := range ids {
		event{what: what, id: id, runtime: "-", node: "operator"}.appendTo(r.cluster.Journal)
	}
}
