package entity_test

import (
	"context"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// batching is a Type with Batch on one node. Each request brings its own script.
type batching struct {
	*fixture
	spans   *spans
	kind    *entity.Type[note]
	play    entity.Method[int64, string]
	scripts sync.Map
	count   atomic.Int64
}

func startBatching(t *testing.T, limits paxoskv.Limits) *batching {
	b := &batching{spans: new(spans)}
	o := b.spans.options()
	o.Store.Limits = limits
	b.fixture = startWith(t, 1, entity.Kind{}, o)
	b.kind = &entity.Type[note]{Kind: b.Kind, Batch: true, Alarm: appendText("!")}
	b.play = entity.Handle(b.kind, "play", func(s *note, c *entity.Context, number int64) (string, error) {
		run, _ := b.scripts.Load(number)
		err := run.(script)(s, c)
		return s.Text, err
	})
	b.supervise(0, b.kind.Host())
	return b
}

func appendText(text string) script {
	return func(s *note, _ *entity.Context) error {
		s.Text += text
		return nil
	}
}

func (b *batching) register(s script) int64 {
	number := b.count.Add(1)
	b.scripts.Store(number, s)
	return number
}

// waitSignal is a context that reports when a caller waits, and so has queued its request.
type waitSignal struct {
	context.Context
	onWait func()
}

func (c waitSignal) Done() <-chan struct{} {
	c.onWait()
	return c.Context.Done()
}

// pending returns the result of a call, once it has one.
type pending func() (string, error)

// queue returns when the entity a has a call with a script.
func (b *batching) queue(s script) pending { return b.queueWith(b.play, s) }

func (b *batching) queueWith(call entity.Method[int64, string], s script) pending {
	queued, done := make(chan struct{}), make(chan struct{})
	ctx := waitSignal{apptest.Context(b.t), sync.OnceFunc(func() { close(queued) })}
	var text string
	var err error
	go func() {
		defer close(done)
		text, err = call(ctx, b.Node(0), "a", b.register(s))
	}()
	expect.Receive(b.t, "the call is queued", queued)
	return func() (string, error) {
		<-done
		return text, err
	}
}

// handled is queue that also waits until the handler has returned.
func (b *batching) handled(s script) pending {
	call, next := b.queue(s), make(chan struct{})
	b.queue(func(*note, *entity.Context) error { close(next); return nil })
	expect.Receive(b.t, "the next handler runs", next)
	return call
}

// holdSave starts a call that appends "a", and holds its save in flight until the gate is opened.
func (b *batching) holdSave() (first pending, save *gate) {
	handler := newGate(b.t)
	first = b.queue(func(s *note, _ *entity.Context) error {
		handler.pass()
		s.Text += "a"
		return nil
	})
	handler.awaitEntered(b.t)
	b.queue(appendText("")) // a lone call would save in its handler
	save = b.spans.holdNextSwap(b.t)
	handler.open()
	save.awaitEntered(b.t)
	return first, save
}

// replaceRecord fences the instance of the entity a, as the claim of a successor does.
func (f *fixture) replaceRecord(state any) {
	_, err := f.Store(0).Set(apptest.Context(f.t), f.key("a"), etf.Tuple{entitykey.Idle, state})
	require.NoError(f.t, err)
}

func (b *batching) returns(want string, call pending) {
	b.t.Helper()
	text, err := call()
	require.NoError(b.t, err)
	require.Equal(b.t, want, text)
}

func (b *batching) fails(want error, calls ...pending) {
	b.t.Helper()
	for _, call := range calls {
		_, err := call()
		require.ErrorIs(b.t, err, want)
	}
}

func (b *batching) storedText() string {
	var stored note
	require.NoError(b.t, term.DecodeInto(b.storedRecord("a").State, &stored))
	return stored.Text
}

func rejectAfterChange(s *note, _ *entity.Context) error {
	s.Text += "undone"
	return errSoldOut
}

func TestQueuedCallsShareOneSave(t *testing.T) {
	t.Parallel()
	b := startBatching(t, paxoskv.Limits{})
	first, save := b.holdSave()
	second, rejected, third := b.queue(appendText("b")), b.queue(rejectAfterChange), b.handled(appendText("c"))
	shared := b.spans.holdNextSwap(t)
	save.open()
	b.returns("a", first)
	shared.awaitEntered(t)
	require.Equal(t, "a", b.storedText())

	further := b.spans.holdNextSwap(t)
	shared.open()
	b.returns("ab", second)
	b.fails(errSoldOut, rejected)
	b.returns("abc", third)
	require.Equal(t, "abc", b.storedText())
	require.Empty(t, further.entered)
	b.spans.await(t, "client play ok/server play ok/swap")
	b.spans.await(t, "client play ok/server play linked ok")
}

// It detects mutants in tests/mutants, as do the next two tests.
func TestNoReplyPrecedesItsSave(t *testing.T) {
	t.Parallel()
	b := startBatching(t, paxoskv.Limits{})
	first, save := b.holdSave()
	unconfirmed := b.queueWith(b.play.Stale, appendText("")) // only the save delays its reply
	calls := []pending{first, unconfirmed, b.queue(appendText("")), b.queue(rejectAfterChange), b.handled(appendText("b"))}
	b.replaceRecord(note{Text: "successor"})
	save.open()
	for _, call := range calls {
		_, err := call()
		require.ErrorIs(t, err, paxoskv.ErrIndeterminate, "a reply has revealed an unsaved state")
	}
	b.returns("successor", b.queue(appendText("")))
}

func TestEffectsOfHandlerWaitForEarlierSaves(t *testing.T) {
	t.Parallel()
	b := startBatching(t, paxoskv.Limits{})
	nested := b.register(appendText(""))
	for name, effect := range map[string]func(c *entity.Context, onWait func()) error{
		"Flush": func(c *entity.Context, onWait func()) error {
			c.Context = waitSignal{c.Context, onWait}
			return c.Flush()
		},
		"as context": func(c *entity.Context, onWait func()) error {
			return b.play.Cast(waitSignal{context.WithoutCancel(c), onWait}, b.Node(0), "b", nested)
		},
		"as Local": func(c *entity.Context, onWait func()) error {
			return b.Call(waitSignal{apptest.Context(t), onWait}, c, "b", etf.Tuple{etf.Atom("play"), nested}, nil)
		},
	} {
		_, save := b.holdSave()
		waits, result := make(chan struct{}), make(chan error, 1)
		call := b.queue(func(_ *note, c *entity.Context) error {
			result <- effect(c, sync.OnceFunc(func() { close(waits) }))
			return nil
		})
		expect.Receive(t, "the handler waits", waits)
		b.replaceRecord(note{})
		save.open()
		require.ErrorContains(t, expect.Receive(t, name, result), "not saved", "an effect has preceded an earlier save")
		b.fails(paxoskv.ErrIndeterminate, call)
	}
}

func TestDetachedContextSendsRequestsAfterItsInstanceHasStopped(t *testing.T) {
	t.Parallel()
	b := startBatching(t, paxoskv.Limits{})
	var detached context.Context
	b.returns("", b.queue(func(_ *note, c *entity.Context) error { detached = context.WithoutCancel(c); return nil }))
	require.NoError(t, entitytest.Stop(apptest.Context(t), b.Node(0), b.Kind, "a"))
	ctx, cancel := context.WithTimeout(detached, expect.Timeout)
	defer cancel()
	require.NoError(t, b.play.Cast(ctx, b.Node(0), "b", b.register(appendText("x"))))
}

func TestCastSurvivesFailedSaveOfEarlierCalls(t *testing.T) {
	t.Parallel()
	b := startBatching(t, paxoskv.Limits{})
	first, save := b.holdSave()
	require.NoError(t, b.play.Cast(apptest.Context(t), b.Node(0), "a", b.register(appendText(" cast"))))
	behind := b.queue(appendText(" call"))
	b.replaceRecord(note{Text: "successor"})
	save.open()
	b.fails(paxoskv.ErrIndeterminate, first)
	b.returns("successor cast call", behind)
}

func TestCallsThatSaveAloneKeepTheirPlaceInBatch(t *testing.T) {
	t.Parallel()
	b := startBatching(t, paxoskv.Limits{Value: noteLimit})
	_, save := b.holdSave()
	oversized := b.queue(appendText(strings.Repeat("x", noteLimit)))
	unencodable := b.queue(func(s *note, _ *entity.Context) error { s.Extra = math.NaN(); return nil })
	b.queue(appendText("b"))
	b.queue(func(_ *note, c *entity.Context) error { c.SetAlarm(c.Now().Add(time.Hour)); return nil })
	stopping := b.queue(func(s *note, c *entity.Context) error { c.Stop(); return appendText("c")(s, c) })
	last := b.queue(appendText("d"))
	save.open()
	b.fails(entity.ErrFailed, oversized, unencodable)
	b.returns("abc", stopping)
	b.returns("abcd", last)
	require.NoError(t, entitytest.FireAlarm(apptest.Context(t), b.Node(0), b.Kind, "a"))

	_, save = b.holdSave()
	last = b.queue(appendText("e"))
	deleting := b.queue(func(_ *note, c *entity.Context) error { c.Delete(); return nil })
	save.open()
	b.returns("abcd!ae", last)
	b.returns("abcd!ae", deleting)
	b.awaitRecord(0, "a", nil)
}

func TestSharedSaveKeepsUnknownFields(t *testing.T) {
	t.Parallel()
	b := startBatching(t, paxoskv.Limits{})
	b.replaceRecord(rawTerm(t, `#{text => <<>>, next => nil, extra => nil, added => 7}`))
	_, save := b.holdSave()
	b.queue(rejectAfterChange)
	last := b.handled(appendText("b"))
	save.open()
	b.returns("ab", last)
	require.Regexp(t, `added ?=> ?7`, term.Format(b.storedRecord("a").State))
}

func TestFullClusterRefusesSharedSaveAndThenServesReads(t *testing.T) {
	t.Parallel()
	b := startBatching(t, paxoskv.Limits{Stored: apptest.Quota})
	b.returns("saved", b.queue(appendText("saved")))
	apptest.Fill(t, b.Store(0))
	first, save := b.holdSave()
	second := b.handled(appendText("b"))
	save.open()
	b.fails(paxoskv.ErrFull, first, second)

	first, save = b.holdSave()
	read := b.queue(appendText(""))
	save.open()
	b.fails(paxoskv.ErrFull, first)
	b.returns("saved", read)
}

func TestHotBatchingEntityMovesWithoutFailedCall(t *testing.T) {
	t.Parallel()
	f, ctx := startWith(t, 3, entity.Kind{Shutdown: expect.Timeout}, paxoskvtest.Options{}), apptest.Context(t)
	kind := &entity.Type[int64]{Kind: f.Kind, Batch: true}
	increment := entity.Handle(kind, "add", func(n *int64, _ *entity.Context, _ any) (int64, error) { *n++; return *n, nil })
	id := idOfSecondHost()
	f.supervise(0, kind.Host())

	var callers sync.WaitGroup
	var isOver atomic.Bool
	var calls atomic.Int64
	finish := func() { isOver.Store(true); callers.Wait() }
	defer finish()
	for range 200 {
		callers.Go(func() {
			for !isOver.Load() {
				if _, err := increment(ctx, f.Node(0), id, nil); !assert.NoError(t, err) {
					return
				}
				calls.Add(1)
			}
		})
	}
	awaitCallsOn := func(i int) {
		stats := f.stats(i).Entities.Of(f.Name)
		before := stats.Activity().Requests
		expect.Eventually(t, fmt.Sprint("the entity serves on node ", i), func() bool { return stats.Activity().Requests > before+500 })
	}
	awaitCallsOn(0)
	joined, err := f.Node(1).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(kind.Host()))
	require.NoError(t, err)
	awaitCallsOn(1)
	require.NoError(t, joined.Exit("shutdown"))
	awaitCallsOn(0)
	finish()
	total, err := increment(ctx, f.Node(0), id, nil)
	require.NoError(t, err)
	require.Equal(t, calls.Load()+1, total)
}
