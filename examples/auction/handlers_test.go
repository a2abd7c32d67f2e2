package main

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
)

var annsOffer = Offer{Request: "ann's bid", Bidder: "ann", Amount: 30}

// openLamp returns entities without a cluster. The lot "lamp" has a bid, and closes in an hour.
func openLamp(t *testing.T) *entitytest.World {
	w := entitytest.New(t)
	_, err := Open(t.Context(), w, "lamp", Opening{Request: "opening", Seconds: 3600})
	require.NoError(t, err)
	_, err = Bid(t.Context(), w, "lamp", annsOffer)
	require.NoError(t, err)
	return w
}

func TestAlarmClosesLotAndChargesWinner(t *testing.T) {
	w := openLamp(t)
	require.NoError(t, w.Advance(59*time.Minute))
	require.Equal(t, statusOpen, entitytest.State(w, Lots, "lamp").Status)

	require.NoError(t, w.Advance(time.Minute))
	require.Equal(t, statusSettled, entitytest.State(w, Lots, "lamp").Status)
	require.Equal(t, -30, entitytest.State(w, Accounts, "ann").Balance)
}

func TestLowAndLateBidsFailButRepeatedOneSucceeds(t *testing.T) {
	w := openLamp(t)
	_, err := Bid(t.Context(), w, "lamp", Offer{Request: "low", Bidder: "bob", Amount: 30})
	require.ErrorIs(t, err, ErrTooLow)

	w.SetTime(w.Alarm(Lots.Kind, "lamp"))
	_, err = Bid(t.Context(), w, "lamp", Offer{Request: "late", Bidder: "bob", Amount: 40})
	require.ErrorIs(t, err, ErrNotOpen)

	_, err = Bid(t.Context(), w, "lamp", annsOffer)
	require.NoError(t, err)
}

func TestFailedChargeIsRepeated(t *testing.T) {
	w := openLamp(t)
	w.Fail(Accounts.Kind, "ann", entity.ErrUnavailable)
	require.ErrorIs(t, w.Advance(time.Hour), entity.ErrFailed)
	require.Equal(t, statusClosed, entitytest.State(w, Lots, "lamp").Status)

	w.Fail(Accounts.Kind, "ann", nil)
	require.NoError(t, w.Advance(time.Minute))
	require.Equal(t, -30, entitytest.State(w, Accounts, "ann").Balance)
}

func TestDepositWithLostReplyCountsOnce(t *testing.T) {
	attempts := 0
	loseFirstReply := func(ctx context.Context, on entity.Local, id string, p Payment) (int, error) {
		balance, err := Deposit(ctx, on, id, p)
		attempts++
		if attempts == 1 {
			return 0, paxoskv.ErrIndeterminate
		}
		return balance, err
	}
	balance, err := retry(t.Context(), entitytest.New(t), loseFirstReply, "ann", Payment{Request: "1", Amount: 100})
	require.NoError(t, err)
	require.Equal(t, 100, balance)
}

func TestOnlyRecentRequestsAreKept(t *testing.T) {
	var recent RecentRequests
	for i := range maxRecent + 1 {
		recent.Add(fmt.Sprint(i))
	}
	require.Len(t, recent, maxRecent)
	require.False(t, recent.Has("0"))
}
