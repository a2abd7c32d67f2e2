package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/txn"
)

// BackupStats counts the outcomes of backups.
type BackupStats struct {
	// Unpaused and Paused count the complete backups without and with a pause. Wide of them had a
	// quorum of three members.
	Unpaused, Paused, Wide int
	// Interrupted lost a log or their pause, and Unanswered lost a member or their epoch.
	Interrupted, Unanswered int
	// Included and Excluded count the transactions with several writes that ran during a complete
	// backup, by whether it has them.
	Included, Excluded int
}

// DrawBackups derives the options of RunBackups from a seed.
func DrawBackups(seed uint64) Options {
	o := Draw(Transactions, seed)
	o.Watchers, o.Listers, o.HasHolders, o.Calls = 0, 0, false, 32
	if seed%5 == 0 {
		o.addDamage(rand.New(rand.NewPCG(seed, 0x646d67))) // "dmg"
	}
	return o
}

// backupClients is how many clients take backups, one after the other.
const backupClients = 3

// backups is the state of the backups of a schedule.
type backups struct {
	w        *world
	random   *rand.Rand
	started  int
	complete []*backup
	stats    BackupStats
}

// RunBackups is Run for a schedule with transactions, during which clients also run txn.Backup.
func RunBackups(o Options, trace io.Writer) (BackupStats, *Violation) {
	w := newWorld(o, trace)
	w.txns = newTransactions(w)
	defer w.txns.goroutines.stop()
	all := &backups{w: w, random: rand.New(rand.NewPCG(o.Seed, 7))}
	for range backupClients {
		all.scheduleNext()
	}
	w.run()
	if w.violation == nil && w.stats.Rebootstraps == 0 && w.clusters() == 1 {
		for _, b := range all.complete {
			b.checkTransactions()
		}
	}
	return all.stats, w.verdict()
}

func (all *backups) scheduleNext() { all.w.after(between(all.random, 1, 150), all.startNext) }

// startNext starts a backup on a random node with a random quorum, unless the faults have healed.
func (all *backups) startNext() {
	w := all.w
	if !w.faulty {
		return
	}
	l := w.hosts[all.random.IntN(len(w.hosts))].running
	if l == nil || l.paused || l.config == nil || len(w.txns.calls) == 0 {
		all.scheduleNext()
		return
	}
	b := &backup{txnStore: l.store, all: all, number: all.started, cfg: l.config, began: w.now, saved: make(map[paxos.Key]*paxos.Entry)}
	all.started++
	b.members = slices.Clone(b.cfg.Members())
	all.random.Shuffle(len(b.members), func(i, j int) { b.members[i], b.members[j] = b.members[j], b.members[i] })
	b.members = b.members[:min(b.cfg.Quorum(), len(b.members))]
	if len(b.members) < b.cfg.Quorum() {
		all.scheduleNext()
		return
	}
	w.tracef("backup %d begins on %s with %v", b.number, l.id, b.members)
	w.pending++
	var err error
	w.txns.goroutines.start(func(ctx context.Context) { err = txn.Backup(ctx, b, fmt.Append(nil, b.number)) }, func() {
		w.pending--
		b.close(err)
		all.scheduleNext()
	})
}

// backup implements txn.BackupSource, as package bucket does.
type backup struct {
	*txnStore
	all     *backups
	number  int
	cfg     *paxos.Config
	members []paxos.NodeID
	// saved has the live entries.
	saved        map[paxos.Key]*paxos.Entry
	began, ended int64
	hasPaused    bool
}

var errUnanswered = errors.New("a member has not replied")

func (b *backup) close(err error) {
	w, stats := b.all.w, &b.all.stats
	w.tracef("backup %d ends with %v, error %v", b.number, b.saved, err)
	switch {
	case errors.Is(err, txn.ErrBackupInterrupted):
		stats.Interrupted++
	case errors.Is(err, errUnanswered):
		stats.Unanswered++
	case errors.Is(err, errCrashed), errors.Is(err, context.Canceled): // its node or its proposer has restarted
	case errors.Is(err, errDamaged): // see checkDamaged
	case err != nil:
		w.fail("an error without a fault", "backup %d: %v", b.number, err)
	default:
		b.ended, b.all.complete = w.now, append(b.all.complete, b)
		b.count()
	}
}

