package term_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

func inEveryMode(v any) []any {
	return []any{v, termfmt.Text{Value: v}, termfmt.OldText{Value: v}, termfmt.Elixir{Value: v}}
}

func TestTypedContainersEncodeAsUntypedOnes(t *testing.T) {
	values := append(inEveryMode("a"), samples...)
	for seed := range uint64(500) {
		g := generator{rand.New(rand.NewPCG(seed, 1))}
		values = append(values, g.value(reflect.SliceOf(g.newType(2))).Interface())
	}
	for _, v := range values {
		r := reflect.ValueOf(v)
		typed := reflect.New(reflect.StructOf([]reflect.StructField{
			{Name: "Field", Type: r.Type()}, {Name: "List", Type: reflect.ArrayOf(1, r.Type())},
		}))
		typed.Elem().Field(0).Set(r)
		typed.Elem().Field(1).Index(0).Set(r)
		untyped := inEveryMode(term.Map{{Key: etf.Atom("Field"), Value: v}, {Key: etf.Atom("List"), Value: etf.List{v}}})
		for mode, wrapped := range inEveryMode(typed.Interface()) {
			want, wantErr := term.Encode(untyped[mode])
			got, err := term.Encode(wrapped)
			require.Equal(t, wantErr == nil, err == nil, "mode %d: %#v", mode, v)
			require.Equal(t, want, got, "mode %d: %#v", mode, v)
		}
	}
}

func TestEncodeNamesTheFaultInATypedValue(t *testing.T) {
	type shared struct {
		A, B int `etf:"a"`
	}
	type misnamed struct {
		A int `etf:"\xff"`
	}
	type ring struct{ Next *ring }
	cycle := new(ring)
	cycle.Next = cycle
	for want, v := range map[string]any{
		"term.Map at [a]: term: duplicate map key":    shared{},
		"etf.Atom at [key]: an atom must be UTF-8":    misnamed{},
		"*term_test.ring at ['Next']['Next']":         cycle,
		"float64 at [2][0]: Erlang floats are finite": map[int][]float64{1: nil, 2: {math.NaN()}, 3: {math.NaN()}},
		"time.Time at [0]: Time.MarshalText":          []time.Time{time.Unix(1<<40, 0)},
	} {
		_, err := term.Encode(v)
		require.ErrorContains(t, err, want)
	}
}

func TestDecodeIntoFillsFieldsInOrderOfDeclaration(t *testing.T) {
	raw, err := term.ParseStrictRaw(`#{'A' => x,'B' => x,'C' => 1,<<"C">> => x}`)
	require.NoError(t, err)
	var v struct{ C, B, A int }
	require.ErrorContains(t, term.DecodeInto(raw, &v), "field B")
	require.Equal(t, 1, v.C)
}

// buffered points into itself after UnmarshalText.
type buffered struct {
	buffer [8]byte
	text   []byte
}

func (b *buffered) UnmarshalText(text []byte) error {
	b.text = append(b.buffer[:0], text...)
	return nil
}

func TestMapValuesAreUnmarshaledIntoSeparateVariables(t *testing.T) {
	raw, err := term.ParseStrictRaw(`#{1 => [#{'B' => <<"a">>}],2 => [#{'B' => <<"b">>}]}`)
	require.NoError(t, err)
	var m map[int][1]struct{ B buffered }
	require.NoError(t, term.DecodeInto(raw, &m))
	require.Equal(t, "a", string(m[1][0].B.text))
}

type orderLine struct {
	ID         string
	Qty, Price int
}

const stateElements = 80

// state is a typical state of an entity, and the allocations that decoding needs per element.
type state struct {
	value       any
	allocations float64
}

func states() map[string]state {
	lines, byID := make([]orderLine, stateElements), make(map[string]*orderLine)
	for i := range lines {
		lines[i] = orderLine{fmt.Sprintf("sku-%012d", i), 2, 1999}
		byID[lines[i].ID] = &lines[i]
	}
	return map[string]state{"slice": {lines, 1}, "map": {byID, 3}, "times": {make([]time.Time, stateElements), 2}}
}

func TestConversionsAllocateLittleBesidesTheirResults(t *testing.T) {
	const overhead = stateElements / 4 // the race detector drops pooled buffers
	for name, s := range states() {
		for _, v := range inEveryMode(s.value) {
			var raw []byte
			var err error
			encoding := testing.AllocsPerRun(100, func() { raw, err = term.Encode(v) })
			require.NoError(t, err)
			require.Less(t, encoding, float64(overhead), "%s in %T", name, v)
			target := reflect.New(reflect.TypeOf(s.value)).Interface()
			decoding := testing.AllocsPerRun(100, func() { err = term.DecodeInto(raw, target) })
			require.NoError(t, err)
			require.Less(t, decoding, overhead+stateElements*s.allocations, "%s in %T", name, v)
		}
	}
}

func BenchmarkStates(b *testing.B) {
	for name, s := range states() {
		raw, err := term.Encode(s.value)
		require.NoError(b, err)
		target := reflect.New(reflect.TypeOf(s.value)).Interface()
		for what, f := range map[string]func() error{
			"Encode":     func() error { _, err := term.Encode(s.value); return err },
			"DecodeInto": func() error { return term.DecodeInto(raw, target) },
			"Valid":      func() error { return term.Valid(raw) },
		} {
			b.Run(what+"/"+name, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					require.NoError(b, f())
				}
			})
		}
	}
}
