package entitytest_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
)

// deploy describes the code that runs for a while.
type deploy struct {
	// shape is an index of variants.
	shape   int
	version uint64
	// earlier has the deploys whose states have a migration, the oldest first.
	earlier []deploy
}

func (r deploy) kind() entity.Kind {
	kind, next := entity.Kind{Name: "books", Version: r.version, Migrations: entity.Migrations{}}, r.shape
	for _, old := range slices.Backward(r.earlier) {
		kind.Migrations[old.version], next = variants[next].migrations[old.shape], old.shape
	}
	return kind
}

// program has the requests of a deploy to the only book.
type program struct {
	// The delay of an entry that post sends is in seconds. As a timer, the book posts it itself.
	enter func(values) error
	post  func(v values, delay int, isTimer bool) error
	edit  func(operation int) error
	read  func() error
	// hostMessages makes the World deliver the pending messages to this code.
	hostMessages func()
}

// entry is the argument that adds a struct to the book.
type entry[P any] struct {
	Number int
	Line   P
}

// model is what a book must contain.
type model struct {
	book[values]
	// entered has the numbers of the entries that have taken effect.
	entered []int
}

// deployRun is one seed of the test.
type deployRun struct {
	*rand.Rand
	t     *testing.T
	world *entitytest.World
	// models has the model after each number of saves. A handler whose save fails leaves one that
	// the next handler replaces.
	models map[int]model
	// seen is the model of the state that the last handler has loaded.
	seen model
	// sent has the values of each entry, and posted the numbers of those that are messages.
	sent   []values
	posted []int
	// outcomes counts the results of all seeds.
	outcomes map[string]int
}

// load checks what a handler has loaded, and returns a copy of its model.
func load[P shape[P]](r *deployRun, b *book[P]) model {
	r.seen = r.models[b.Saves]
	m := model{entered: slices.Clone(r.seen.entered), book: convert(r.seen.book, func(v values) values {
		if b.DropsFee {
			v.Fee = 0
		}
		if b.DropsTip {
			v.Tip = 0
		}
		return v
	})}
	got := convert(*b, P.values)
	got.DropsFee, got.DropsTip = false, false
	assert.Equal(r.t, convert(m.book, visible[P]), got) // a handler must not end its goroutine
	return m
}

// change applies one function to the state and another to its model.
func change[P shape[P]](r *deployRun, b *book[P], ofState func(*book[P]), ofModel func(*model)) (any, error) {
	m := load(r, b)
	if b.Closed == nil {
		b.Closed = map[int]P{}
	}
	ofState(b)
	ofModel(&m)
	b.Saves, b.DropsFee, b.DropsTip = b.Saves+1, false, false
	m.Saves = b.Saves
	r.models[b.Saves] = m
	return nil, nil
}

// edit moves, deletes, changes or reorders the open structs.
func edit[P any](b *book[P], operation int, raise func(P) P) {
	if len(b.Open) == 0 {
		return
	}
	switch operation {
	case 0:
		b.Closed[b.Saves], b.Open = b.Open[0], b.Open[1:]
	case 1:
		b.Open = b.Open[1:]
	case 2:
		b.Open[0] = raise(b.Open[0])
	default:
		slices.Reverse(b.Open)
	}
}

func build[P shape[P]](r *deployRun, kind entity.Kind) program {
	const id = "a"
	books := &entity.Type[book[P]]{Kind: kind, Repeatable: true}
	enter := entity.Handle(books, "enter", func(b *book[P], _ *entity.Context, e entry[P]) (any, error) {
		sent := r.sent[e.Number]
		assert.Equal(r.t, sent, e.Line.values(), "the argument has lost a value")
		return change(r, b, func(b *book[P]) {
			b.Sum, b.Open = shaped[P](b.Sum.values().plus(e.Line.values())), append(b.Open, e.Line)
		}, func(m *model) {
			m.Sum, m.Open, m.entered = m.Sum.plus(sent), append(m.Open, sent), append(m.entered, e.Number)
		})
	})
	editOpen := entity.Handle(books, "edit", func(b *book[P], _ *entity.Context, operation int) (any, error) {
		raise := func(v values) values { return v.plus(values{Amount: 1}) }
		return change(r, b, func(b *book[P]) {
			edit(b, operation, func(p P) P { return shaped[P](raise(p.values())) })
		}, func(m *model) { edit(&m.book, operation, raise) })
	})
	read := entity.HandleRead(books, "read", func(b *book[P], _ *entity.Context, _ any) (any, error) {
		load(r, b)
		return nil, nil
	})
	var post func(*entity.Context) // what the next handler of schedule or send does
	schedule := entity.Handle(books, "schedule", func(_ *book[P], c *entity.Context, _ any) (any, error) {
		post(c)
		return nil, nil
	})
	send := entity.Handle(&entity.Type[int]{Kind: entity.Kind{Name: "senders"}, Repeatable: true}, "send",
		func(_ *int, c *entity.Context, _ any) (any, error) {
			post(c)
			return nil, nil
		})
	ctx, w := r.t.Context(), r.world
	newEntry := func(v values) entry[P] {
		r.sent = append(r.sent, visible[P](v))
		return entry[P]{len(r.sent) - 1, shaped[P](v)}
	}
	return program{
		enter: func(v values) error { return errorOf(enter(ctx, w, id, newEntry(v))) },
		edit:  func(operation int) error { return errorOf(editOpen(ctx, w, id, operation)) },
		read:  func() error { return errorOf(read(ctx, w, id, nil)) },
		post: func(v values, delay int, isTimer bool) error {
			e, method := newEntry(v), send
			post = func(c *entity.Context) {
				enter.Post(c, id, e, entity.At(c.Now().Add(time.Duration(delay)*time.Second)))
			}
			if isTimer {
				method = schedule
			}
			_, err := method(ctx, w, id, nil)
			if err == nil {
				r.posted = append(r.posted, e.Number)
			}
			return err
		},
		hostMessages: func() {
			post = func(c *entity.Context) { read.Post(c, id, nil) }
			require.NoError(r.t, errorOf(send(ctx, w, id, nil)))
		},
	}
}

