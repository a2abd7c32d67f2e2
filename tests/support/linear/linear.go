package linear

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Op is a call on a key with a known effect: it read a value, put one, swapped or deleted one, or
// found nothing.
type Op struct {
	// Call describes the operation in the report of a violation.
	Call fmt.Stringer
	// Value is the value that was read or put, "" if nothing was found. No two puts of a
	// key have the same value.
	Value  paxos.Value
	Create bool // this call put the value
	// Over is the value that a successful swap (with Create) or delete (without a Value) replaced.
	Over paxos.Value
	// Begin and End are positions in the total order of all invocations and responses; End is Open
	// if there was no response. BeginAt and EndAt are the corresponding times.
	Begin, End     uint64
	BeginAt, EndAt int64
}

// Open is the End of an operation that may take effect at any time after its invocation. Never is a
// time that is never reached.
const (
	Open  = math.MaxUint64
	Never = math.MaxInt64
)

// Written is a value that some client observed.
type Written struct {
	Value paxos.Value
	Rev   paxos.Rev
	// Erasable is the earliest time at which it may be erased.
	Erasable int64
}

// Check checks in about linear time whether a history is linearizable. It returns a description of
// the first violation, or "". ops must be sorted by Begin, and values by rev.
//
// The revs of a key only grow, so the order of the values is known: value i has position 2i+1, and
// an operation that found nothing has an even position, between two values. An operation that read
// or put a value has that value's position. One that found nothing gets the lowest possible
// position, which constrains later operations least. The history is linearizable if and only if,
// for each operation, no operation with a higher position returned before its invocation, the puts
// of all values up to its position were invoked before it returned, and all values below its
// position were erasable before it returned. A swap or a delete must directly follow the value that
// it replaced; only Porcupine detects two deletes of one value.
func Check(ops []Op, values []Written) string {
	position := make(map[string]int, len(values))
	for i, v := range values {
		position[string(v.Value)] = 2*i + 1
	}
	// putAt[i] is when the puts of all values up to i had begun; goneAt[i] is the
	// earliest time at which all values up to i may be erased.
	putAt, goneAt := make([]uint64, len(values)), make([]int64, len(values))
	for i := range values {
		putAt[i] = Open
		goneAt[i] = values[i].Erasable
	}
	for _, a := range ops {
		if a.Create {
			putAt[position[string(a.Value)]/2] = a.Begin
		}
		if i := position[string(a.Over)] / 2; a.Over != "" {
			goneAt[i] = min(goneAt[i], a.BeginAt)
		}
	}
	for i := 1; i < len(putAt); i++ {
		putAt[i], goneAt[i] = max(putAt[i], putAt[i-1]), max(goneAt[i], goneAt[i-1])
	}
	byEnd, taken := make([]int, len(ops)), make([]int, len(ops))
	for i := range ops {
		byEnd[i] = i
	}
	slices.SortFunc(byEnd, func(i, j int) int { return cmp.Compare(ops[i].End, ops[j].End) })
	floor, floorBy, next := 0, Op{}, 0
	for i, a := range ops {
		for next < len(byEnd) && ops[byEnd[next]].End < a.Begin {
			if ended := byEnd[next]; taken[ended] > floor {
				floor, floorBy = taken[ended], ops[ended]
			}
			next++
		}
		p := floor + floor%2
		if a.Value != "" {
			p = position[string(a.Value)]
		} else if a.Over != "" {
			p = position[string(a.Over)] + 1
		}
		taken[i] = p
		switch {
		case a.Over != "" && (position[string(a.Over)] < floor || a.Create && p != position[string(a.Over)]+2):
			return fmt.Sprintf("%s, when %s was not the value", a.Call, a.Over)
		case p < floor:
			return fmt.Sprintf("%s, after %s", a.Call, floorBy.Call)
		case p > 0 && a.End < putAt[(p-1)/2]:
			return fmt.Sprintf("%s, before the values up to its own were put", a.Call)
		case p > 1 && a.EndAt < goneAt[p/2-1]:
			return fmt.Sprintf("%s, before a value below could be erased (%d)", a.Call, goneAt[p/2-1])
		}
	}
	return ""
}
