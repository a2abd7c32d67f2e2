package linear

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Op is a call on a key with a known effect: it read a value, put one, or found nothing.
type Op struct {
	// Call is printed if the act is at fault.
	Call fmt.Stringer
	// Value is the value that was read or put, "" if nothing was found. No two puts of a
	// key have the same value.
	Value  paxos.Value
	Create bool // this call put the value
	// Begin and End are positions in the order of all beginnings and ends; End is Open if
	// it is not known. BeginAt and EndAt are times.
	Begin, End     uint64
	BeginAt, EndAt int64
}

// Open is the End of an act that may take effect at any time after its beginning. Never
// is a time that never comes.
const (
	Open  = math.MaxUint64
	Never = math.MaxInt64
)

// Written is a value that some client saw.
type Written struct {
	Value paxos.Value
	Rev   paxos.Rev
	// Erasable is the earliest time at which it may be erased.
	Erasable int64
}

// Check decides in about linear time whether a history is linearizable. It returns what is
// wrong, or "". The acts are in the order of their beginnings, the values in that of their
// revs.
//
// The revs of a key only grow, so the order of the values is known: value i has place 2i+1,
// and an act that found nothing has an even place, between two values. An act of a value has
// that value's place. An act that found nothing gets the first place that is possible, which
// leaves the most room for later acts. The history is linearizable exactly if, for each act,
// no act with a higher place ended before it began, all values up to its place had begun to
// be put before it ended, and all values below its place could be erased before it ended.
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
		if i > 0 {
			goneAt[i] = max(goneAt[i], goneAt[i-1])
		}
	}
	for _, a := range ops {
		if a.Create {
			putAt[position[string(a.Value)]/2] = a.Begin
		}
	}
	for i := 1; i < len(putAt); i++ {
		putAt[i] = max(putAt[i], putAt[i-1])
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
		}
		taken[i] = p
		switch {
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
