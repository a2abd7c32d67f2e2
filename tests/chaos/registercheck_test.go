//go:build linux

package chaos

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/tests/support/linear"
)

// searchTime limits the search of porcupine, for all registers together.
const searchTime = 20 * time.Second

// The findings of checkRegisters, apart from strayValue.
const (
	deniedWrite     = "a write took effect although it reported that it did not"
	repeatedWrite   = "a write took effect twice"
	wrongEntry      = "a write replaced another entry than it expected"
	twoSuccessors   = "two writes replaced one entry"
	falseConflict   = "a write of the current rev reported changed"
	unorderedRevs   = "a later entry has no higher rev"
	notLinearizable = "not linearizable"
)

// checkRegisters checks that the calls on each key are those of a linearizable compare-and-swap
// register. It returns at most one finding for each key, with the calls on that key.
//
// A write with a definite result takes effect before it returns, or never. An indeterminate one may
// take effect at any later time: a put, a swap or an update has if some result lists it, and a
// delete may have.
//
// All keys get the check by the order of revs, which takes linear time. Porcupine's search also
// finds a key that is absent during a swap; unsearched is the number of keys for which it had no
// time left.
func checkRegisters(history []*operation, limit time.Duration) (findings []string, unsearched int) {
	end := time.Now().Add(limit)
	for _, calls := range byKey(history) {
		r := register{calls: calls, writes: make(map[string]*operation), values: make(map[*operation]string), revs: make(map[string]paxos.Rev)}
		finding := r.traceValues()
		var order []linear.Written
		if finding == "" {
			order, finding = r.orderValues()
		}
		if finding == "" {
			ops, verdict := r.effects(), linear.Unknown
			why := linear.Check(ops, order)
			if left := time.Until(end); why == "" && left > 0 {
				verdict = linear.Porcupine(ops, order, left)
			}
			if why != "" || verdict == linear.Illegal {
				finding = notLinearizable + ": " + cmp.Or(why, "porcupine finds no order")
			} else if verdict == linear.Unknown {
				unsearched++
			}
		}
		if finding != "" {
			findings = append(findings, finding+"\n"+listOperations(calls))
		}
	}
	return findings, unsearched
}

// byKey groups calls by their keys, each group in the order of invocation.
func byKey(history []*operation) map[string][]*operation {
	keys := make(map[string][]*operation)
	for _, o := range slices.SortedStableFunc(slices.Values(history), func(a, b *operation) int { return cmp.Compare(a.begin, b.begin) }) {
		keys[o.key] = append(keys[o.key], o)
	}
	return keys
}

// tookEffect reports whether a write has reported its success.
func (o *operation) tookEffect() bool {
	switch o.kind {
	case deleteOp:
		return o.outcome == absent && o.err == nil
	case putOp:
		return o.outcome == found && o.got == o.value
	}
	return o.outcome == found && o.kind != getOp
}

// split returns the value that a value replaced, "" for none, and the suffix of its write.
func split(value string) (over, suffix string) {
	i := max(0, strings.LastIndex(value, "."))
	return value[:i], value[i:]
}

// register is what the calls on one key show about its entries.
type register struct {
	calls []*operation
	// writes are the puts, swaps and updates, by their suffixes.
	writes map[string]*operation
	// values has the value that each write has created, if some result lists the write.
	values map[*operation]string
	// revs has the revs of the values that were returned. The others are only known as
	// predecessors.
	revs map[string]paxos.Rev
}

