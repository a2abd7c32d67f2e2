package entity_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// This file tests the keyed calls whose handler does not run.

// otherCode returns a Method of other code for the kind, whose argument is a string.
func (r *repeating) otherCode(name etf.Atom) entity.Method[string, string] {
	kind := &entity.Type[note]{Kind: r.Kind, Repeatable: true}
	return entity.Handle(kind, name, func(s *note, _ *entity.Context, text string) (string, error) {
		s.Text += text
		return s.Text, nil
	})
}

func TestUndeliveredCallLeavesItsKeyUnused(t *testing.T) {
	t.Parallel()
	r := startRepeatingWith(t, 2, true, clusterOptions(0))
	key := entity.Key{ID: "key", Retention: time.Hour}
	unknown, misfit := r.otherCode("later"), r.otherCode("play")
	for _, id := range []string{r.idOn(0), r.idOn(1)} {
		_, err := unknown.OnceAs(r.ctx, r.Node(0), id, "x", key)
		require.ErrorIs(t, err, entity.ErrUnknownRequest)
		require.NotErrorIs(t, err, paxoskv.ErrIndeterminate)
		_, err = misfit.OnceAs(r.ctx, r.Node(0), id, "x", key)
		require.ErrorIs(t, err, entity.ErrBadRequest)
		declining := r.register(func(*note, *entity.Context) error { return entity.ErrUnknownRequest })
		_, err = r.play.OnceAs(r.ctx, r.Node(0), id, declining, key)
		require.ErrorIs(t, err, entity.ErrUnknownRequest)

		text, err := r.play.OnceAs(r.ctx, r.Node(0), id, r.register(appendText("a")), key)
		require.NoError(t, err, "a call that was not delivered has a receipt")
		require.Equal(t, "a", text)
		_, err = unknown.OnceAs(r.ctx, r.Node(0), id, "x", key)
		require.ErrorIs(t, err, entity.ErrKeyReused, "a host without the handler hides the receipt")
	}
}

func TestUndeliveredCallLeavesItsKeyUnusedInWorld(t *testing.T) {
	t.Parallel()
	w, key := entitytest.New(t), entity.Key{ID: "key", Retention: time.Hour}
	kind := &entity.Type[note]{Kind: entity.Kind{Name: "notes"}, Repeatable: true}
	fail := entity.Handle(kind, "fail", func(_ *note, _ *entity.Context, reason entity.Error) (any, error) { return nil, reason })
	for _, reason := range []entity.Error{entity.ErrUnknownRequest, entity.ErrBadRequest} {
		_, err := fail.OnceAs(t.Context(), w, "a", reason, key)
		require.ErrorIs(t, err, reason)
	}
	_, err := fail.OnceAs(t.Context(), w, "a", errSoldOut, key)
	require.ErrorIs(t, err, entity.ErrKeyReused, "the outcome of a handler has no receipt")
}

func TestBadRequestOfHandlerHasReceipt(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	for _, s := range []script{func(*note, *entity.Context) error { return entity.ErrBadRequest }, appendText("a")} {
		_, err := r.onceAs("key", s)
		require.ErrorIs(t, err, entity.ErrBadRequest)
	}
}

func TestRefusalAfterUncertainAttemptIsIndeterminate(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	isFirst := true
	_, err := r.onceAs("key", func(*note, *entity.Context) error {
		if !isFirst {
			return entity.ErrUnknownRequest
		}
		isFirst = false
		r.replaceRecord(map[string]any{}) // the commit fails
		return nil
	})
	require.ErrorIs(t, err, paxoskv.ErrIndeterminate, "an uncertain call is reported as not delivered")
}

// deliverOnce sends a keyed call to the entity a as another host does, and formats the reply.
func (r *repeating) deliverOnce(request string, options etf.Map) string {
	t := r.t
	r.text("other") // waits until the host serves, which is shortly after its key is visible
	var host entitykey.Host
	for e, scanErr := range r.Store(0).WithPrefix(entitykey.HostsOf(r.atom())).Scan(r.ctx) {
		require.NoError(t, scanErr)
		key, _ := term.Encode(e.Key)
		if found, ok := entitykey.ParseHostKey(key); ok {
			host = found
		}
	}
	deliver := etf.Tuple{etf.Atom("deliver"), etf.Atom(hosting.Once), []byte("a"), []byte(rawTerm(t, request)), expect.Timeout.Milliseconds(), options}
	reply := apptest.Spawn(t, r.Node(0)).Do(t, func(p *gen.ServerProcess) (etf.Term, error) {
		return p.CallWithTimeout(host.Pid, deliver, int(expect.Timeout.Seconds()))
	})
	return term.Format(reply)
}

// A caller of release 0.6 sends no option refusals, and reports each reply as definite.
func TestRefusalOfOldCallerHasReceipt(t *testing.T) {
	t.Parallel()
	r := startRepeating(t, false)
	options := etf.Map{etf.Atom("key"): []byte("key"), etf.Atom("until"): time.Now().Add(time.Hour).UnixMilli(), etf.Atom("retention"): 0}
	want := etf.Tuple{etf.Atom("ok"), []byte(rawTerm(t, "{error,unknown_request}"))}
	require.Equal(t, term.Format(want), r.deliverOnce("later", options))

	_, err := r.onceAs("key", appendText("a"))
	require.ErrorIs(t, err, entity.ErrUnknownRequest, "a duplicate has run after a definite refusal")
}

func TestQueuedCallDoesNotBeginAfterItsTime(t *testing.T) {
	withAndWithoutBatch(t, func(t *testing.T, r *repeating) {
		callUntil := func(id string, until time.Time) pending {
			request := r.registerAs(id, appendText(id))
			return inBackground(func() (string, error) {
				return r.play.OnceAs(r.ctx, r.Node(0), "a", request, entity.Key{ID: id, Until: until})
			})
		}
		_, err := callUntil("a", time.Now().Add(time.Hour))()
		require.NoError(t, err)
		handler := newGate(t)
		blocking := inBackground(func() (string, error) { return r.onceAs("slow", onFirstRun(handler.pass, appendText("b"))) })
		handler.awaitEntered(t)

		until := time.Now().Add(500 * time.Millisecond)
		late, timely := callUntil("x", until), callUntil("c", until.Add(time.Hour))
		expect.Eventually(t, "the time has passed", func() bool { return time.Since(until) > time.Millisecond })
		text, err := callUntil("a", until)()
		require.NoError(t, err)
		require.Equal(t, "a", text)
		handler.open()
		_, err = late()
		require.ErrorIs(t, err, entity.ErrExpired, "a queued call has begun after its time")
		for _, call := range []pending{blocking, timely} {
			_, err = call()
			require.NoError(t, err)
		}
		require.Equal(t, "abc", r.text("a"))
	})
}

func TestQueuedCallDoesNotBeginAfterItsTimeInWorld(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, opened := entitytest.New(t), make(chan struct{})
		kind := &entity.Type[note]{Kind: entity.Kind{Name: "notes"}, Repeatable: true}
		wait := entity.Handle(kind, "wait", func(*note, *entity.Context, any) (string, error) {
			<-opened
			return "", nil
		})
		go func() { _, _ = wait(t.Context(), w, "a", nil) }()
		synctest.Wait()
		late := inBackground(func() (string, error) {
			return wait.OnceAs(t.Context(), w, "a", nil, entity.Key{ID: "key", Until: w.Now().Add(time.Second)})
		})
		synctest.Wait()
		w.SetTime(w.Now().Add(time.Minute))
		close(opened)
		_, err := late()
		require.ErrorIs(t, err, entity.ErrExpired)
	})
}
