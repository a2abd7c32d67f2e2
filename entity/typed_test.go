package entity_test

import (
	"context"
	"errors"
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
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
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

// notes is a Type on one node, or in a World, where it has no fixture. Its requests run and read
// and its alarm call the script that was set last.
type notes struct {
	*fixture
	t         *testing.T
	ctx       context.Context
	on        entity.Local
	kind      *entity.Type[note]
	script    atomic.Value
	run, read entity.Method[any, any]
	// replace sets the state unless its argument is nil, and returns the state.
	replace entity.Method[*note, note]
	// badReply changes the state, and returns a value that is no term.
	badReply entity.Method[any, float64]
}

func startNotes(t *testing.T, version uint64) *notes {
	n := newNotes(t)
	n.kind.Version = version
	n.startCluster()
	return n
}

// startCluster hosts the notes on a new node.
func (n *notes) startCluster() {
	var o paxoskvtest.Options
	o.Store.Limits.Value = noteLimit
	n.fixture = startWith(n.t, 1, n.kind.Kind, o)
	n.on = n.Node(0)
	n.supervise(0, n.kind.Host())
}

func newNotes(t *testing.T) *notes {
	n := &notes{t: t, ctx: apptest.Context(t)}
	play := func(s *note, c *entity.Context) error { return n.script.Load().(script)(s, c) }
	n.kind = &entity.Type[note]{Kind: entity.Kind{Name: "counters"}, Alarm: play}
	n.read = entity.HandleRead(n.kind, "read", func(s *note, c *entity.Context, _ any) (any, error) { return nil, play(s, c) })
	n.run = entity.Handle(n.kind, "run", func(s *note, c *entity.Context, _ any) (any, error) { return nil, play(s, c) })
	n.replace = entity.Handle(n.kind, "replace", func(s *note, _ *entity.Context, next *note) (note, error) {
		if next != nil {
			*s = *next
		}
		return *s, nil
	})
	n.badReply = entity.Handle(n.kind, "bad_reply", func(s *note, _ *entity.Context, _ any) (float64, error) {
		s.Text = "changed"
		return math.NaN(), nil
	})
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
	_, err := n.run(n.ctx, n.on, "a", nil)
	return err
}

// look is do with the read-only handler.
func (n *notes) look(s script) error {
	n.script.Store(s)
	_, err := n.read(n.ctx, n.on, "a", nil)
	return err
}

// fire runs a script as the alarm of the entity a.
func (n *notes) fire(s script) error {
	n.script.Store(s)
	return entitytest.FireAlarm(n.ctx, n.on, n.kind.Kind, "a")
}

// token identifies the instance of the entity a.
func (n *notes) token() (token uint64) {
	require.NoError(n.t, n.look(func(_ *note, c *entity.Context) error { token = c.Token(); return nil }))
	return token
}

func (n *notes) text() string {
	state, err := n.replace(n.ctx, n.on, "a", nil)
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

func TestFailedHandlerWritesNothing(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	require.NoError(t, n.do(writeNote("saved", time.Now().Add(time.Hour))))
	token, before := n.token(), n.storedEntry("a").Rev
	err := n.do(writeNote(strings.Repeat("x", noteLimit), time.Now()))
	require.ErrorIs(t, err, entity.ErrFailed)
	require.ErrorContains(t, err, "too large")
	require.ErrorIs(t, n.do(func(s *note, _ *entity.Context) error { s.Text = "changed"; panic("bug") }), entity.ErrFailed)
	require.Equal(t, "saved", n.text())
	require.Equal(t, before, n.storedEntry("a").Rev)
	require.Equal(t, token, n.token())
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
	misfit := term.ErrMisfit.Error() + ": 1, for a entity_test.note; correct the caller, or deploy a handler replace that accepts the argument"
	for request, want := range map[string]string{
		`replace`: `{ok,#{text=><<>>,next=>nil,extra=>nil}}`,
		`{replace,#{text=><<"a">>,next=>nil,extra=>[1,2]}}`: `{ok,#{text=><<"a">>,next=>nil,extra=>[1,2]}}`,
		`{replace,1}`:   `{error,{bad_request,<<"` + misfit + `">>}}`,
		`{replace,1,2}`: `{error,unknown_request}`,
		`run`:           `{error,{failed,<<"text">>}}`,
	} {
		var reply term.Raw
		require.NoError(t, n.Call(n.ctx, n.on, request, rawTerm(t, request), &reply))
		require.Equal(t, term.Format(rawTerm(t, want)), term.Format(reply))
	}
}

func TestTypedCastIsHandledAndItsErrorLogged(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	n.script.Store(func(s *note, _ *entity.Context) error { s.Text = "undone"; return errSoldOut })
	require.NoError(t, n.replace.Cast(n.ctx, n.on, "a", &note{Text: "cast"}))
	require.NoError(t, n.run.Cast(n.ctx, n.on, "a", nil))
	require.Equal(t, "cast", n.text())
	n.log.await(t, "id=a request=run err=sold_out")
}

func TestTypedAlarmFiresByItself(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	require.NoError(t, n.do(func(s *note, c *entity.Context) error {
		n.script.Store(writeNote("fired", time.Time{}))
		c.SetAlarm(c.Now())
		return nil
	}))
	expect.Eventually(t, "the alarm fires by itself", func() bool { return n.text() == "fired" })
}

func TestStopReleasesRecordAndDeleteRemovesIt(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	require.NoError(t, n.do(writeNote("saved", time.Now().Add(time.Hour))))
	require.NoError(t, entitytest.Stop(n.ctx, n.on, n.Kind, "a"))
	require.Zero(t, n.storedRecord("a").Owner)
	require.NoError(t, n.do(func(_ *note, c *entity.Context) error { c.Delete(); return nil }))
	n.awaitRecord(0, "a", nil)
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
		`{error,{bad_request,<<"cause">>}}`: entity.ErrBadRequest,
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
		require.NoError(t, n.run.Cast(n.ctx, n.on, "a", nil))
	}
	g.open()
	require.Len(t, n.text(), 20)
}
