package main

import (
	"strings"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
)

// openLamp returns entities without a cluster. The lot "lamp" has a bid, and closes in an hour.
func openLamp(t *testing.T) *entitytest.World {
	w := entitytest.New(t)
	_, err := Open.Once(t.Context(), w, "lamp", 3600)
	require.NoError(t, err)
	_, err = Bid.Once(t.Context(), w, "lamp", Offer{Bidder: "ann", Amount: 30})
	require.NoError(t, err)
	return w
}

func requireSettled(t *testing.T, w *entitytest.World, winner string, balance int) {
	t.Helper()
	require.Equal(t, statusSettled, entitytest.State(w, Lots, "lamp").Status)
	require.Equal(t, balance, entitytest.State(w, Accounts, winner).Balance)
}

func TestTimerClosesLotAndChargesWinner(t *testing.T) {
	w := openLamp(t)
	require.NoError(t, w.Advance(59*time.Minute))
	require.Equal(t, statusOpen, entitytest.State(w, Lots, "lamp").Status)

	require.NoError(t, w.Advance(time.Minute))
	requireSettled(t, w, "ann", -30)
}

func TestEarlyCloseCancelsTimerAndChargesOnce(t *testing.T) {
	w := openLamp(t)
	for range 2 {
		_, err := Close.Once(t.Context(), w, "lamp", nil)
		require.NoError(t, err)
	}
	requireSettled(t, w, "ann", -30)
	pending, err := entitytest.Pending(t.Context(), w, Lots.Kind, "lamp")
	require.NoError(t, err)
	require.Empty(t, pending)
}

func TestLowLateAndInvalidBidsFail(t *testing.T) {
	w := openLamp(t)
	_, err := Bid.Once(t.Context(), w, "lamp", Offer{Bidder: "bob", Amount: 30})
	require.ErrorIs(t, err, ErrTooLow)
	_, err = Bid.Once(t.Context(), w, "lamp", Offer{Bidder: strings.Repeat("b", maxNameBytes+1), Amount: 40})
	require.ErrorIs(t, err, entity.ErrBadRequest)

	w.SetTime(w.Now().Add(time.Hour)) // the timer is late
	_, err = Bid.Once(t.Context(), w, "lamp", Offer{Bidder: "bob", Amount: 40})
	require.ErrorIs(t, err, ErrNotOpen)
}

func TestLotIsSettledOnlyAfterCharge(t *testing.T) {
	w := openLamp(t)
	w.Fail(Accounts.Kind, "ann", entity.ErrUnavailable)
	require.NoError(t, w.Advance(time.Hour))
	require.Equal(t, statusClosed, entitytest.State(w, Lots, "lamp").Status)

	w.Fail(Accounts.Kind, "ann", nil)
	require.NoError(t, w.Advance(time.Minute))
	requireSettled(t, w, "ann", -30)
}

func TestDepositAndChargeCountOnceThroughCrashes(t *testing.T) {
	w := openLamp(t)
	w.FailNextSave(Accounts.Kind, "ann")
	balance, err := Deposit.Once(t.Context(), w, "ann", 100)
	require.NoError(t, err)
	require.Equal(t, 100, balance)

	w.FailNextSave(Lots.Kind, "lamp")
	w.FailNextSave(Accounts.Kind, "ann")
	require.NoError(t, w.Advance(2*time.Hour))
	requireSettled(t, w, "ann", 70)
}

func TestAlarmFinishesLotOfVersion0(t *testing.T) {
	type oldLot struct {
		Status   etf.Atom `etf:"status"`
		Requests []string `etf:"requests"`
	}
	oldLots := &entity.Type[oldLot]{Kind: entity.Kind{Name: Lots.Name}, Alarm: func(*oldLot, *entity.Context) error { return nil }}
	oldOpen := entity.Handle(oldLots, "open", func(l *oldLot, c *entity.Context, request string) (any, error) {
		l.Status, l.Requests = statusOpen, []string{request}
		c.SetAlarm(c.Now().Add(time.Hour))
		return nil, nil
	})
	w := entitytest.New(t)
	_, err := oldOpen(t.Context(), w, "lamp", "opening")
	require.NoError(t, err)

	_, err = Bid.Once(t.Context(), w, "lamp", Offer{Bidder: "ann", Amount: 30})
	require.NoError(t, err)
	require.NoError(t, w.Advance(time.Hour))
	requireSettled(t, w, "ann", -30)
}
