package entity_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

type refund struct {
	Amount int `etf:"amount"`
	Items  []struct {
		Name string `etf:"name"`
	} `etf:"items"`
	Labels map[string]int `etf:"labels"`
}

// requireFailing waits until a message to an entity has failed with a cause, and is still pending.
func (n *notes) requireFailing(id, cause string) {
	n.t.Helper()
	var pending []entitytest.Message
	expect.Eventually(n.t, "the message has failed", func() (bool, any) {
		pending = n.pendingFor(id)
		return len(pending) == 1 && pending[0].Failures > 0, pending
	})
	require.Contains(n.t, pending[0].Error, cause)
}

// A World runs the handler of the Method itself, so only a cluster has a caller with other code.
func TestArgumentThatDoesNotFitIsRefused(t *testing.T) {
	t.Parallel()
	n := newNotes(t)
	n.kind.Repeatable = true
	var runs atomic.Int64
	entity.Handle(n.kind, "refund", func(_ *note, _ *entity.Context, r refund) (int, error) {
		runs.Add(1)
		return r.Amount, nil
	})
	n.fixture = startWith(t, 2, n.kind.Kind, paxoskvtest.Options{})
	n.supervise(0, n.kind.Host())
	n.supervise(1, n.kind.Router())
	send := n.methodWithAnyArgument("refund")

	for text, cause := range map[string]string{
		`#{amount => 1, dry_run => true}`:   "unknown key dry_run",
		`#{items => [#{nme => a}]}`:         "field Items: unknown key nme",
		`#{{no, text} => 1}`:                "unknown key {no,text}",
		`#{amount => 1, <<"amount">> => 2}`: "second key amount",
		`#{amount => one}`:                  "field Amount",
		`nil`:                               "no argument",
	} {
		for _, on := range []entity.Local{n.Node(0), n.Node(1)} {
			argument := rawTerm(t, text)
			_, callErr := send(n.ctx, on, "a", argument)
			_, keyedErr := send.OnceAs(n.ctx, on, "a", argument, keyForAnHour("key"))
			for _, err := range []error{callErr, keyedErr, send.Cast(n.ctx, on, "a", argument)} {
				require.ErrorIs(t, err, entity.ErrBadRequest, text)
				require.ErrorContains(t, err, cause)
			}
		}
	}
	fitting := rawTerm(t, `#{'__struct__' => 'Elixir.Refund', <<"amount">> => 5, labels => #{any => 1}}`)
	amount, err := send.OnceAs(n.ctx, n.Node(1), "a", fitting, keyForAnHour("key"))
	require.NoError(t, err)
	require.Equal(t, 5, amount)
	require.EqualValues(t, 1, runs.Load(), "the handler has run with a part of its argument")
}

// methodWithAnyArgument returns a Method of other code for a handler of the notes.
func (n *notes) methodWithAnyArgument(name etf.Atom) entity.Method[term.Raw, int] {
	callers := &entity.Type[note]{Kind: n.kind.Kind, Repeatable: true}
	return entity.Handle(callers, name, func(*note, *entity.Context, term.Raw) (int, error) { return 0, nil })
}

func TestTimerThatDoesNotFitStaysPending(t *testing.T) {
	configure := func(k *entity.Type[note]) {
		k.Repeatable = true
		entity.Handle(k, "add", func(*note, *entity.Context, int) (int, error) { return 0, nil })
	}
	everywhereWith(t, configure, func(t *testing.T, n *notes) {
		for name, c := range map[etf.Atom]struct{ argument, cause string }{
			"replace": {`#{text => <<"a">>, dry_run => true}`, "unknown key dry_run"},
			"add":     {`nil`, "no argument"},
			"removed": {`1`, "unknown_request"},
		} {
			var ticket entity.Ticket
			id, earlier := string(name), n.methodWithAnyArgument(name)
			require.NoError(t, n.inHandler(func(h *entity.Context) {
				ticket = earlier.Post(h, id, rawTerm(t, c.argument), entity.At(h.Now().Add(time.Hour)))
			}))
			_, err := n.replace(n.ctx, n.on, id, &note{Text: "deployed"})
			require.NoError(t, err)
			require.ErrorIs(t, entitytest.FireMessage(n.ctx, n.on, ticket), entity.ErrFailed)
			n.requireFailing(id, c.cause)
		}
	})
}

func TestNilAndUndefinedAreNoWords(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	actor := start(t, 1, entity.Kind{Actor: new(counter)})
	for _, atom := range []etf.Atom{"nil", "undefined"} {
		fields := term.Map{{Key: etf.Atom("text"), Value: atom}, {Key: etf.Atom("next"), Value: atom}}
		var reply term.Raw
		require.NoError(t, n.Call(n.ctx, n.on, "argument", etf.Tuple{etf.Atom("replace"), fields}, &reply))
		require.Equal(t, term.Format(rawTerm(t, `{ok,#{text=><<>>,next=>nil,extra=>nil}}`)), term.Format(reply))

		_, err := n.Store(0).Set(n.ctx, n.key(string(atom)), etf.Tuple{etf.Atom("idle"), fields})
		require.NoError(t, err)
		state, err := n.replace(n.ctx, n.on, string(atom), nil)
		require.NoError(t, err)
		require.Zero(t, state)

		var echoed note
		require.NoError(t, actor.Call(n.ctx, actor.Node(0), "reply", fields, &echoed))
		require.Zero(t, echoed)
	}
}

func TestNestedRejectionRepeatsMessage(t *testing.T) {
	const errOwn = entity.Error("own")
	passOn := map[string]func(nested error) error{
		"bare":        func(nested error) error { return nested },
		"wrapped":     func(nested error) error { return fmt.Errorf("cannot book: %w", nested) },
		"own":         func(error) error { return errSoldOut },
		"own, joined": func(nested error) error { return errors.Join(nested, fmt.Errorf("closed: %w", errOwn)) },
	}
	var orders sync.Map // the Method of each Type
	configure := func(k *entity.Type[note]) {
		k.Repeatable = true
		book := entity.Handle(k, "book", func(*note, *entity.Context, any) (int, error) { return 0, errSoldOut })
		order := entity.Handle(k, "order", func(_ *note, c *entity.Context, _ any) (int, error) {
			_, err := book(c, c, "hotel", nil)
			if !errors.Is(err, errSoldOut) {
				return 0, fmt.Errorf("the nested call has returned %v", err)
			}
			return 0, passOn[c.ID](err)
		})
		orders.Store(k, order)
	}
	everywhereWith(t, configure, func(t *testing.T, n *notes) {
		stored, _ := orders.Load(n.kind)
		order := stored.(entity.Method[any, int])
		for id := range passOn {
			_, err := order(n.ctx, n.on, id, nil)
			require.Equal(t, errSoldOut, err, "a call passes on the first rejection")
			require.NoError(t, n.inHandler(func(c *entity.Context) { order.Post(c, id, nil) }))
		}
		n.requireFailing("bare", "book: sold_out")
		n.requireFailing("wrapped", "book: sold_out")
		for _, id := range []string{"own", "own, joined"} {
			expect.Eventually(t, "the rejection has ended the message", func() bool { return len(n.pendingFor(id)) == 0 })
		}
	})
}
