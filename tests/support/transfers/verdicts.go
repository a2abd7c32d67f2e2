package transfers

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/alarms"
)

// The findings.
const (
	WrongSum         = "the sum of the accounts has changed"
	LostCall         = "an acknowledged transfer does not count"
	RepeatedCall     = "a transfer counts twice"
	RefusedCall      = "a refused or rejected transfer counts"
	DifferentReplies = "a key has different replies"
	LostMessage      = "a message is lost"
	RepeatedMessage  = "a message counts twice"
	StrayMessage     = "a message counts that was never committed, or was rejected"
	BrokenSequence   = "a sequence is out of order"
	BrokenAfter      = "a message has run before its predecessor"
	EarlyTimer       = "a timer has fired early"
	CanceledTimer    = "a canceled timer has fired"
	RemainingMessage = "a message remains"
	Undocumented     = "a keyed call has an undocumented result"
)

// maxStepBack is how far the clocks of a quorum may step back without voiding a receipt.
const maxStepBack = 30 * time.Second

// Clocks bounds the error of the quorum's time between two true times.
type Clocks struct {
	// Lead is how far that time may have been ahead, and Lag how far behind.
	Lead, Lag alarms.Lead
}

// booking is an entry with its place in the state of an account.
type booking struct {
	entry
	account string
	index   int
}

// outcome is what the callers and the accounts have of one transfer.
type outcome struct {
	calls    []*Call
	bookings map[step][]booking
}

// tally counts what a check has covered.
type tally struct {
	calls map[Outcome]int
	// counted has the number of transfers with a debit. The next three are parts of it.
	counted, withoutReply, firedTimers, canceledTimers int
	// repeatedKeys counts the transfers with several replies.
	repeatedKeys int
	// voidReceipts counts the transfers that a step of the clocks has allowed to run again.
	voidReceipts int
}

// check compares the calls with a backup that was taken after their results, and in which no
// message should remain.
func check(calls []*Call, b backup, clocks Clocks) (findings []string, t tally) {
	findings, t.calls = b.wrongSum(), make(map[Outcome]int)
	for _, c := range calls {
		t.calls[c.Outcome]++
		if c.Outcome == undocumented {
			findings = append(findings, fmt.Sprint(Undocumented, ": ", c))
		}
	}
	isPending := make(map[int]bool)
	for _, m := range b.messages {
		isPending[m.Transfer] = true
		findings = append(findings, fmt.Sprint(RemainingMessage, ": ", m))
	}
	outcomes := outcomesOf(calls, b)
	for _, number := range slices.Sorted(maps.Keys(outcomes)) {
		o := outcomes[number]
		finding := o.checkDebit()
		if finding != "" && finding != LostCall && o.mayOutliveReceipt(clocks) {
			t.voidReceipts++
			finding = ""
		}
		if finding == "" && !isPending[number] {
			finding = o.checkMessages(clocks)
		}
		if finding != "" {
			findings = append(findings, fmt.Sprintf("%s: transfer %d\n%s", finding, number, o))
		}
		t.add(o)
	}
	return findings, t
}

func outcomesOf(calls []*Call, b backup) map[int]*outcome {
	outcomes := make(map[int]*outcome)
	of := func(number int) *outcome {
		if outcomes[number] == nil {
			outcomes[number] = &outcome{bookings: make(map[step][]booking)}
		}
		return outcomes[number]
	}
	for _, c := range calls {
		o := of(c.order.Transfer.Number)
		o.calls = append(o.calls, c)
	}
	for id, a := range b.accounts {
		for i, e := range a.Entries {
			o := of(e.Transfer)
			o.bookings[e.Step] = append(o.bookings[e.Step], booking{e, id, i})
		}
	}
	return outcomes
}

func (o *outcome) count(is func(*Call) bool) (n int) {
	for _, c := range o.calls {
		if is(c) {
			n++
		}
	}
	return n
}

func (o *outcome) has(result Outcome) bool {
	return o.count(func(c *Call) bool { return c.Outcome == result }) > 0
}

