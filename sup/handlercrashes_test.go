package sup_test

import (
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// fragile is a value whose encoder or decoder panics if its text names it.
type fragile struct{ place string }

func (f fragile) MarshalText() ([]byte, error) {
	if f.place == "encoder" {
		panic("bad value")
	}
	return []byte(f.place), nil
}

func (f *fragile) UnmarshalText(text []byte) error {
	f.place = string(text)
	if f.place == "decoder" {
		panic("bad value")
	}
	return nil
}

func TestHandlerCrashStaysWithItsEntity(t *testing.T) {
	t.Parallel()
	kind := &entity.Type[fragile]{Kind: entity.Kind{Name: rand.Text()}}
	run := entity.Handle(kind, "run", func(state *fragile, c *entity.Context, fault string) (reply fragile, _ error) {
		switch fault {
		case "handler":
			panic("bad value")
		case "the method Error":
			return reply, (*fieldError)(nil)
		case "the encoder of the state":
			state.place = "encoder"
		case "the decoder of the state":
			state.place = "decoder"
			c.Stop()
		case "the encoder of the reply":
			reply.place = "encoder"
		case "the decoder of the reply":
			reply.place = "decoder"
		}
		return reply, nil
	})
	take := entity.Handle(kind, "take", func(*fragile, *entity.Context, fragile) (int, error) { return 0, nil })
	n, requireIntact := besideStore(t, kind.Host())
	ctx, caller := apptest.Context(t), apptest.Spawn(t, n)
	_, err := run(ctx, n, "healthy", "")
	require.NoError(t, err)

	for _, fault := range []string{"handler", "the method Error", "the encoder of the state", "the decoder of the state",
		"the encoder of the reply", "the decoder of the reply"} {
		failures := 0
		for range 3 {
			run.Send(caller.Process, fault, fault, nil) // the store's goroutine decodes the reply
			if expect.Receive(t, fault, caller.Messages).(paxoskv.MessageReply[fragile]).Err != nil {
				failures++
			}
		}
		require.Positive(t, failures, fault)
	}
	for i := range 3 {
		_, err = take(ctx, n, fmt.Sprint(i), fragile{"decoder"})
		require.Error(t, err)
		_ = take.Cast(ctx, n, fmt.Sprint(i), fragile{"decoder"})
	}
	_, err = run(ctx, n, "healthy", "")
	require.NoError(t, err)
	requireIntact()
}
