package transfers

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/alarms"
)

var rightClocks = Clocks{Lead: alarms.NoLead, Lag: alarms.NoLead}

func wrongBy(d time.Duration) alarms.Lead { return func(_, _ time.Time) time.Duration { return d } }

// The entries of a complete transfer, as "STEP SECOND" in the order of each account.
const (
	credited = "first_credit 2, second_credit 3"
	complete = "debit 1, " + credited + ", settle 4"
	doubled  = "debit 1, debit 2, first_credit 2, first_credit 3, second_credit 3, second_credit 4, settle 5, settle 6"
)

// scenario is the history of one transfer of 2.
type scenario struct {
	// calls are outcomes, each with the second in its reply if it has one.
	calls, entries string
	transfer       transfer
	key            string
	pending        []message
}

func (s scenario) check(clocks Clocks) ([]string, tally) {
	s.transfer.Number = 1
	var calls []*Call
	for text := range strings.SplitSeq(s.calls, ", ") {
		result, second, _ := strings.Cut(text, " ")
		calls = append(calls, &Call{Outcome: Outcome(result), detail: second + "000000", Hosts: []string{"a", "b"},
			order: order{Transfer: s.transfer, Key: s.key}})
	}
	b := backup{accounts: make(map[string]account), messages: s.pending}
	for text := range strings.SplitSeq(s.entries, ", ") {
		name, number, isEntry := strings.Cut(text, " ")
		if !isEntry {
			continue
		}
		second, _ := strconv.ParseInt(number, 10, 64)
		id, amount := "payer", map[step]int{debit: -2, firstCredit: 1, secondCredit: 1}[step(name)]
		if amount > 0 {
			id = "payee"
		}
		a := b.accounts[id]
		b.accounts[id] = account{a.Balance + amount, append(a.Entries, entry{step(name), 1, second * 1e6})}
	}
	return check(calls, b, clocks)
}

func TestCheckerReportsEachViolation(t *testing.T) {
	const ack = "acknowledged 1"
	timed, canceled := transfer{TimerAt: 5000}, transfer{TimerAt: 3000, Cancels: true}
	pendingCredit := []message{{posting: posting{Step: secondCredit, Transfer: 1, Amount: 1}}}
	for _, c := range []struct {
		scenario
		want []string
	}{
		{scenario{calls: ack, entries: complete}, nil},
		{scenario{calls: ack + ", refused, indeterminate, " + ack, entries: complete}, nil},
		{scenario{calls: "indeterminate", entries: complete}, nil},
		{scenario{calls: "expired", entries: complete}, nil},
		{scenario{calls: "unanswered", entries: complete}, nil},
		{scenario{calls: "indeterminate, rejected, refused"}, nil},
		{scenario{calls: ack}, []string{LostCall}},
		{scenario{calls: ack, entries: doubled}, []string{RepeatedCall}},
		{scenario{calls: "indeterminate", entries: doubled}, []string{RepeatedCall}},
		{scenario{calls: "refused, full", entries: complete}, []string{RefusedCall}},
		{scenario{calls: "indeterminate, rejected", entries: complete}, []string{RefusedCall}},
		{scenario{calls: ack + ", rejected", entries: complete}, []string{DifferentReplies}},
		{scenario{calls: ack + ", acknowledged 2", entries: complete}, []string{DifferentReplies}},
		{scenario{calls: "undocumented"}, []string{Undocumented}},

		{scenario{calls: ack, entries: "debit 1, " + credited}, []string{LostMessage}},
		{scenario{calls: ack, entries: "debit 1, first_credit 2, settle 4"}, []string{WrongSum, LostMessage}},
		{scenario{calls: ack, entries: complete + ", settle 5"}, []string{RepeatedMessage}},
		{scenario{calls: ack, entries: complete + ", first_credit 5"}, []string{WrongSum, RepeatedMessage}},
		{scenario{calls: "rejected", entries: "settle 4"}, []string{StrayMessage}},
		{scenario{calls: ack, entries: complete + ", decline 5"}, []string{StrayMessage}},
		{scenario{calls: ack, entries: "debit 1, first_credit 2", pending: pendingCredit}, []string{RemainingMessage}},
		{scenario{calls: ack, entries: complete, pending: pendingCredit}, []string{WrongSum, RemainingMessage}},
		{scenario{calls: ack, entries: "debit 1, second_credit 2, first_credit 3, settle 4"}, []string{BrokenSequence}},
		{scenario{calls: ack, entries: "debit 1, settle 2, " + credited}, []string{BrokenAfter}},

		{scenario{calls: ack, transfer: timed, entries: complete + ", timer 5"}, nil},
		{scenario{calls: ack, transfer: timed, entries: complete + ", timer 4"}, []string{EarlyTimer}},
		{scenario{calls: ack, transfer: timed, entries: complete}, []string{LostMessage}},
		{scenario{calls: ack, transfer: timed, entries: complete + ", timer 5, timer 6"}, []string{RepeatedMessage}},
		{scenario{calls: ack, transfer: canceled, entries: complete}, nil},
		{scenario{calls: ack, transfer: canceled, entries: "debit 1, timer 3, " + credited + ", settle 4"}, nil},
		{scenario{calls: ack, transfer: canceled, entries: complete + ", timer 5"}, []string{CanceledTimer}},
	} {
		findings, _ := c.check(rightClocks)
		assert.Equal(t, c.want, namesOf(findings), "%+v", c.scenario)
	}
}

