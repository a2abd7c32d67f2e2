package entity_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// costly counts how often it is encoded or decoded.
type costly struct{ _ int }

var conversions atomic.Int64

func (costly) MarshalText() ([]byte, error) { conversions.Add(1); return nil, nil }
func (*costly) UnmarshalText([]byte) error  { conversions.Add(1); return nil }

func TestReadOnlyHandlerNeverConvertsState(t *testing.T) {
	t.Parallel()
	f, ctx := startWith(t, 1, entity.Kind{}, paxoskvtest.Options{}), apptest.Context(t)
	kind := &entity.Type[[]costly]{Kind: f.Kind}
	grow := entity.Handle(kind, "grow", func(s *[]costly, _ *entity.Context, _ any) (any, error) {
		*s = append(*s, costly{})
		return nil, nil
	})
	length := entity.HandleRead(kind, "length", func(s *[]costly, _ *entity.Context, rejects bool) (int, error) {
		if rejects {
			return 0, errSoldOut
		}
		return len(*s), nil
	})
	f.supervise(0, kind.Host())
	_, err := grow(ctx, f.Node(0), "a", nil)
	require.NoError(t, err)
	require.Positive(t, conversions.Swap(0))

	_, err = length(ctx, f.Node(0), "a", true)
	require.Equal(t, errSoldOut, err)
	n, err := length(ctx, f.Node(0), "a", false)
	require.NoError(t, err)
	require.Equal(t, 1, n)
	require.Zero(t, conversions.Load())
}

func TestReadOnlyHandlerCannotSetAlarmOrDelete(t *testing.T) {
	t.Parallel()
	n := startNotes(t, 0)
	require.NoError(t, n.do(writeNote("saved", time.Time{})))
	require.ErrorContains(t, n.look(writeNote("changed", time.Now())), "read-only")
	require.ErrorIs(t, n.look(func(_ *note, c *entity.Context) error { c.Delete(); return nil }), entity.ErrFailed)
	require.Equal(t, "saved", n.text())
}
