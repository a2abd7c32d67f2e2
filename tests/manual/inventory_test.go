package manual_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

type stock struct{ Count int }

// supplier is a dependency, such as a database or another service.
type supplier interface {
	Reorder(ctx context.Context, product string) error
}

type inventory struct {
	supplier supplier

	stocks *entity.Type[stock]
	Change entity.Method[int, int]
	Count  entity.Method[any, int]
}

func newInventory(s supplier) *inventory {
	v := &inventory{supplier: s}
	v.stocks = &entity.Type[stock]{
		Kind:  entity.Kind{Name: "stocks", Deadline: 30 * time.Second},
		Batch: true,
	}
	v.Change = entity.Handle(v.stocks, "change", v.change)
	v.Count = entity.HandleRead(v.stocks, "count", v.count)
	return v
}

const errSoldOut = entity.Error("sold_out")

func (v *inventory) change(s *stock, c *entity.Context, by int) (int, error) {
	s.Count += by
	if s.Count < 0 {
		return 0, errSoldOut
	}
	if s.Count > 0 {
		return s.Count, nil
	}
	if err := c.Flush(); err != nil { // the earlier changes must be saved first
		return 0, err
	}
	return 0, v.supplier.Reorder(c, c.ID)
}

func (*inventory) count(s *stock, _ *entity.Context, _ any) (int, error) {
	return s.Count, nil
}

func (v *inventory) awaitDelivery(ctx context.Context, store *paxoskv.Store, product string) error {
	for s, err := range v.stocks.Watch(ctx, store, product) {
		if err != nil {
			return err
		}
		if s != nil && s.Count > 0 {
			break
		}
	}
	return nil
}

// isOfInventory reports whether a block is a part of the example above.
func isOfInventory(b block) bool {
	return strings.HasPrefix(b.page, "docs/guides/entity-") && strings.Contains(b.code, "*inventory")
}

func TestErgoGuideQuotesInventory(t *testing.T) {
	source, err := os.ReadFile(root + "/tests/manual/inventory_test.go")
	require.NoError(t, err)
	quoted := 0
	for _, b := range blocks(t, "go") {
		if isOfInventory(b) {
			require.Contains(t, string(source), b.code)
			quoted++
		}
	}
	require.Equal(t, 4, quoted)
}

// brokenSupplier fails, and sends whether the context had a deadline.
type brokenSupplier chan bool

func (s brokenSupplier) Reorder(ctx context.Context, _ string) error {
	_, hasDeadline := ctx.Deadline()
	s <- hasDeadline
	return errors.New("database is down")
}

func TestInventoryBehavesAsErgoGuideDescribes(t *testing.T) {
	t.Parallel()
	c, reorders := apptest.Cluster(t, 1), make(brokenSupplier, 2)
	ctx, store, v := apptest.Context(t), c.Store(0), newInventory(reorders)
	_, err := c.Node(0).Spawn("", gen.ProcessOptions{}, apptest.Supervisor(v.stocks.Host()))
	require.NoError(t, err)
	delivered := make(chan error, 1)
	go func() { delivered <- v.awaitDelivery(ctx, store, "lamp") }()
	_, err = v.Change(ctx, store, "lamp", 2)
	require.NoError(t, err)
	require.NoError(t, expect.Receive(t, "the delivery", delivered))

	require.NoError(t, v.Change.Cast(ctx, store, "lamp", -2))
	require.True(t, expect.Receive(t, "the reorder", reorders), "a cast has the kind's deadline")
	_, err = v.Change(ctx, store, "lamp", -3)
	require.Equal(t, errSoldOut, err, "a rejection is not wrapped")
	_, err = v.Change(ctx, store, "lamp", -2)
	require.ErrorIs(t, err, entity.ErrFailed)
	_, isRejection := err.(entity.Error)
	require.False(t, isRejection)

	count, err := v.Count(ctx, store, "lamp", nil)
	require.NoError(t, err)
	require.Equal(t, 2, count)
}
