package main

import (
	"cmp"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/entity"
)

// Lots has one entity for each item on sale. An idle lot has no process, and its timer starts it.
var Lots = &entity.Type[Lot]{
	Kind:       entity.Kind{Name: "lots", Idle: 10 * time.Second, Version: 1, Migrations: lotMigrations},
	Repeatable: true,
}

// The requests of a lot.
var (
	Open   = entity.Handle(Lots, "open", (*Lot).open)
	Bid    = entity.Handle(Lots, "bid", (*Lot).bid)
	Close  = entity.Handle(Lots, "close", (*Lot).close)
	Settle = entity.Handle(Lots, "settle", (*Lot).settle)
	Show   = entity.Handle(Lots, "show", (*Lot).show)
)

// The errors of a lot. Elixir gets {:error, :too_low} and so on.
const (
	ErrExists   entity.Error = "exists"
	ErrNotFound entity.Error = "not_found"
	ErrNotOpen  entity.Error = "not_open"
	ErrTooLow   entity.Error = "too_low"
)

// The statuses of a lot, in order. A closed lot has its winner, and a settled one has been paid.
const statusOpen, statusClosed, statusSettled etf.Atom = "open", "closed", "settled"

const (
	// maxSeconds limits the duration of an auction to 30 days.
	maxSeconds = 30 * 24 * 60 * 60
	// maxNameBytes limits the name of a bidder, which is the id of an account.
	maxNameBytes = 1024
)

// Lot is the saved state. The tags are the keys of the map that Elixir loads.
type Lot struct {
	Status etf.Atom `etf:"status"`
	Bidder string   `etf:"bidder"`
	Price  int      `etf:"price"`
	// EndsAt is the time of Timer, in Unix milliseconds.
	EndsAt int64         `etf:"ends_at"`
	Timer  entity.Ticket `etf:"timer"`
}

// Offer is the argument of Bid.
type Offer struct {
	Bidder string `etf:"bidder"`
	Amount int    `etf:"amount"`
}

// Summary is the reply to every request of a lot.
type Summary struct {
	Status etf.Atom `etf:"status"`
	Bidder string   `etf:"bidder"`
	Price  int      `etf:"price"`
}

func (l *Lot) open(c *entity.Context, seconds int) (Summary, error) {
	switch {
	case seconds < 1 || seconds > maxSeconds:
		return Summary{}, entity.ErrBadRequest
	case l.Status != "":
		return Summary{}, ErrExists
	}
	l.Status = statusOpen
	l.EndsAt = c.Now().Add(time.Duration(seconds) * time.Second).UnixMilli()
	l.Timer = Close.Post(c, c.ID, nil, entity.At(time.UnixMilli(l.EndsAt)))
	return l.show(c, nil)
}

func (l *Lot) bid(c *entity.Context, o Offer) (Summary, error) {
	switch {
	case !isAmount(o.Amount) || len(o.Bidder) > maxNameBytes:
		return Summary{}, entity.ErrBadRequest
	case l.Status != statusOpen || l.hasEnded(c):
		return Summary{}, ErrNotOpen
	case o.Amount <= l.Price:
		return Summary{}, ErrTooLow
	}
	l.Bidder, l.Price = o.Bidder, o.Amount
	return l.show(c, nil)
}

// hasEnded reports whether the time is over. The timer may be late, and so may the alarm of
// version 0.
func (l *Lot) hasEnded(c *entity.Context) bool {
	return c.Now().UnixMilli() >= cmp.Or(l.EndsAt, c.Alarm().UnixMilli())
}

func (l *Lot) close(c *entity.Context, _ any) (Summary, error) {
	if l.Status == statusOpen {
		l.sell(c)
	}
	return l.show(c, nil)
}

// sell ends the bidding. The messages commit with the status, so the winner pays exactly once.
func (l *Lot) sell(c *entity.Context) {
	l.Status = statusClosed
	var paid entity.Ticket
	if l.Price > 0 {
		paid = Charge.Post(c, l.Bidder, l.Price)
	}
	Settle.Post(c, c.ID, nil, entity.After(paid))
	c.Cancel(l.Timer)
	c.SetAlarm(time.Time{})
}

func (l *Lot) settle(c *entity.Context, _ any) (Summary, error) {
	if l.Status == statusClosed {
		l.Status = statusSettled
	}
	return l.show(c, nil)
}

func (l *Lot) show(*entity.Context, any) (Summary, error) {
	if l.Status == "" {
		return Summary{}, ErrNotFound
	}
	return Summary{Status: l.Status, Bidder: l.Bidder, Price: l.Price}, nil
}

// A lot that version 0 has saved has an alarm instead of a timer, until it is settled.
func init() {
	Lots.Alarm = func(l *Lot, c *entity.Context) error {
		l.sell(c)
		return nil
	}
}
