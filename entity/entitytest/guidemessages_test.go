package entitytest_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
)

func TestReservationChargesOnceAndIsRefundedUnlessConfirmed(t *testing.T) {
	w := entitytest.New(t)
	w.FailNextSave(rooms.Kind, "101")
	for _, id := range []string{"101", "102"} {
		_, err := reserve.Once(t.Context(), w, id, "ann")
		require.NoError(t, err)
	}
	require.Equal(t, -60, entitytest.State(w, wallets, "ann").Balance)
	_, err := reserve.Once(t.Context(), w, "101", "bob")
	require.Equal(t, errTaken, err)

	_, err = confirm.Once(t.Context(), w, "101", nil)
	require.NoError(t, err)
	require.NoError(t, w.Advance(time.Hour))
	require.Equal(t, -30, entitytest.State(w, wallets, "ann").Balance)
	require.Equal(t, "ann", entitytest.State(w, rooms, "101").Guest)
	_, err = confirm.Once(t.Context(), w, "102", nil)
	require.Equal(t, errNotReserved, err)
}

// The rest of this file is an example in docs/guides/entity-messages.md.

type wallet struct{ Balance int }

type room struct {
	Guest string
	Timer entity.Ticket
}

const errTaken, errNotReserved entity.Error = "taken", "not_reserved"

var (
	wallets = &entity.Type[wallet]{Kind: entity.Kind{Name: "wallets"}, Repeatable: true}
	rooms   = &entity.Type[room]{Kind: entity.Kind{Name: "rooms"}, Repeatable: true}

	credit  = entity.Handle(wallets, "credit", (*wallet).credit)
	reserve = entity.Handle(rooms, "reserve", (*room).reserve)
	confirm = entity.Handle(rooms, "confirm", (*room).confirm)
	release = entity.Handle(rooms, "release", (*room).release)
)

func (w *wallet) credit(_ *entity.Context, amount int) (any, error) {
	w.Balance += amount
	return nil, nil
}

func (r *room) reserve(c *entity.Context, guest string) (any, error) {
	if r.Guest != "" {
		return nil, errTaken
	}
	r.Guest = guest
	paid := credit.Post(c, guest, -30)
	r.Timer = release.Post(c, c.ID, nil, entity.At(c.Now().Add(time.Hour)), entity.After(paid))
	return nil, nil
}

func (r *room) confirm(c *entity.Context, _ any) (any, error) {
	if r.Guest == "" {
		return nil, errNotReserved
	}
	c.Cancel(r.Timer)
	return nil, nil
}

func (r *room) release(c *entity.Context, _ any) (any, error) {
	credit.Post(c, r.Guest, 30)
	c.Delete()
	return nil, nil
}
