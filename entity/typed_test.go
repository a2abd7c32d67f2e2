package entity_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/internal/entitykey"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

const (
	errSoldOut = entity.Error("sold_out")
	// noteLimit is the limit of a value in the cluster of notes, in bytes.
	noteLimit = 4096
)

type note struct {
	Text  string  `etf:"text"`
	Next  *string `etf:"next"`
	Extra any     `etf:"extra"`
}

type script = func(*note, *entity.Context) error

// notes is a Type on one node. Its request run and its alarm call the script that was set last.
type notes struct {
	*fixture
	ctx    context.Context
	kind   *entity.Type[note]
	script atomic.Value
	run    entity.Method[any, any]
	// replace sets the state unless its argument is nil, and returns the state.
	replace entity.Method[*note, note]
}

func startNotes(t *testing.T, version uint64) *notes {
	var o paxoskvtest.Options
	o.Store.Limits.Value = noteLimit
	n := &notes{fixture: startWith(t, 1, entity.Kind{Version: version}, o), ctx: apptest.Context(t)}
	play := func(s *note, c *entity.Context) error { return n.script.Load().(script)(s, c) }
	n.kind = &entity.Type[note]{Kind: n.Kind, Alarm: play}
	n.run = entity.Handle(n.kind, "run", func(s *note, c *entity.Context, _ any) (any, error) { return nil, play(s, c) })
	n.replace = entity.Handle(n.kind, "replace", func(s *note, _ *entity.Context, next *note) (note, error) {
		if next != nil {
			*s = *next
		}
		return *s, nil
	})
	entity.Handle(n.kind, "bad_reply", func(s *note, _ *entity.Context, _ any) (float64, error) {
		s.Text = "changed"
		return math.NaN(), nil
	})
	n.supervise(0, n.kind.Host())
	return n
}

// supervise starts a child on node i, and waits until that node knows one host.
func (f *fixture) supervise(i int, child gen.SupervisorChildSpec) {
	_, err := f.Node(i).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(child))
	require.NoError(f.t, err)
	f.awaitHosts(i, 1)
}

// do runs a script in the entity a.
func (n *notes) do(s script) error {
	n.script.Store(s)
	_, err := n.run(n.ctx, n.Node(0), "a", nil)
	return err
}

func (n *notes) text() string {
	state, err := n.replace(n.ctx, n.Node(0), "a", nil)
	require.NoError(n.t, err)
	return state.Text
}

func (f *fixture) storedEntry(id string) paxoskv.Entry {
	e, err := f.Store(0).Get(apptest.Context(f.t), f.key(id))
	require.NoError(f.t, err)
	return e
}

func (f *fixture) storedRecord(id string) entitykey.Record {
	r, err := entitykey.ParseRecord(f.storedEntry(id).Raw)
	require.NoError(f.t, err)
	return r
}

func rawTerm(t *testing.T, text string) term.Raw {
	raw, err := term.ParseStrictRaw(text)
	require.NoError(t, err)
	return raw
}

func writeNote(text string, alarm time.Time) script {
	return func(s *note, c *entity.Context) error {
		s.Text = text
		c.SetAlarm(alarm)
		return nil
	}
}

