//go:build linux

package chaos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/tests/support/agent"
	"github.com/paxoskv/paxoskv/tests/support/batching"
)

// increment is a call of a counter.
type increment struct {
	agent.CounterCall
	caller string // a node
	begin  int64
	// end is when the result was known, or 0. outcome is found if the increment is acknowledged by
	// a receipt.
	end     int64
	outcome outcome
	receipt agent.Receipt
	err     error
}

// isRead reports whether the call changes nothing: a read, a write of the old state or a rejection.
func (i *increment) isRead() bool { return slices.Contains(batching.Unsaved, i.Then) }

// String shows the increment on one line.
func (i *increment) String() string {
	result := fmt.Sprintf("count %d on %s with token %d", i.receipt.Count, i.receipt.Node, i.receipt.Token)
	if i.outcome != found {
		result = fmt.Sprint(i.err)
	}
	return fmt.Sprintf("[%s, %s] %s sends %d to %s, with %s: %s", seconds(i.begin), seconds(i.end), i.caller, i.Number, i.ID, i.Then, result)
}

// The findings of checkCounter.
const (
	lostIncrement      = "an acknowledged increment was lost"
	repeatedIncrement  = "an increment was applied twice"
	refusedIncrement   = "an increment was applied although it was reported as not delivered"
	strayIncrement     = "an increment was applied that was not sent to this counter"
	wrongCount         = "an acknowledged count is not that of the saved state"
	reorderedIncrement = "an increment was applied before one that was acknowledged earlier"
	staleToken         = "a later instance has no higher token"
	failedIncrement    = "an increment was applied although its handler failed"
	unsavedRead        = "a read has returned a state that was not saved"
	staleRead          = "a reply without a save lacks an increment that an earlier reply had"
)

// checkCounter compares the calls of one counter with the numbers of the increments that its last
// state has. It returns the first finding, or "".
//
// A counter saves each increment before it replies, so docs/reference/entities.md makes the
// increments linearizable even while two instances overlap. An indeterminate increment is applied
// at most once, at any time after its begin.
func checkCounter(calls []*increment, applied []int) string {
	finding, culprit := findViolation(calls, applied)
	if finding == "" {
		finding, culprit = findWrongRead(calls, applied)
	}
	if finding == "" {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%s: %v\nthe state is %v\n", finding, culprit, applied)
	for _, i := range calls {
		fmt.Fprintln(&text, i)
	}
	return text.String()
}

func findViolation(calls []*increment, applied []int) (finding string, culprit any) {
	byNumber, counts := make(map[int]*increment), make(map[int]int)
	for _, i := range calls {
		byNumber[i.Number] = i
	}
	for index, number := range applied {
		switch i := byNumber[number]; {
		case i == nil, i.isRead():
			return strayIncrement, number
		case counts[number] != 0:
			return repeatedIncrement, i
		case i.Then == batching.Fail:
			return failedIncrement, i
		case i.outcome == refused:
			return refusedIncrement, i
		}
		counts[number] = index + 1
	}
	for _, i := range calls {
		if i.outcome == found && !i.isRead() && counts[i.Number] == 0 {
			return lostIncrement, i
		}
	}
	var latestBegin int64
	var previous agent.Receipt
	for _, number := range applied {
		i := byNumber[number]
		latestBegin = max(latestBegin, i.begin)
		switch r := i.receipt; {
		case i.outcome != found:
			continue
		case r.Count != counts[number]:
			return wrongCount, i
		case i.end < latestBegin:
			return reorderedIncrement, i
		case r.Token < previous.Token, r.Token == previous.Token && r.Node != previous.Node:
			return staleToken, i
		}
		previous = i.receipt
	}
	return "", nil
}

// findWrongRead checks that the replies without a save are linearizable too. A rejection has only
// its count.
func findWrongRead(calls []*increment, applied []int) (finding string, culprit any) {
	for _, read := range calls {
		if !read.isRead() || read.outcome != found {
			continue
		}
		count := read.receipt.Count
		if count > len(applied) || read.Then != batching.Reject && !slices.Equal(read.receipt.Numbers, applied[:count]) {
			return unsavedRead, read
		}
		isNewer := func(i *increment) bool { return i.outcome == found && i.end < read.begin && i.receipt.Count > count }
		if slices.ContainsFunc(calls, isNewer) {
			return staleRead, read
		}
	}
	return "", nil
}
