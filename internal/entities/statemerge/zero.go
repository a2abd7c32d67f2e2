package statemerge

import (
	"reflect"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// A raised version drops an unknown field whose value has no information. The field's type is not
// known, so a value in doubt counts as data.

// zeroTime is the text of the zero time.Time.
const zeroTime = "0001-01-01T00:00:00Z"

// isZero reports whether a decoded term is that of a zero value.
func isZero(stored any) bool {
	switch t := stored.(type) {
	case bool:
		return !t
	case int:
		return t == 0
	case float64:
		return t == 0
	case etf.Atom:
		return t == "" || t == "nil" || t == "undefined"
	case []byte:
		return len(t) == 0 || string(t) == zeroTime
	case term.Map:
		return len(t) == 0 || isZeroStruct(t)
	}
	return isEmptyList(stored)
}

// isZeroStruct reports whether a map has atoms as keys, and the zeros of several types as values.
// One kind of zero may be that of a set or of counters, whose keys are data.
func isZeroStruct(stored term.Map) bool {
	isData := func(p term.Pair) bool { return atomName(p.Key) == "" || !isZero(p.Value) }
	differs := func(p term.Pair) bool { return !reflect.DeepEqual(p.Value, stored[0].Value) }
	return !slices.ContainsFunc(stored, isData) && slices.ContainsFunc(stored, differs)
}

// mayBeRenamedPointer reports whether an unknown zero would load as a pointer other than nil, in a
// field that the stored struct lacks. fields is the result of split.
func (m *merger) mayBeRenamedPointer(p *position, fields term.Map, zero any) bool {
	for i, pair := range fields {
		if pair.Key != nil || p.field(i).class != pointer {
			continue
		}
		v := reflect.New(p.field(i).goType)
		raw, _ := term.Encode(zero) // it was decoded
		if m.mode.Decode(raw, v.Interface()) == nil && !v.Elem().IsNil() {
			return true
		}
	}
	return false
}