func TestFailedHandlerChangesNothing(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	require.NoError(t, n.do(writeNote("saved", time.Now().Add(time.Hour))))
	pid, before := n.pid(0, "a"), n.storedEntry("a").Rev
	unknown := entity.Handle(&entity.Type[note]{Kind: n.Kind}, "new", func(*note, *entity.Context, any) (any, error) { return nil, nil })
	for cause, fail := range map[string]script{
		"panic: bug":              func(*note, *entity.Context) error { panic("bug") },
		"nested":                  func(*note, *entity.Context) error { return fmt.Errorf("nested: %w", paxoskv.ErrIndeterminate) },
		"not deleted":             func(_ *note, c *entity.Context) error { c.Delete(); return errors.New("not deleted") },
		"cannot encode the state": func(s *note, _ *entity.Context) error { s.Extra = math.NaN(); return nil },
		"too large":               writeNote(strings.Repeat("x", noteLimit), time.Now()),
		"invalid alarm":           writeNote("changed", time.Now().AddDate(10000, 0, 0)),
		"its own entity":          func(_ *note, c *entity.Context) error { _, err := n.replace(c, c, c.ID, nil); return err },
		"unknown_request":         func(_ *note, c *entity.Context) error { _, err := unknown(c, c, "b", nil); return err },
	} {
		err := n.do(func(s *note, c *entity.Context) error {
			s.Text = "changed"
			c.SetAlarm(time.Time{})
			c.Stop()
			return fail(s, c)
		})
		require.ErrorIs(t, err, entity.ErrFailed, cause)
		require.ErrorContains(t, err, cause)
		require.NotErrorIs(t, err, paxoskv.ErrIndeterminate)
		require.Equal(t, "saved", n.text(), cause)
	}
	require.NoError(t, n.send(0, "a", etf.Atom("bad_reply")))
	require.Equal(t, "saved", n.text())
	require.Equal(t, errSoldOut, n.do(func(*note, *entity.Context) error { return fmt.Errorf("lamp: %w", errSoldOut) }))
	require.ErrorIs(t, n.do(func(*note, *entity.Context) error { return entity.ErrOldHosts }), entity.ErrOldHosts)
	require.Equal(t, before, n.storedEntry("a").Rev)
	require.Equal(t, pid, n.pid(0, "a"))
	n.log.await(t, "typed_test.go") // the stack of the panic
}

func TestHandlerWithoutChangeWritesNothing(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	require.Empty(t, n.text())
	require.Nil(t, n.storedRecord("a").State)
	for _, alarm := range []time.Time{time.Now().Add(time.Hour), {}} {
		require.NoError(t, n.do(writeNote("same", alarm)))
		require.Equal(t, !alarm.IsZero(), n.storedRecord("a").Alarm.IsSet())
		before := n.storedEntry("a").Rev
		require.NoError(t, n.do(writeNote("same", alarm)))
		require.Equal(t, before, n.storedEntry("a").Rev)
	}
}

func TestHandlerOfStaleInstanceIsIndeterminate(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	require.Empty(t, n.text())
	_, err := n.Store(0).Set(n.ctx, n.key("a"), etf.Tuple{entitykey.Idle, note{Text: "restored"}})
	require.NoError(t, err)
	require.ErrorIs(t, n.do(writeNote("stale", time.Time{})), paxoskv.ErrIndeterminate)
	require.Equal(t, "restored", n.text())
}

func TestTypedEntityUsesElixirTerms(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	n.script.Store(func(*note, *entity.Context) error { return errors.New("text") })
	for request, want := range map[string]string{
		`replace`: `{ok,#{text=><<>>,next=>nil,extra=>nil}}`,
		`{replace,#{text=><<"a">>,next=>nil,extra=>[1,2]}}`: `{ok,#{text=><<"a">>,next=>nil,extra=>[1,2]}}`,
		`{replace,1}`:   `{error,bad_request}`,
		`{replace,1,2}`: `{error,unknown_request}`,
		`run`:           `{error,{failed,<<"text">>}}`,
	} {
		var reply term.Raw
		require.NoError(t, n.Call(n.ctx, n.Node(0), request, rawTerm(t, request), &reply))
		require.Equal(t, term.Format(rawTerm(t, want)), term.Format(reply))
	}
}

func TestTypedCastIsHandledAndItsErrorLogged(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	n.script.Store(func(s *note, _ *entity.Context) error { s.Text = "undone"; return errSoldOut })
	require.NoError(t, n.replace.Cast(n.ctx, n.Node(0), "a", &note{Text: "cast"}))
	require.NoError(t, n.run.Cast(n.ctx, n.Node(0), "a", nil))
	require.Equal(t, "cast", n.text())
	n.log.await(t, "id=a request=run err=sold_out")
}

