//go:build linux

package chaos

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
)

// A ledger is a group of keys on which transactions and plain calls run together. The checker knows
// a value by the number of its write, and 0 stands for no value.
type ledgerKey int

// The keys of a ledger: three accounts whose sum is zero, two slots that come and go, a lease, and
// a state that only the holder of the lease writes.
const (
	firstAccount ledgerKey = 0
	firstSlot    ledgerKey = 3
	leaseKey     ledgerKey = 5
	stateKey     ledgerKey = 6
	ledgerKeys             = 7
)

const notSerializable = "not strictly serializable"

// An effect is a call on a ledger that may have succeeded: what it has observed or required, and
// what it has written.
type effect struct {
	name       string
	saw, wrote map[ledgerKey]int64
	begin, end int64
	// isUnknown marks an indeterminate call, which may take effect at any later time.
	isUnknown bool
}

func (e effect) String() string {
	return fmt.Sprintf("[%s, %s] %s saw %v, wrote %v, indeterminate: %v", seconds(e.begin), seconds(e.end), e.name, e.saw, e.wrote, e.isUnknown)
}

var ledgerModel = porcupine.Model{
	Init: func() any { return [ledgerKeys]int64{} },
	Step: func(state, input, _ any) (bool, any) {
		values, e := state.([ledgerKeys]int64), input.(effect)
		for key, write := range e.saw {
			if key == leaseKey && write == 0 { // it may expire at any time
				values[key] = 0
			}
			if values[key] != write {
				return e.isUnknown, state
			}
		}
		for key, write := range e.wrote {
			values[key] = write
		}
		return true, values
	},
}

// checkLedger returns a finding, or "" if the calls are strictly serializable.
func checkLedger(calls []effect, limit time.Duration) string {
	seen := make(map[int64]bool)
	for _, e := range calls {
		for _, write := range e.saw {
			seen[write] = true
		}
	}
	var operations []porcupine.Operation
	for _, e := range calls {
		end := e.end
		if e.isUnknown {
			isSeen, erases := false, false
			for _, write := range e.wrote {
				isSeen, erases = isSeen || write != 0 && seen[write], erases || write == 0
			}
			if !isSeen && !erases { // any order of the others is valid without it
				continue
			}
			end, e.isUnknown = math.MaxInt64, !isSeen
		}
		operations = append(operations, porcupine.Operation{Input: e, Call: e.begin, Return: end})
	}
	verdict := porcupine.CheckOperationsTimeout(ledgerModel, operations, limit)
	if verdict == porcupine.Ok {
		return ""
	}
	var lines []string
	for _, e := range slices.SortedFunc(slices.Values(calls), func(a, b effect) int { return int(a.begin - b.begin) }) {
		lines = append(lines, e.String())
	}
	return fmt.Sprintf("%s (the search ended as %s):\n%s", notSerializable, verdict, strings.Join(lines, "\n"))
}

func TestCheckerOfLedgers(t *testing.T) {
	type values = map[ledgerKey]int64
	const a, b = firstSlot, firstSlot + 1
	both := effect{wrote: values{a: 1, b: 1}, begin: 0, end: 10}
	unknown := effect{wrote: both.wrote, begin: 0, end: 1, isUnknown: true}
	read := func(at int64, key ledgerKey, write int64) effect {
		return effect{saw: values{key: write}, begin: at, end: at + 1}
	}
	leads := func(at, write int64) effect {
		return effect{saw: values{leaseKey: 0}, wrote: values{leaseKey: write}, begin: at, end: at + 1}
	}
	guarded := effect{saw: values{leaseKey: 1}, wrote: values{stateKey: 3}, begin: 2, end: 20}
	for name, c := range map[string]struct {
		calls   []effect
		isValid bool
	}{
		"reads around a commit":         {[]effect{both, read(2, a, 0), read(4, b, 1)}, true},
		"a part of a commit":            {[]effect{both, read(2, a, 1), read(4, b, 0)}, false},
		"a read before a finished one":  {[]effect{both, read(11, a, 0)}, false},
		"a late indeterminate commit":   {[]effect{unknown, read(2, a, 0), read(4, a, 1)}, true},
		"a part of that":                {[]effect{unknown, read(2, a, 1), read(4, b, 0)}, false},
		"a value of a failed commit":    {[]effect{read(2, a, 1)}, false},
		"a write before the successor":  {[]effect{leads(0, 1), guarded, leads(4, 2), read(6, stateKey, 3)}, true},
		"a write after its first read":  {[]effect{leads(0, 1), guarded, leads(4, 2), read(6, stateKey, 0)}, false},
		"a holder after its lease ends": {[]effect{leads(0, 1), read(2, leaseKey, 0), read(4, leaseKey, 1)}, false},
		"write skew": {[]effect{
			{saw: values{a: 0}, wrote: values{b: 1}, end: 10},
			{saw: values{b: 0}, wrote: values{a: 2}, end: 10},
		}, false},
	} {
		require.Equal(t, c.isValid, checkLedger(c.calls, time.Minute) == "", name)
	}
}
