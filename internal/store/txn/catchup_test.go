package txn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// labSource implements BackupSource with two members. The first has missed all writes. The second
// logs what has changed in the lab since the last request, and replies with at most two keys. The
// simulator runs backups on real acceptors.
type labSource struct {
	*labNode
	// stored has the member's last report of each key, and log all of them. first is the oldest
	// that it still has.
	stored       map[paxos.Key]paxos.HeldRev
	log          []paxos.HeldRev
	logID, first uint64
	// missed is a key of which the member receives no further change.
	missed paxos.Key
	saved  map[paxos.Key]paxos.Value
	// reads counts the saved keys of each stage.
	reads [Paused + 1]int
	// onRequest, if set, is called before each request to the member.
	onRequest func()
}

func (l *lab) newSource() *labSource {
	return &labSource{labNode: l.newNode(), logID: 1, stored: map[paxos.Key]paxos.HeldRev{}, saved: map[paxos.Key]paxos.Value{}}
}

func (s *labSource) store(h paxos.HeldRev) {
	if s.stored[h.Key] != h && h.Key != s.missed {
		s.stored[h.Key], s.log = h, append(s.log, h)
	}
}

// logChanges updates the member.
func (s *labSource) logChanges() {
	s.lab.mu.Lock()
	defer s.lab.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(s.lab.entries)) {
		if !strings.HasPrefix(string(key), "_") {
			s.store(paxos.HeldRev{Key: key, Rev: s.lab.entries[key].Rev})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.stored)) {
		if s.lab.entries[key] == nil && !s.stored[key].Tombstone {
			s.store(paxos.HeldRev{Key: key, Rev: paxos.Rev{Counter: s.lab.counter}, Tombstone: true})
		}
	}
}

func (s *labSource) Members() int { return 2 }

func (s *labSource) Inventories(_ context.Context, from []paxos.Cursor) ([]paxos.Inventory, error) {
	if s.onRequest != nil {
		s.onRequest()
	}
	s.logChanges()
	c, end := from[1], uint64(len(s.log))
	inv := paxos.Inventory{Next: c}
	switch {
	case c.Log != s.logID || c.Slot == paxos.Slots && c.Seq < s.first:
		inv.Next = paxos.Cursor{Log: s.logID, Seq: end}
	case c.Slot < paxos.Slots:
		s.list(&inv)
	default:
		inv.Next.Seq = min(c.Seq+2, end)
		inv.Held, inv.End = s.log[c.Seq:inv.Next.Seq], inv.Next.Seq == end
	}
	empty := paxos.Inventory{Next: paxos.Cursor{Log: 1, Slot: paxos.Slots}, End: true}
	return []paxos.Inventory{empty, inv}, nil
}

func (s *labSource) list(inv *paxos.Inventory) {
	placeOf := func(key paxos.Key) paxos.Place { return paxos.Place{Slot: paxos.SlotOf(key), Key: key} }
	after := paxos.Place{Slot: inv.Next.Slot, Key: inv.Next.After}
	for _, key := range slices.SortedFunc(maps.Keys(s.stored), func(a, b paxos.Key) int { return placeOf(a).Compare(placeOf(b)) }) {
		if len(inv.Held) == 2 {
			return
		}
		if placeOf(key).Compare(after) > 0 {
			inv.Held, inv.Next.Slot, inv.Next.After = append(inv.Held, s.stored[key]), paxos.SlotOf(key), key
		}
	}
	inv.Next.Slot, inv.Next.After = paxos.Slots, ""
}

func (s *labSource) Save(ctx context.Context, keys []paxos.Key, stage BackupStage) ([]paxos.Rev, error) {
	key := keys[0]
	e, err := s.get(ctx, key)
	if err != nil {
		return nil, err
	}
	s.reads[stage]++
	s.saved[key] = valueOf(e)
	if e == nil {
		return []paxos.Rev{s.stored[key].Rev}, nil
	}
	return []paxos.Rev{e.Rev}, nil
}

// backUp runs a backup, and calls before ahead of each of its operations.
func (s *labSource) backUp(before func(paxos.Request)) error {
	c := start(func() error { return Backup(s.ctx, s, []byte("id")) })
	s.lab.deliverUntil(c.isDone, func(op *operation) bool {
		if s.owns(op) {
			before(op.request)
		}
		return s.owns(op)
	})
	return c.err
}

// accounts have the sum 12. An empty account has no entry.
var (
	accounts    = map[string]string{"a": "3", "b": "3", "c": "3", "d": "3"}
	accountKeys = []paxos.Key{"a", "b", "c", "d", "e"}
)

func balance(v paxos.Value) int {
	n, _ := strconv.Atoi(string(v))
	return n
}

func sumOf(values map[paxos.Key]paxos.Value) (sum int) {
	for _, v := range values {
		sum += balance(v)
	}
	return sum
}

// transfer moves up to 2 between two accounts, and reports whether it has committed in time.
func (n *labNode) transfer(from, to paxos.Key, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(n.ctx, timeout)
	defer cancel()
	write := func(key paxos.Key, amount int) Step {
		if amount == 0 {
			return Step{Kind: Delete, Key: key}
		}
		return set(key, paxos.Value(strconv.Itoa(amount)))
	}
	return nil == n.do(func() error {
		return n.Node.Run(ctx, n, []paxos.Key{from, to}, func(e []*paxos.Entry) ([]Step, error) {
			amount := min(balance(valueOf(e[0])), 2)
			return []Step{write(from, balance(valueOf(e[0]))-amount), write(to, balance(valueOf(e[1]))+amount)}, nil
		})
	})
}

