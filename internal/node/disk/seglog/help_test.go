package seglog

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/disk/fault"
	"github.com/paxoskv/paxoskv/internal/node/disk/vfs/vfstest"
)

const testPrefix, testID = "/data/store", 0x5eed_1d

// stored is a record without its name, in a comparable form.
type stored struct {
	body, value string
	isFlagged   bool
}

func storedOf(r *Record) stored { return stored{string(r.Body), r.Value, r.IsFlagged} }

// contents is the model of a log.
type contents struct {
	records map[Name]stored
	state   string
	batches uint64
}

func (c contents) clone() contents {
	c.records = maps.Clone(c.records)
	return c
}

// after returns the contents after a batch.
func (c contents) after(b *Batch) contents {
	c = c.clone()
	c.apply(b)
	return c
}

func (c *contents) apply(b *Batch) {
	c.batches++
	if b.Wipe || c.records == nil {
		c.records = map[Name]stored{}
	}
	if b.Unflag {
		for name, r := range c.records {
			c.records[name] = stored{r.body, r.value, false}
		}
	}
	for _, change := range b.Changes {
		if change.IsDeletion {
			delete(c.records, change.Name)
		} else {
			c.records[change.Name] = storedOf(&change.Record)
		}
	}
	if b.State != nil {
		c.state = string(b.State)
	}
}

// differenceFrom describes a difference from the wanted contents; "" if there is none.
func (c contents) differenceFrom(want contents) string {
	if c.batches != want.batches || c.state != want.state || len(c.records) != len(want.records) {
		return fmt.Sprintf("%d batches, %d records and the state %.20q, want %d, %d and %.20q",
			c.batches, len(c.records), c.state, want.batches, len(want.records), want.state)
	}
	for name, r := range want.records {
		if found, ok := c.records[name]; !ok || found != r {
			return fmt.Sprintf("the record %.20q differs", name.Key)
		}
	}
	return ""
}

// size returns the bytes that the records take in a log.
func (c contents) size(l *Log) int64 {
	var b Batch
	for name, r := range c.records {
		b.Changes = append(b.Changes, Change{Record: Record{Name: name, Body: []byte(r.body), Value: r.value}})
	}
	return demandOf(&b, l.splitValues(b.Changes)).growth
}

// collect returns what Load or Each passes on. A damaged value is an error.
func collect(l *Log, each func(func(*Record) error) error) (contents, error) {
	c := contents{map[Name]stored{}, string(l.State()), l.Batches()}
	return c, each(func(r *Record) error {
		if _, isRepeated := c.records[r.Name]; isRepeated {
			// This is no result unless Load succeeds, so it must not end the load.
			r.Key += " for the second time"
		}
		c.records[r.Name] = storedOf(r)
		return checkValue(r)
	})
}

func checkValue(r *Record) error {
	if r.DamagedBytes > 0 {
		return fmt.Errorf("%w: %s has a damaged value", fault.ErrDamaged, r.Key)
	}
	return nil
}

// load opens and loads a log. It is closed after an error, which may be its loss.
func load(o Options) (*Log, contents, error) { return loadWith(o, Hooks{}) }

func loadWith(o Options, hooks Hooks) (*Log, contents, error) {
	l, err := Open(o)
	if err != nil {
		return nil, contents{}, err
	}
	l.Hooks = hooks
	c, err := collect(l, l.Load)
	if err = cmp.Or(err, l.Loss()); err != nil {
		_ = l.Close()
	}
	return l, c, err
}

// get returns the live record of a name, or nil.
func get(l *Log, name Name) (found *stored, err error) {
	err = l.Get(name, func(r *Record) error {
		found = new(storedOf(r))
		return checkValue(r)
	})
	return found, err
}

func nameOf(key int) Name { return Name{MinKind, fmt.Sprintf("key%06d", key)} }

func put(key int, value string) Change {
	return Change{Record: Record{Name: nameOf(key), Body: []byte("body"), Value: value}}
}

func deletion(key int) Change { return Change{Record: Record{Name: nameOf(key)}, IsDeletion: true} }

// noise has random bytes, of which values are cut.
var noise = func() string {
	b := make([]byte, 4<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return string(b)
}()

func randomText(random *rand.Rand, length int) string {
	return noise[random.IntN(len(noise)-length):][:length]
}

// trickyText is randomText, or has runs that look like blank sectors or like padding.
func trickyText(random *rand.Rand, length int) string {
	run := random.IntN(length + 1)
	switch random.IntN(8) {
	case 0:
		return strings.Repeat("\x00", run) + randomText(random, length-run)
	case 1:
		return randomText(random, length-run) + strings.Repeat("\xff", run)
	}
	return randomText(random, length)
}

func newRandom(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 2)) }

func oneOf[T any](random *rand.Rand, all ...T) T { return all[random.IntN(len(all))] }

// A bench is a started log on a simulated volume, with its model.
type bench struct {
	*Log
	t       testing.TB
	fs      *vfstest.FS
	options Options
	random  *rand.Rand
	want    contents
}

// newBench creates a log. It sets the file system, the prefix and the ID in the options.
func newBench(t testing.TB, volume vfstest.Options, o Options) *bench {
	b := &bench{t: t, fs: vfstest.New(volume), options: o, random: newRandom(volume.Seed)}
	b.options.FS, b.options.Prefix, b.options.ID = b.fs, testPrefix, testID+volume.Seed
	require.NoError(t, Create(b.options, nil))
	b.restart()
	return b
}

// restart kills the process, starts the log, and compares it with the model.
func (b *bench) restart() {
	b.t.Helper()
	b.fs.Kill()
	l, found, err := load(b.options)
	require.NoError(b.t, err)
	require.Empty(b.t, found.differenceFrom(b.want))
	require.NoError(b.t, l.Start(true))
	b.Log = l
}

func (b *bench) tryCommit(changes ...Change) error {
	err := b.Commit(&Batch{Changes: slices.Clone(changes)})
	if err == nil {
		b.want.apply(&Batch{Changes: changes})
	}
	return err
}

func (b *bench) commit(changes ...Change) {
	b.t.Helper()
	if err := b.tryCommit(changes...); err != nil {
		b.t.Fatalf("batch %d has failed: %v; %+v", b.want.batches+1, err, b.Space())
	}
}

// reclaim runs the cleaner as an idle owner does, and requires that it comes to rest.
func (b *bench) reclaim() {
	b.t.Helper()
	for range 10_000 {
		hasCleaned, err := b.Reclaim()
		require.NoError(b.t, err)
		if !hasCleaned {
			return
		}
	}
	b.t.Fatal("the cleaner does not come to rest")
}
