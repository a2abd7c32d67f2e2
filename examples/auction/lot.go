package main

import (
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/entity"
)

// Lots has one entity for each item on sale. An idle lot has no process, and its alarm starts it.
var Lots = &entity.Type[Lot]{
	Kind:  entity.Kind{Name: "lots", Idle: 10 * time.Second},
	Alarm: (*Lot).onAlarm,
}

// The requests of a lot. Each is safe to repeat.
var (
	Open  = entity.Handle(Lots, "open", (*Lot).open)
	Bid   = entity.Handle(Lots, "bid", (*Lot).bid)
	Close = entity.Handle(Lots, "close", (*Lot).close)
	Show  = entity.Handle(Lots, "show", (*Lot).show)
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

// maxSeconds limits the duration of an auction to 30 days.
const maxSeconds = 30 * 24 * 60 * 60

// Lot is the saved state. The tags are the keys of the map that Elixir loads.
type Lot struct {
	Status   etf.Atom       `etf:"status"`
	Bidder   string         `etf:"bidder"`
	Price    int            `etf:"price"`
	Requests RecentRequests `etf:"requests"`
}

// Opening is the argument of Open.
type Opening struct {
	Request string `etf:"request"`
	Seconds int    `etf:"seconds"`
}

// Offer is the argument of Bid.
type Offer struct {
	Request string `etf:"request"`
	Bidder  string `etf:"bidder"`
	Amount  int    `etf:"amount"`
}

// Summary is the reply to every request of a lot.
type Summary struct {
	Status etf.Atom `etf:"status"`
	Bidder string   `etf:"bidder"`
	Price  int      `etf:"price"`
}

func (l *Lot) open(c *entity.Context, o Opening) (Summary, error) {
	switch {
	case l.Requests.Has(o.Request):
		return l.summary(), nil
	case o.Seconds < 1 || o.Seconds > maxSeconds:
		return Summary{}, entity.ErrBadRequest
	case l.Status != "":
		return Summary{}, ErrExists
	}
	l.Status = statusOpen
	l.Requests.Add(o.Request)
	c.SetAlarm(c.Now().Add(time.Duration(o.Seconds) * time.Second))
	return l.summary(), nil
}

func (l *Lot) bid(c *entity.Context, o Offer) (Summary, error) {
	switch {
	case l.Requests.Has(o.Request):
		return l.summary(), nil
	case !isAmount(o.Amount):
		return Summary{}, entity.ErrBadRequest
	case l.Status != statusOpen || !c.Now().Before(c.Alarm()): // the alarm may be late
		return Summary{}, ErrNotOpen
	case o.Amount <= l.Price:
		return Summary{}, ErrTooLow
	}
	l.Bidder, l.Price = o.Bidder, o.Amount
	l.Requests.Add(o.Request)
	return l.summary(), nil
}

// close ends the bidding, and leaves the charge to an immediate alarm. If it charged the winner
// itself, a crash before its save would reopen a lot that has been paid for.
func (l *Lot) close(c *entity.Context, _ any) (Summary, error) {
	if l.Status == statusOpen {
		l.Status = statusClosed
		c.SetAlarm(c.Now())
	}
	return l.show(c, nil)
}

func (l *Lot) show(*entity.Context, any) (Summary, error) {
	if l.Status == "" {
		return Summary{}, ErrNotFound
	}
	return l.summary(), nil
}

func (l *Lot) onAlarm(c *entity.Context) error {
	if l.Status == statusOpen {
		_, err := l.close(c, nil)
		return err
	}
	return l.settle(c)
}

// settle charges the winner exactly once: the alarm is repeated after an error or a crash, and the
// account ignores a second charge for the lot.
func (l *Lot) settle(c *entity.Context) error {
	if l.Price > 0 {
		if _, err := Charge(c, c, l.Bidder, Purchase{Lot: c.ID, Price: l.Price}); err != nil {
			return err
		}
	}
	l.Status = statusSettled
	return nil
}

func (l *Lot) summary() Summary { return Summary{Status: l.Status, Bidder: l.Bidder, Price: l.Price} }