// checkDebit returns the finding about the keyed calls, or "".
func (o *outcome) checkDebit() string {
	debits := o.bookings[debit]
	switch {
	case len(debits) == 0 && o.has(Acknowledged):
		return LostCall
	case len(debits) == 0:
		return ""
	case len(debits) > 1:
		return RepeatedCall
	case o.has(Acknowledged) && o.has(Rejected):
		return DifferentReplies
	case o.has(Rejected) || o.count((*Call).mayCount) == 0:
		return RefusedCall
	case o.count(func(c *Call) bool { return c.Outcome == Acknowledged && c.detail != fmt.Sprint(debits[0].Time) }) > 0:
		return DifferentReplies
	}
	return ""
}

// mayOutliveReceipt reports whether the clocks may have broken the assumption of receipts during
// the call of a generated key. The other keys last longer than any error of a clock.
func (o *outcome) mayOutliveReceipt(clocks Clocks) bool {
	if len(o.calls) != 1 || o.calls[0].order.Key != "" || len(o.calls[0].Hosts) < 2 {
		return false
	}
	c := o.calls[0]
	return clocks.Lead(c.Begin, c.End)+clocks.Lag(c.Begin, c.End) > maxStepBack
}

// checkMessages returns the finding about the steps after the debit, or "".
func (o *outcome) checkMessages(clocks Clocks) string {
	debits := len(o.bookings[debit])
	if debits == 0 && len(o.bookings) > 0 || len(o.bookings[decline]) > 0 {
		return StrayMessage
	}
	if debits == 0 {
		return ""
	}
	t := o.calls[0].order.Transfer
	for _, s := range []step{firstCredit, secondCredit, settle, timer} {
		isOptional := s == timer && (t.TimerAt == 0 || t.Cancels)
		switch count := len(o.bookings[s]); {
		case count > debits:
			return RepeatedMessage
		case count < debits && !isOptional:
			return LostMessage
		}
	}
	if debits > 1 { // the entries do not show which run has posted them
		return ""
	}
	return o.checkOrder(t, clocks)
}

func (o *outcome) checkOrder(t transfer, clocks Clocks) string {
	first, second, settled := o.bookings[firstCredit][0], o.bookings[secondCredit][0], o.bookings[settle][0]
	switch {
	case second.index < first.index:
		return BrokenSequence
	case settled.Time < second.Time:
		return BrokenAfter
	case len(o.bookings[timer]) == 0:
		return ""
	}
	fired := o.bookings[timer][0]
	firedAt := time.UnixMicro(fired.Time)
	switch {
	case t.Cancels && fired.index > settled.index:
		return CanceledTimer
	case firedAt.Add(clocks.Lead(o.calls[0].Begin, firedAt)).UnixMilli() < t.TimerAt:
		return EarlyTimer
	}
	return ""
}

// String shows the request, the calls and the entries, one per line.
func (o *outcome) String() string {
	var text strings.Builder
	for i, c := range o.calls {
		if i == 0 {
			fmt.Fprintf(&text, "%+v\n", c.order.Transfer)
		}
		fmt.Fprintln(&text, c)
	}
	for _, s := range slices.Sorted(maps.Keys(o.bookings)) {
		for _, b := range o.bookings[s] {
			fmt.Fprintf(&text, "%s at %d is entry %d of %s\n", s, b.Time, b.index, b.account)
		}
	}
	return text.String()
}

func (t *tally) add(o *outcome) {
	replies := o.count((*Call).HasReply)
	if replies > 1 {
		t.repeatedKeys++
	}
	if len(o.bookings[debit]) == 0 || len(o.calls) == 0 {
		return
	}
	t.counted++
	if replies == 0 {
		t.withoutReply++
	}
	if len(o.bookings[timer]) > 0 {
		t.firedTimers++
	} else if o.calls[0].order.Transfer.Cancels {
		t.canceledTimers++
	}
}

func (t tally) String() string {
	return fmt.Sprintf("keyed calls: %v; %d transfers count, %d of them without a reply; %d keys have several replies; "+
		"%d timers fired, and %d were canceled; %d transfers ran again after the quorum's time may have stepped back by over %v",
		t.calls, t.counted, t.withoutReply, t.repeatedKeys, t.firedTimers, t.canceledTimers, t.voidReceipts, maxStepBack)
}
