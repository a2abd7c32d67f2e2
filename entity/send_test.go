package entity_test

import (
	"context"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestMethodSendsWithoutWaiting(t *testing.T) {
	t.Parallel()
	n, g := startNotes(t, 0), newGate(t)
	caller := apptest.Spawn(t, n.Node(0))
	next := func() any { return expect.Receive(t, "a reply", caller.Messages) }

	n.script.Store(func(*note, *entity.Context) error { g.pass(); return errSoldOut })
	n.run.Send(caller, "a", nil, "blocked")
	g.awaitEntered(t)
	request := &note{Text: "sent"}
	n.replace.Send(caller, "b", request, 7)
	request.Text = "changed after Send"
	require.Equal(t, paxoskv.MessageReply[note]{Tag: 7, Value: note{Text: "sent"}}, next())
	g.open()
	require.Equal(t, paxoskv.MessageReply[any]{Tag: "blocked", Err: errSoldOut}, next())

	n.run.Send(caller, "a", math.NaN(), nil)
	require.ErrorIs(t, next().(paxoskv.MessageReply[any]).Err, term.ErrBadTerm)

	unhosted := &entity.Type[note]{Kind: entity.Kind{Name: "unhosted"}}
	count := entity.Handle(unhosted, "count", func(*note, *entity.Context, any) (int, error) { return 0, nil })
	count.Send(caller, "a", nil, nil)
	require.ErrorIs(t, next().(paxoskv.MessageReply[int]).Err, paxoskv.ErrClosed)

	count = func(context.Context, entity.Local, string, any) (int, error) { return 3, nil }
	count.Send(caller, "a", nil, "replaced")
	require.Equal(t, paxoskv.MessageReply[int]{Tag: "replaced", Value: 3}, next())
}
