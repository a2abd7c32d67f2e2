package main

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/entity"
)

// Version 0 kept lists to recognize repeated requests, which keyed calls make unnecessary. Its
// types have those fields, so the migrations may drop them.
type (
	lotV0 struct {
		Status   etf.Atom `etf:"status"`
		Bidder   string   `etf:"bidder"`
		Price    int      `etf:"price"`
		Requests any      `etf:"requests"`
	}
	accountV0 struct {
		Balance  int `etf:"balance"`
		Lots     any `etf:"lots"`
		Requests any `etf:"requests"`
	}
)

var (
	lotMigrations = entity.Migrations{0: entity.Migrate(func(old lotV0) (Lot, error) {
		return Lot{Status: old.Status, Bidder: old.Bidder, Price: old.Price}, nil
	})}
	accountMigrations = entity.Migrations{0: entity.Migrate(func(old accountV0) (Account, error) {
		return Account{Balance: old.Balance}, nil
	})}
)