func TestTypedAlarmRepeatsUntilItSucceeds(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	fire := func(s script) error {
		n.script.Store(s)
		return entitytest.FireAlarm(n.ctx, n.Node(0), n.Kind, "a")
	}
	at := time.Now().Add(time.Hour)
	require.NoError(t, n.do(writeNote("set", at)))
	require.NoError(t, entitytest.Stop(n.ctx, n.Node(0), n.Kind, "a"))
	require.Zero(t, n.storedRecord("a").Owner)
	require.ErrorIs(t, fire(func(s *note, _ *entity.Context) error { s.Text = "undone"; return gen.ServerStatusStop }), entity.ErrFailed)
	require.Equal(t, "set", n.text())
	require.NoError(t, fire(writeNote("set", at)), "the same time is a new alarm")
	require.NoError(t, fire(func(s *note, c *entity.Context) error {
		s.Text = fmt.Sprint(c.Alarm().IsZero(), !c.Now().Before(at))
		return nil
	}))
	require.Equal(t, "true true", n.text())
	require.ErrorIs(t, fire(nil), entitytest.ErrNoAlarm)

	require.NoError(t, n.do(func(s *note, c *entity.Context) error {
		n.script.Store(writeNote("fired", time.Time{}))
		c.SetAlarm(c.Now())
		return nil
	}))
	expect.Eventually(t, "the alarm fires by itself", func() bool { return n.text() == "fired" })
}

func TestHandlerStopsAndDeletesItsEntity(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	var tokens [2]uint64
	var deadline time.Time
	require.NoError(t, n.do(func(s *note, c *entity.Context) error {
		tokens[0] = c.Token()
		deadline, _ = c.Deadline()
		c.Stop()
		return writeNote(c.ID, c.Now().Add(time.Hour))(s, c)
	}))
	want, _ := n.ctx.Deadline()
	require.WithinDuration(t, want, deadline, 0)
	require.Equal(t, "a", n.text())
	require.NoError(t, n.do(func(_ *note, c *entity.Context) error {
		tokens[1] = c.Token()
		c.Delete()
		return nil
	}))
	require.Greater(t, tokens[1], tokens[0])
	n.awaitRecord(0, "a", nil)
	require.Empty(t, n.text())
}

// The host is a plain actor that replies with the argument, as one in Elixir could.
func TestRouterCallsForeignHost(t *testing.T) {
	t.Parallel()
	f := startWith(t, 2, entity.Kind{}, paxoskvtest.Options{})
	kind := &entity.Type[int]{Kind: f.Kind}
	call := entity.Handle(kind, "echo", func(*int, *entity.Context, term.Raw) (int, error) { panic("a router ran a handler") })
	f.supervise(0, entity.Kind{Name: f.Name, Actor: new(argumentEcho)}.Host())
	f.supervise(1, kind.Router())
	for reply, want := range map[string]error{
		`ok`: nil, `{ok,1}`: nil, `{ok,a}`: term.ErrMisfit, `1`: term.ErrMisfit, `{error,sold_out}`: errSoldOut,
		`{error,{low,1}}`: entity.ErrFailed, `{error,old_hosts}`: entity.ErrOldHosts, `{error,bad_request}`: entity.ErrBadRequest,
	} {
		_, err := call(apptest.Context(t), f.Node(1), reply, rawTerm(t, reply))
		require.ErrorIs(t, err, want, reply)
	}
}

type argumentEcho struct{ gen.Server }

func (*argumentEcho) HandleCall(_ *gen.ServerProcess, _ gen.ServerFrom, request etf.Term) (etf.Term, gen.ServerStatus) {
	return request.(etf.Tuple)[1], gen.ServerStatusOK
}

func TestMisusedTypePanics(t *testing.T) {
	kind := &entity.Type[int]{Kind: entity.Kind{Name: "k"}}
	handle := func(name etf.Atom) {
		entity.Handle(kind, name, func(*int, *entity.Context, any) (any, error) { return nil, nil })
	}
	panicOf := func(name etf.Atom) (value any) {
		defer func() { value = recover() }()
		handle(name)
		return nil
	}
	handle("a")
	require.Regexp(t, `"a".*another handler`, panicOf("a"))
	require.Panics(t, func() { handle("") })
	kind.Host()
	require.Regexp(t, `"b".*Host`, panicOf("b"))
	kind.Actor = new(counter)
	require.Panics(t, func() { kind.Host() })
}

func TestCastsBehindAStoppingHandlerAreHandled(t *testing.T) {
	t.Parallel()
	n, g := startNotes(t, 0), newGate(t)
	n.script.Store(func(s *note, c *entity.Context) error {
		g.pass()
		s.Text += "x"
		c.Stop()
		return nil
	})
	for range 20 {
		require.NoError(t, n.run.Cast(n.ctx, n.Node(0), "a", nil))
	}
	g.open()
	require.Len(t, n.text(), 20)
}