func namesOf(findings []string) (names []string) {
	for _, f := range findings {
		name, _, _ := strings.Cut(f, ":")
		names = append(names, name)
	}
	return names
}

func TestOnlyLargeStepOfClocksExcusesRepetitionOfGeneratedKey(t *testing.T) {
	s := scenario{calls: "acknowledged 2", entries: doubled}
	stepped := Clocks{Lead: wrongBy(20 * time.Second), Lag: wrongBy(11 * time.Second)}
	findings, counts := s.check(stepped)
	assert.Empty(t, findings)
	assert.Equal(t, 1, counts.voidReceipts)

	findings, _ = s.check(Clocks{Lead: wrongBy(maxStepBack), Lag: alarms.NoLead})
	assert.Equal(t, []string{RepeatedCall}, namesOf(findings))
	findings, _ = scenario{calls: "acknowledged 1"}.check(stepped)
	assert.Equal(t, []string{LostCall}, namesOf(findings))
	s.key = "chosen"
	findings, _ = s.check(stepped)
	assert.Equal(t, []string{RepeatedCall}, namesOf(findings))
}

func TestLeadOfQuorumExcusesEarlyTimer(t *testing.T) {
	s := scenario{calls: "acknowledged 1", transfer: transfer{TimerAt: 9000}, entries: complete + ", timer 5"}
	findings, _ := s.check(Clocks{Lead: wrongBy(4 * time.Second), Lag: alarms.NoLead})
	assert.Empty(t, findings)
	findings, _ = s.check(Clocks{Lead: wrongBy(3 * time.Second), Lag: wrongBy(time.Minute)})
	assert.Equal(t, []string{EarlyTimer}, namesOf(findings))
}

func TestJournalYieldsCallsWithTheirHosts(t *testing.T) {
	events, err := parseJournal("1 called 1 Go a\t\n2 handling 7 Erlang e\t\n3 acknowledged 1 Go a\t2\n" +
		"4 called 2 Erlang e\t\n5 handling 7 Go b\t\n6 acknowl")
	require.NoError(t, err)
	first := order{Number: 1, Transfer: transfer{Number: 7}}
	calls := callsOf(events, []order{first, first})
	require.Len(t, calls, 2)
	assert.Equal(t, "acknowledged 2 [e]", fmt.Sprint(calls[0].Outcome, " ", calls[0].detail, " ", calls[0].Hosts))
	assert.Equal(t, "unanswered [b]", fmt.Sprint(calls[1].Outcome, " ", calls[1].Hosts))
	assert.Equal(t, DefaultTimeout, calls[1].End.Sub(calls[1].Begin))

	missing := missingCalls(calls, true)
	assert.NotContains(t, missing, "a call from Go to Erlang")
	assert.Contains(t, missing, "a call from Erlang to Go")
	assert.Contains(t, missing, "a repeated key")
}
