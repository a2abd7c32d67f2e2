package driver

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// rely begins a reliance on this node, and returns the channel of its end.
func rely(d *Driver, scope, ctx context.Context) (*Reliance, chan error) {
	r, ended := new(Reliance), make(chan error, 2)
	r.Begin(d, scope, ctx, &Holder{})
	r.OnEnd(func(why error) { ended <- why })
	return r, ended
}

func TestRelianceEndsWithEitherContext(t *testing.T) {
	d := singleNode(t)
	for name, create := range map[string]func() (context.Context, func(error)){
		"a lifetime": func() (context.Context, func(error)) {
			l := NewLifetime(t.Context())
			return l, l.End
		},
		"the parent of a lifetime": func() (context.Context, func(error)) {
			parent, cancel := context.WithCancelCause(t.Context())
			return NewLifetime(parent), cancel
		},
		"another context": func() (context.Context, func(error)) { return context.WithCancelCause(t.Context()) },
	} {
		ctx, end := create()
		_, first := rely(d, ctx, context.Background())
		_, second := rely(d, d.Context(), ctx)
		end(errGone)
		_, late := rely(d, d.Context(), ctx)
		for _, ended := range []chan error{first, second, late} {
			require.ErrorIs(t, expect.Receive(t, "the end", ended), errGone, name)
		}
	}
}

func TestRelianceEndsOnceAndLeavesItsContexts(t *testing.T) {
	d, l := singleNode(t), NewLifetime(t.Context())
	ctx := &countingContext{Context: t.Context()}
	r, ended := rely(d, l, ctx)
	require.Len(t, l.reliances.Items, 1)
	r.End(errGone)
	r.End(context.Canceled)
	require.ErrorIs(t, <-ended, errGone)
	require.Empty(t, ended)
	require.ErrorIs(t, r.Err(), errGone)
	require.Empty(t, l.reliances.Items)
	require.Zero(t, ctx.hooks.Load())
}

func TestEndIsReportedToLateCallback(t *testing.T) {
	d, r := singleNode(t), new(Reliance)
	r.Begin(d, d.Context(), t.Context(), &Holder{})
	r.End(errGone)
	var got error
	r.OnEnd(func(why error) { got = why })
	require.ErrorIs(t, got, errGone)
	require.False(t, r.AwaitConfirmation(t.Context()))
}
