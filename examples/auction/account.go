package main

import (
	"time"

	"github.com/paxoskv/paxoskv/entity"
)

// Accounts has one entity for each bidder.
var Accounts = &entity.Type[Account]{
	Kind:       entity.Kind{Name: "accounts", Idle: 10 * time.Second, Version: 1, Migrations: accountMigrations},
	Repeatable: true,
}

// The requests of an account. Each returns the balance.
var (
	Deposit = entity.Handle(Accounts, "deposit", (*Account).deposit)
	Charge  = entity.Handle(Accounts, "charge", (*Account).charge)
	Balance = entity.Handle(Accounts, "balance", (*Account).balance)
)

// Account is the saved state.
type Account struct {
	// Balance is negative if the bidder owes money.
	Balance int `etf:"balance"`
}

// isAmount reports whether n is valid as a deposit or a bid.
func isAmount(n int) bool { return n >= 1 && n <= 1_000_000_000 }

func (a *Account) deposit(_ *entity.Context, amount int) (int, error) {
	if !isAmount(amount) {
		return 0, entity.ErrBadRequest
	}
	a.Balance += amount
	return a.Balance, nil
}

func (a *Account) charge(_ *entity.Context, price int) (int, error) {
	a.Balance -= price
	return a.Balance, nil
}

func (a *Account) balance(*entity.Context, any) (int, error) { return a.Balance, nil }
