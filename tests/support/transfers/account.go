// Package transfers is the workload and the checker of keyed calls and messages in both modes of
// the chaos suite.
//
// Its entities are accounts, in Go (account.go) and in Erlang (testdata/chaos_account.erl). A keyed
// call debits one, and posts the other steps of the transfer. No handler detects a repetition: each
// appends an entry to the state, which only the checker reads. The checker compares a backup with
// the journal of the callers, so it starts no entity.
package transfers

import (
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
)

// Accounts is the kind. Its idle time is so short that messages have to start many receivers.
var Accounts = &entity.Type[account]{
	Kind:       entity.Kind{Name: "accounts", Idle: time.Second, Shutdown: 3 * time.Second},
	Repeatable: true,
	Batch:      true,
}

var (
	transferMethod = entity.Handle(Accounts, "transfer", (*account).transfer)
	applyMethod    = entity.Handle(Accounts, "apply", (*account).apply)
)

// The declared errors of a transfer and of a message.
const (
	errOverdrawn entity.Error = "overdrawn"
	errDeclined  entity.Error = "declined"
)

// minBalance is the lowest balance that a debit may leave. A new account has 0.
const minBalance = -200

// step names what a handler has done for a transfer.
type step = etf.Atom

// The steps of a transfer.
const (
	// debit is the keyed call.
	debit step = "debit"
	// firstCredit, decline and secondCredit are a sequence to the payee, who rejects decline.
	firstCredit  step = "first_credit"
	decline      step = "decline"
	secondCredit step = "second_credit"
	// settle goes to the payer after secondCredit, and may cancel timer.
	settle step = "settle"
	timer  step = "timer"
)

// transfer is the request of a keyed call to the payer.
type transfer struct {
	// Number is unique in a run.
	Number int    `etf:"number"`
	Payee  string `etf:"payee"`
	Amount int    `etf:"amount"`
	// Declines adds the step decline.
	Declines bool `etf:"declines"`
	// TimerAt, unless it is 0, adds a timer for that Unix millisecond. With Cancels, settle
	// cancels it.
	TimerAt int64 `etf:"timer_at"`
	Cancels bool  `etf:"cancels"`
	// Work is how long the handler takes, in milliseconds.
	Work int `etf:"work"`
	// HangsOn names an Erlang node on which the handler never returns: after its save if Number is
	// odd, and otherwise before it.
	HangsOn string `etf:"hangs_on"`
}

// posting is the request of a message.
type posting struct {
	Step     step `etf:"step"`
	Transfer int  `etf:"transfer"`
	Amount   int  `etf:"amount"`
	// Cancel is a timer of the receiver, or empty.
	Cancel entity.Ticket `etf:"cancel"`
}

type account struct {
	Balance int     `etf:"balance"`
	Entries []entry `etf:"entries"`
}

// entry records a committed run of a handler.
type entry struct {
	Step     step `etf:"step"`
	Transfer int  `etf:"transfer"`
	// Time is in Unix microseconds of the true clock, so it differs between two runs.
	Time int64 `etf:"time"`
}

// transfer returns the time of its entry.
func (a *account) transfer(c *entity.Context, t transfer) (int64, error) {
	note(handling, t.Number, "")
	time.Sleep(time.Duration(t.Work) * time.Millisecond)
	debited := a.book(debit, t.Number, -t.Amount)

	applyMethod.Post(c, t.Payee, posting{Step: firstCredit, Transfer: t.Number, Amount: t.Amount / 2})
	if t.Declines {
		applyMethod.Post(c, t.Payee, posting{Step: decline, Transfer: t.Number})
	}
	credited := applyMethod.Post(c, t.Payee, posting{Step: secondCredit, Transfer: t.Number, Amount: t.Amount - t.Amount/2})
	settlement := posting{Step: settle, Transfer: t.Number}
	if t.TimerAt != 0 {
		ticket := applyMethod.Post(c, c.ID, posting{Step: timer, Transfer: t.Number}, entity.At(time.UnixMilli(t.TimerAt)))
		if t.Cancels {
			settlement.Cancel = ticket
		}
	}
	applyMethod.Post(c, c.ID, settlement, entity.After(credited))

	if a.Balance < minBalance { // last, so that the runtime has to undo the entry and the posts
		return 0, errOverdrawn
	}
	return debited, nil
}

func (a *account) apply(c *entity.Context, p posting) (any, error) {
	a.book(p.Step, p.Transfer, p.Amount)
	c.Cancel(p.Cancel)
	if p.Step == decline {
		return nil, errDeclined
	}
	return nil, nil
}

// book changes the balance, appends an entry, and returns the time of that entry.
func (a *account) book(s step, number, amount int) int64 {
	e := entry{Step: s, Transfer: number, Time: alarms.TrueTime().UnixMicro()}
	a.Balance, a.Entries = a.Balance+amount, append(a.Entries, e)
	return e.Time
}
