package main

import (
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/entity"
)

// Accounts has one entity for each bidder.
var Accounts = &entity.Type[Account]{Kind: entity.Kind{Name: "accounts", Idle: 10 * time.Second}}

// The requests of an account. Each is safe to repeat, and returns the balance.
var (
	Deposit = entity.Handle(Accounts, "deposit", (*Account).deposit)
	Charge  = entity.Handle(Accounts, "charge", (*Account).charge)
	Balance = entity.Handle(Accounts, "balance", (*Account).balance)
)

// Account is the saved state.
type Account struct {
	// Balance is negative if the bidder owes money.
	Balance int `etf:"balance"`
	// Lots has the ids of the lots that were charged. They are not in Requests, because an alarm
	// can be repeated after any number of other requests.
	Lots     []string       `etf:"lots"`
	Requests RecentRequests `etf:"requests"`
}

// Payment is the argument of Deposit.
type Payment struct {
	Request string `etf:"request"`
	Amount  int    `etf:"amount"`
}

// Purchase is the argument of Charge.
type Purchase struct {
	Lot   string `etf:"lot"`
	Price int    `etf:"price"`
}

// isAmount reports whether n is valid as a deposit or a bid.
func isAmount(n int) bool { return n >= 1 && n <= 1_000_000_000 }

func (a *Account) deposit(_ *entity.Context, p Payment) (int, error) {
	if !isAmount(p.Amount) {
		return 0, entity.ErrBadRequest
	}
	if !a.Requests.Has(p.Request) {
		a.Balance += p.Amount
		a.Requests.Add(p.Request)
	}
	return a.Balance, nil
}

func (a *Account) charge(_ *entity.Context, p Purchase) (int, error) {
	if !slices.Contains(a.Lots, p.Lot) {
		a.Balance -= p.Price
		a.Lots = append(a.Lots, p.Lot)
	}
	return a.Balance, nil
}

func (a *Account) balance(*entity.Context, any) (int, error) { return a.Balance, nil }