// traceValues attributes each returned value and its predecessors to their writes. It returns a
// finding, or "".
func (r *register) traceValues() string {
	for _, o := range r.calls {
		if o.value != "" {
			r.writes[o.value] = o
		}
	}
	for _, o := range r.calls {
		if o.outcome != found && o.outcome != changed {
			continue
		}
		rev, known := r.revs[o.got]
		switch {
		case known && rev != o.rev:
			return fmt.Sprintf("%s: %s, seen before with rev %s", repeatedWrite, o, rev)
		case o.outcome == changed && o.rev == o.target:
			return fmt.Sprintf("%s: %s", falseConflict, o)
		case o.got == "", o.tookEffect() && !strings.HasSuffix(o.got, o.value):
			return fmt.Sprintf("%s: %s", strayValue, o)
		}
		r.revs[o.got] = o.rev
		for value := o.got; value != ""; value, _ = split(value) {
			if finding := r.attribute(value); finding != "" {
				return fmt.Sprintf("%s; seen by %s", finding, o)
			}
		}
	}
	return ""
}

// attribute records that the last write in a value has created it. It returns a finding, or "".
func (r *register) attribute(value string) string {
	over, suffix := split(value)
	w := r.writes[suffix]
	switch other, known := r.values[w]; {
	case w == nil:
		return fmt.Sprintf("%s: %s", strayValue, value)
	case w.outcome != unknown && !w.tookEffect():
		return fmt.Sprintf("%s: %s", deniedWrite, w)
	case known && other != value:
		return fmt.Sprintf("%s: %s, as %s and %s", repeatedWrite, w, other, value)
	case w.kind != updateOp && over != w.over:
		return fmt.Sprintf("%s: %s", wrongEntry, w)
	}
	r.values[w] = value
	return ""
}

// orderValues returns the values in the order in which the key had them, or a finding.
func (r *register) orderValues() (order []linear.Written, finding string) {
	successors, erasable := make(map[string]*operation), make(map[string]int64)
	for _, o := range slices.Backward(r.calls) {
		over, _ := split(r.values[o])
		if o.kind == deleteOp && o.outcome == unknown {
			erasable[o.over] = o.begin
		} else if o.kind == deleteOp && o.tookEffect() {
			over = o.over
		}
		if other := successors[over]; other != nil && over != "" {
			return nil, fmt.Sprintf("%s: %s and %s", twoSuccessors, o, other)
		}
		successors[over] = o
	}
	// The last value before each delete was returned, so its rev is known and orders the values
	// that led to it.
	last := make(map[string]paxos.Rev)
	for returned, rev := range r.revs {
		if next := successors[returned]; next == nil || next.kind == deleteOp {
			for value := returned; value != ""; value, _ = split(value) {
				last[value] = rev
			}
		}
	}
	var highest paxos.Rev
	for _, value := range slices.SortedFunc(maps.Keys(last), func(a, b string) int { return cmp.Or(last[a].Compare(last[b]), len(a)-len(b)) }) {
		if rev, known := r.revs[value]; known && rev.Compare(highest) <= 0 {
			return nil, fmt.Sprintf("%s: %s has rev %s, after %s", unorderedRevs, value, rev, highest)
		} else if known {
			highest = rev
		}
		order = append(order, linear.Written{Value: paxos.Value(value), Erasable: cmp.Or(erasable[value], linear.Never)})
	}
	return order, ""
}

// effects returns the calls with a known effect. A swap or a delete that found another entry, or
// none, is a read.
func (r *register) effects() (ops []linear.Op) {
	for _, o := range r.calls {
		op := linear.Op{Call: o, Value: paxos.Value(o.got), Begin: uint64(o.begin), End: uint64(o.end), BeginAt: o.begin, EndAt: o.end}
		switch value, wrote := r.values[o]; {
		case wrote:
			over, _ := split(value)
			op.Value, op.Over, op.Create = paxos.Value(value), paxos.Value(over), true
			if o.outcome == unknown {
				op.End, op.EndAt = linear.Open, linear.Never
			}
		case o.tookEffect():
			op.Over = paxos.Value(o.over)
		case o.outcome == unknown, o.outcome == refused:
			continue
		case o.kind == putOp:
			// To a put, the key may look held for a round trip longer: see "Delays of an
			// erasure" in docs/internals/protocol.md.
			continue
		}
		ops = append(ops, op)
	}
	return ops
}
