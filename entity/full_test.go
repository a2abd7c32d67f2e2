package entity_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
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
