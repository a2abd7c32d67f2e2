package term

import (
	"encoding"
	"math"
	"reflect"
	"strconv"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// reflected appends r by the plan of its type. It follows ergo's rules for unregistered types, and
// also accepts named types of the basic kinds, which ergo rejects. The common paths avoid
// r.Interface, which allocates.
func (e *encoder) reflected(r reflect.Value, p *plan, depth int) error {
	kind := r.Kind()
	if kind == reflect.Pointer && r.IsNil() {
		e.null()
		return nil
	}
	switch {
	case p.rule == byKind:
	case p.rule == byValue:
		return e.value(r.Interface(), depth)
	case p.rule == byMarshaler:
		return appendMarshaled(e, r.Interface().(etf.Marshaler), etf.Marshaler.MarshalETF)
	case p.rule == asAtom:
		return e.atom(etf.Atom(r.String()))
	case p.rule == asBinary, p.rule == asNamedBytes && e.binaries && !e.lists:
		return e.binary(r.Bytes())
	}
	switch kind {
	case reflect.Bool:
		e.b = termfmt.AppendAtom(e.b, strconv.FormatBool(r.Bool()))
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		e.b = termfmt.AppendInt(e.b, r.Int())
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		e.b = termfmt.AppendUint(e.b, r.Uint())
	case reflect.Float32, reflect.Float64:
		return e.float(r)
	case reflect.String:
		return e.str(r.String(), depth)
	default:
		return e.composite(r, p, depth)
	}
	return nil
}

func (e *encoder) float(r reflect.Value) error {
	f := r.Float()
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return refuse(r.Interface(), "Erlang floats are finite")
	}
	e.b = termfmt.AppendFloat(e.b, f)
	return nil
}

func (e *encoder) composite(r reflect.Value, p *plan, depth int) error {
	if depth >= MaxDepth {
		return tooDeep(p.goType)
	}
	switch r.Kind() {
	case reflect.Pointer:
		return e.reflected(r.Elem(), p.element, depth+1)
	case reflect.Slice, reflect.Array:
		return e.sequence(r.Len(), func(i int) error { return e.reflected(r.Index(i), p.element, depth+1) })
	case reflect.Map:
		return e.goMap(r, p, depth)
	case reflect.Struct:
		return e.structure(r, p, depth)
	}
	return refuse(r.Interface(), "unsupported kind "+r.Kind().String())
}

// structure appends a struct as a map whose keys are the field names, as atoms.
func (e *encoder) structure(r reflect.Value, p *plan, depth int) error {
	if p.unexported != "" {
		return e.opaque(r, p)
	}
	if p.keyFault != "" {
		return within(refuse(etf.Atom(""), p.keyFault), "[key]")
	}
	e.b = termfmt.AppendMapHeader(e.b, len(p.sorted))
	for i := range p.sorted {
		f := &p.sorted[i]
		if i > 0 && f.slot == p.sorted[i-1].slot {
			return duplicateKey(f.key)
		}
		e.b = append(e.b, f.key...)
		if err := e.reflected(r.Field(f.index), f.plan, depth+1); err != nil {
			return withinKey(err, rawOf(f.key))
		}
	}
	return nil
}

// opaque appends the text of a struct with unexported fields.
func (e *encoder) opaque(r reflect.Value, p *plan) error {
	if t, isTime := reflect.TypeAssert[time.Time](r); isTime {
		var buffer [len(time.RFC3339Nano)]byte
		if text, err := t.AppendText(buffer[:0]); err == nil { // MarshalText would allocate
			return e.binary(text)
		}
	}
	v := r.Interface()
	if text, ok := v.(encoding.TextMarshaler); ok {
		return appendMarshaled(e, text, encoding.TextMarshaler.MarshalText)
	}
	return refuse(v, "it has the unexported field "+p.unexported+", and no method MarshalText")
}