func errorOf(_ any, err error) error { return err }

// namesField matches an error with the name of a field that differs between the shapes.
var namesField = regexp.MustCompile(`(field|key) \S*(Amount|Total|Money|Fee|Tip)\b`)

// check accepts a success, an error that names a field, or the refusal of a state of a later
// version.
func (r *deployRun) check(err error) {
	outcome := "success"
	switch {
	case err == nil:
	case errors.Is(err, entity.ErrStartFailed) && strings.Contains(err.Error(), "and the Type has"):
		outcome = "rolled back"
	case !assert.Regexp(r.t, namesField, err):
	case errors.Is(err, entity.ErrStartFailed):
		outcome = "failed load"
	default:
		require.ErrorIs(r.t, err, entity.ErrFailed)
		outcome = "failed save"
	}
	r.outcomes[outcome]++
}

// nextDeploy changes the shape, and perhaps raises the version, perhaps with a migration.
func (r *deployRun) nextDeploy(current deploy) deploy {
	next := deploy{r.IntN(len(variants)), current.version, current.earlier}
	switch r.IntN(5) {
	case 0:
		next.version++
	case 1, 2:
		next.version, next.earlier = next.version+1, append(slices.Clip(next.earlier), current)
	}
	return next
}

func (r *deployRun) work(p program, hasIDs bool) {
	v := values{Amount: 1 + r.IntN(1000), Fee: 1 + r.IntN(1000), Tip: 1 + r.IntN(1000)}
	if hasIDs {
		v.ID = len(r.sent) + 1
	}
	switch r.IntN(5) {
	case 0:
		r.check(p.enter(v))
	case 1:
		r.check(p.post(v, r.IntN(20), r.IntN(2) == 0))
	case 2:
		require.NoError(r.t, r.world.Advance(5*time.Second))
	default:
		r.check(p.edit(r.IntN(4)))
	}
}

// audit reads the state with every shape, which also shows the values that the deployed code lacks.
func (r *deployRun) audit(version uint64) {
	isLoadable := false
	for shape, v := range variants {
		err := v.build(r, deploy{shape: shape, version: version}.kind()).read()
		isLoadable = isLoadable || err == nil
	}
	require.True(r.t, isLoadable)
}

// auditMessages follows an audit. Each message has taken effect once, or is pending.
func (r *deployRun) auditMessages() {
	pending, err := entitytest.Pending(r.t.Context(), r.world, deploy{}.kind(), "a")
	require.NoError(r.t, err)
	open := slices.DeleteFunc(slices.Clone(r.posted), func(n int) bool { return slices.Contains(r.seen.entered, n) })
	pending = slices.DeleteFunc(pending, func(m entitytest.Message) bool { return !bytes.Contains(m.Request, []byte("enter")) })
	require.Len(r.t, pending, len(open))
	require.Len(r.t, slices.Compact(slices.Sorted(slices.Values(r.seen.entered))), len(r.seen.entered))
	r.outcomes["handled message"] += len(r.posted) - len(open)
	for _, m := range pending {
		if m.Failures > 0 {
			require.Regexp(r.t, namesField, m.Error)
			r.outcomes["failing message"]++
		}
	}
}

// quiet discards the log of a World, which has a line for most failures.
type quiet struct{ testing.TB }

func (quiet) Output() io.Writer { return io.Discard }

func TestValuesSurviveRandomDeploysOrCallsNameTheField(t *testing.T) {
	const seeds, deploys, requestsPerDeploy = 100, 6, 8
	outcomes := make(map[string]int)
	for seed := range uint64(seeds) {
		passed := t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := &deployRun{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, world: entitytest.New(quiet{t}), models: map[int]model{}, outcomes: outcomes}
			current, hasIDs := deploy{shape: r.IntN(len(variants))}, r.IntN(2) == 0
			history, highest := []deploy{current}, uint64(0)
			for range deploys {
				p := variants[current.shape].build(r, current.kind())
				p.hostMessages()
				for range requestsPerDeploy {
					r.work(p, hasIDs)
				}
				highest = max(highest, current.version)
				r.audit(highest)
				r.auditMessages()
				current = r.nextDeploy(current)
				if r.IntN(3) == 0 {
					current = history[r.IntN(len(history))]
				}
				history = append(history, current)
			}
		})
		require.True(t, passed)
	}
	t.Log(outcomes)
	for _, outcome := range []string{"success", "rolled back", "failed load", "failed save", "handled message", "failing message"} {
		require.Greater(t, outcomes[outcome], 20, outcome)
	}
}
