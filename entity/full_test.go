package entity_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestTypedEntityUndoesASaveWithoutRoom(t *testing.T) {
	t.Parallel()
	var o paxoskvtest.Options
	o.Store.Limits.Stored = apptest.Quota
	f, ctx := startWith(t, 1, entity.Kind{}, o), apptest.Context(t)
	const errOwn = entity.Error("full")
	kind := &entity.Type[note]{Kind: f.Kind}
	write := entity.Handle(kind, "write", func(s *note, _ *entity.Context, text string) (string, error) {
		s.Text += text
		return s.Text, nil
	})
	refuse := entity.Handle(kind, "refuse", func(*note, *entity.Context, any) (any, error) { return nil, errOwn })
	f.supervise(0, kind.Host())
	_, err := write(ctx, f.Node(0), "a", "saved")
	require.NoError(t, err)
	pid, free := f.pid(0, "a"), apptest.Fill(t, f.Store(0))

	_, err = write(ctx, f.Node(0), "a", ", refused")
	require.ErrorIs(t, err, paxoskv.ErrFull)
	require.NotErrorIs(t, err, paxoskv.ErrIndeterminate)
	require.NotErrorIs(t, err, errOwn)
	_, err = refuse(ctx, f.Node(0), "a", nil)
	require.Equal(t, errOwn, err)

	free()
	text, err := write(ctx, f.Node(0), "a", " again")
	require.NoError(t, err)
	require.Equal(t, "saved again", text)
	require.Equal(t, pid, f.pid(0, "a"))
}

func TestBacklogOfMessagesToNewEntitiesDrains(t *testing.T) {
	t.Parallel()
	var o paxoskvtest.Options
	o.Store.Limits.Stored = 32 << 10
	f, ctx := startWith(t, 1, entity.Kind{}, o), apptest.Context(t)
	shops, mails := &entity.Type[note]{Kind: f.Kind}, &entity.Type[note]{Kind: f.Kind}
	shops.Repeatable, mails.Repeatable, mails.Name = true, true, f.Kind.Name+"_mails"
	var delivered atomic.Int64
	deliver := entity.Handle(mails, "deliver", func(_ *note, c *entity.Context, _ string) (any, error) {
		delivered.Add(1)
		c.Delete()
		return nil, nil
	})
	order := entity.Handle(shops, "order", func(_ *note, c *entity.Context, n int) (any, error) {
		deliver.Post(c, fmt.Sprint("mail-", n), "text")
		return nil, nil
	})
	f.supervise(0, shops.Host())
	posted := 0
	for ; ; posted++ {
		_, err := order(ctx, f.Node(0), "shop", posted)
		if errors.Is(err, paxoskv.ErrFull) {
			break
		}
		require.NoError(t, err)
	}
	for i := 0; ; i++ { // the refused order has freed its intents
		if _, err := f.Store(0).Put(ctx, i, 0); err != nil {
			require.ErrorIs(t, err, paxoskv.ErrFull)
			break
		}
	}

	f.supervise(0, mails.Host())
	expect.Eventually(t, "the messages have run, and writes resume", func() (bool, any) {
		if delivered.Load() < int64(posted) {
			return false, delivered.Load()
		}
		_, err := f.Store(0).Put(ctx, "new", 0)
		return err == nil, err
	})
}