// Transfers run between the operations of a backup. Some outlast its pause, and sometimes the
// member restarts or its log overflows.
func TestBackupHasWholeTransfers(t *testing.T) {
	outcomes := map[string]int{}
	for seed := range uint64(300) {
		inLab(t, accounts, func(l *lab) {
			s, owner, random := l.newSource(), l.newNode(), rand.New(rand.NewPCG(seed, 0))
			err := s.backUp(func(paxos.Request) {
				n, pair, timeout := random.IntN(60), random.Perm(len(accountKeys)), time.Second
				if n < 4 {
					timeout = 2 * PausePatience
				}
				if n < 30 {
					owner.transfer(accountKeys[pair[0]], accountKeys[pair[1]], timeout)
				}
				s.logChanges()
				switch n {
				case 4:
					s.logID++
					s.first = uint64(len(s.log))
				case 5:
					s.first = uint64(len(s.log))
				}
			})
			require.Nil(l.t, l.entries[s.PauseKey()], "seed %d: the pause remains", seed)
			if !errors.Is(err, ErrBackupInterrupted) {
				require.NoError(l.t, err)
				require.Equal(l.t, 12, sumOf(s.saved), "seed %d: a backup has a part of a transaction", seed)
			}
			outcomes[fmt.Sprint(err, err == nil && s.reads[Paused] > 0)]++
		})
		if t.Failed() {
			return
		}
	}
	require.Len(t, outcomes, 4, "with and without a pause, a lost log, and a lost pause")
}

// The member accepts an intent that is chosen only after the backup has read its key, and receives
// nothing afterwards. It may also have replaced the intent with an erasure that is never chosen.
func TestBackupAwaitsEntryThatIsChosenLater(t *testing.T) {
	for _, isErased := range []bool{false, true} {
		inLab(t, accounts, func(l *lab) {
			s, owner := l.newSource(), l.newNode()
			s.logChanges()
			s.store(paxos.HeldRev{Key: "a", Rev: paxos.Rev{Counter: l.counter + 1}, Tombstone: isErased})
			s.missed = "a"
			hasReadA, hasCommitted := false, false
			require.NoError(l.t, s.backUp(func(r paxos.Request) {
				if hasReadA && !hasCommitted {
					hasCommitted = owner.transfer("a", "b", time.Second)
				}
				hasReadA = hasReadA || r.Key == "a"
			}))
			require.True(l.t, hasCommitted)
			require.Equal(l.t, 12, sumOf(s.saved), "a backup has a part of a transaction")
		})
	}
}

func manyAccounts(count int) map[string]string {
	values := map[string]string{}
	for i := range count {
		values[strconv.Itoa(i)] = "1"
	}
	return values
}

// swapBehind gives a key a new rev at once.
func (l *lab) swapBehind(key paxos.Key) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.apply(paxos.Request{Kind: paxos.Swap, Key: key, Rev: l.entries[key].Rev, Value: "1"})
}

// backUpDuringWrites runs a backup of count keys, in which each read is preceded by a write with
// the given probability.
func (s *labSource) backUpDuringWrites(count int, probability float64) error {
	random := rand.New(rand.NewPCG(1, 0))
	return s.backUp(func(paxos.Request) {
		if random.Float64() < probability {
			s.lab.swapBehind(paxos.Key(strconv.Itoa(random.IntN(count))))
		}
	})
}

func TestIdleBucketIsSavedWithoutPause(t *testing.T) {
	inLab(t, accounts, func(l *lab) {
		s := l.newSource()
		require.NoError(l.t, s.backUp(func(r paxos.Request) { require.NotEqual(l.t, s.PauseKey(), r.Key) }))
		require.Equal(l.t, [...]int{Listing: len(accounts), CatchingUp: 0, Paused: 0}, s.reads)
	})
}

func TestPauseCoversFewKeys(t *testing.T) {
	const count = 5 * fewKeys
	inLab(t, manyAccounts(count), func(l *lab) {
		s := l.newSource()
		require.NoError(l.t, s.backUpDuringWrites(count, 0.8))
		require.Equal(l.t, count, sumOf(s.saved))
		require.Greater(l.t, s.reads[CatchingUp], fewKeys)
		require.LessOrEqual(l.t, s.reads[Paused], fewKeys+2, "two writes precede the pause")
	})
}

// Plain writes continue during the pause, and the log grows faster than the backup reads it.
func TestBackupEndsAlthoughWritesAreFaster(t *testing.T) {
	inLab(t, accounts, func(l *lab) {
		s, requests := l.newSource(), 0
		s.onRequest = func() {
			requests++
			if requests < 10_000 {
				l.swapBehind("a")
				l.swapBehind("b")
				l.swapBehind("c")
			}
		}
		require.NoError(l.t, s.backUp(func(paxos.Request) {}))
		require.Less(l.t, requests, 10_000)
	})
}

func TestLongPauseIsRenewed(t *testing.T) {
	inLab(t, accounts, func(l *lab) {
		s, owner := l.newSource(), l.newNode()
		require.NoError(l.t, s.backUp(func(r paxos.Request) {
			if l.entries[s.PauseKey()] == nil {
				for key := range accounts {
					l.swapBehind(paxos.Key(key))
				}
			} else if r.Key != s.PauseKey() {
				require.False(l.t, owner.transfer("a", "b", PausePatience/2))
			}
		}))
		require.Equal(l.t, len(accounts), s.reads[Paused])
	})
}