func (b *backup) count() {
	stats := &b.all.stats
	if b.hasPaused {
		stats.Paused++
	} else {
		stats.Unpaused++
	}
	if len(b.members) > 2 {
		stats.Wide++
	}
}

// Run implements txn.Keys. Only the pause uses it.
func (b *backup) Run(ctx context.Context, r paxos.Request) (paxos.Result, error) {
	b.hasPaused = true
	return b.txnStore.Run(ctx, r)
}

// Members implements txn.BackupSource.
func (b *backup) Members() int { return len(b.members) }

// Inventories implements txn.BackupSource. Each member is read at a moment of its own.
func (b *backup) Inventories(ctx context.Context, from []paxos.Cursor) ([]paxos.Inventory, error) {
	return inWorld(ctx, b.goroutines, "", func(reply func([]paxos.Inventory, error)) {
		w, replies, last := b.all.w, make([]paxos.Inventory, len(from)), int64(0)
		var failure error
		for i, member := range b.members {
			delay := between(b.all.random, 0, w.opt.Delay)
			last = max(last, delay)
			w.after(delay, func() {
				var err error
				replies[i], err = b.readInventory(member, from[i])
				failure = errors.Join(failure, err)
			})
		}
		w.after(last+1, func() {
			if failure != nil {
				replies = nil
			}
			reply(replies, failure)
		})
	})
}

// readInventory returns the reply of a member that votes in the epoch of the backup. Sometimes the
// member has lost its log, or its reply is short.
func (b *backup) readInventory(member paxos.NodeID, from paxos.Cursor) (paxos.Inventory, error) {
	w, random := b.all.w, b.all.random
	l := w.hostOf(member.Name).running
	if b.on.dead {
		return paxos.Inventory{}, errCrashed
	}
	if l == nil || l.paused || l.n.Member.Self() != member || !l.n.Member.Voting() ||
		l.n.Member.Config().Cluster != b.cfg.Cluster || l.n.Member.Config().Epoch != b.cfg.Epoch {
		return paxos.Inventory{}, errUnanswered
	}
	if random.IntN(200) == 0 {
		l.n.Acceptor.InitChangeLog(random.Uint64())
	}
	inv := l.n.Acceptor.Inventory(paxos.InventoryRequest{ForCaller: true, From: from})
	if length := 1 + random.IntN(12); length < len(inv.Held) {
		inv.Held, inv.Next, inv.End = inv.Held[:length], from, false
		if last := inv.Held[length-1].Key; from.Slot < paxos.Slots {
			inv.Next.Slot, inv.Next.After = paxos.SlotOf(last), last
		} else {
			inv.Next.Seq += uint64(length)
		}
	}
	inv.Held = slices.DeleteFunc(inv.Held, func(h paxos.HeldRev) bool { return !slices.Contains(w.keys[:w.opt.Keys], h.Key) })
	w.tracef("backup %d: %s reports %v", b.number, member, inv.Held)
	return inv, nil
}

// Save implements txn.BackupSource. It reads one key, and is sometimes slow.
func (b *backup) Save(ctx context.Context, keys []paxos.Key, _ txn.BackupStage) ([]paxos.Rev, error) {
	result, err := b.runPastIntents(ctx, paxos.Request{Kind: paxos.Get, Key: keys[0]})
	if err != nil {
		return nil, err
	}
	return inWorld(ctx, b.goroutines, keys[0], func(reply func([]paxos.Rev, error)) {
		w, revs := b.all.w, make([]paxos.Rev, 1)
		w.tracef("backup %d saves %s of %s", b.number, result.Entry, keys[0])
		delete(b.saved, keys[0])
		if result.Kind == paxos.Found {
			b.saved[keys[0]] = result.Entry
		}
		if result.Entry != nil {
			revs[0] = result.Entry.Rev
		}
		delay := int64(0)
		if b.all.random.IntN(4) == 0 {
			delay = between(b.all.random, 1, 200)
		}
		w.after(delay, func() { reply(revs, nil) })
	})
}
