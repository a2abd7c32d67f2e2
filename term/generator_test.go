package term_test

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net"
	"net/netip"
	"reflect"
	"strconv"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

type (
	label string
	level uint8
	// Quoted and sealed marshal as values, and byPointer only through a pointer.
	Quoted    string
	sealed    struct{ text string }
	byPointer string
	Base      struct{ ID int }
	derived   struct {
		*Base
		time.Time
		ID string
	}
)

func (q Quoted) MarshalETF() ([]byte, error) { return strconv.AppendQuote(nil, string(q)), nil }

func (q *Quoted) UnmarshalETF(b []byte) error {
	s, err := strconv.Unquote(string(b))
	*q = Quoted(s)
	return err
}

func (s sealed) MarshalETF() ([]byte, error)     { return Quoted(s.text).MarshalETF() }
func (s *sealed) UnmarshalETF(b []byte) error    { return (*Quoted)(&s.text).UnmarshalETF(b) }
func (p *byPointer) MarshalETF() ([]byte, error) { return Quoted(*p).MarshalETF() }
func (p *byPointer) UnmarshalETF(b []byte) error { return (*Quoted)(p).UnmarshalETF(b) }

// samples are the values of the types from which a generator builds others.
var samples = []any{
	true, false, 0, 97, 300, int8(-128), int16(-1), 'é', int64(math.MinInt64), uint(1), byte(255),
	uint16(256), uint32(math.MaxUint32), uint64(math.MaxUint64), level(3), time.Hour,
	float32(0.1), float32(math.MaxFloat32), 0.0, math.SmallestNonzeroFloat64,
	big.Int{}, *big.NewInt(7), *new(big.Int).Lsh(big.NewInt(-1), 100),
	"", "a", "é日", "\xff", label(""), label("é\xff"), etf.String("a"), etf.String("\xff"),
	etf.Atom(""), etf.Atom("é"), etf.Atom("true"),
	etf.Charlist(""), etf.Charlist("é"), etf.Charlist("Ã©"), etf.Charlist("é日"),
	[]byte(nil), []byte{255}, json.RawMessage(nil), json.RawMessage(`{}`), net.IPv4(10, 0, 0, 1),
	time.Time{}, time.Unix(1e9, 5).UTC(), netip.Addr{}, netip.MustParseAddr("::1"),
	Quoted("a"), sealed{"a"}, byPointer("a"), derived{}, derived{Base: &Base{1}, ID: "a"},
	[2]int{1, 300}, etf.Tuple{}, etf.Tuple{1, "a"}, etf.List{1, 2}, etf.List{nil},
	etf.ListImproper{}, etf.ListImproper{1}, etf.ListImproper{etf.Tuple{1, 2}},
	etf.ListImproper{1, 2}, etf.ListImproper{1, "a"}, etf.ListImproper{300, etf.List{2}},
	term.Map{}, term.Map{{Key: "a", Value: 1}}, etf.Map{"": 1, "a": 2},
	term.Raw{131, 97, 1}, term.Raw{131, 106}, term.Raw{131, 109, 0, 0, 0, 1, 7},
	etf.Pid{}, etf.Pid{Node: "a@b", ID: 1 << 40, Creation: 3},
	etf.Ref{}, etf.Ref{Node: "a@b", ID: [5]uint32{1, 2, 3, 4}}, etf.Alias{Node: "a@b", ID: [5]uint32{1}},
	etf.Port{Node: "a@b", ID: math.MaxUint32, Creation: 1}, term.Port{Node: "a@b", ID: 1 << 40},
	term.Export{Module: "m", Function: "f", Arity: 1}, term.Bitstring{Bytes: []byte{128}, Bits: 1},
	term.Fun{Module: "m", Free: []any{1}},
	etf.Function{Module: "m", Arity: 1, Index: 2, Unique: [16]byte{3}, OldIndex: 4,
		OldUnique: math.MaxUint32, Pid: etf.Pid{Node: "a@b"}, FreeVars: []etf.Term{1}},
}

// generator builds random types and their values.
type generator struct{ *rand.Rand }

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

func (g generator) newType(depth int) reflect.Type {
	if depth == 0 {
		return reflect.TypeOf(pick(g, samples...))
	}
	switch g.IntN(8) {
	case 0:
		return pick(g, reflect.TypeFor[any](), reflect.TypeFor[etf.Term](), reflect.TypeFor[error]())
	case 1:
		return reflect.PointerTo(g.newType(depth - 1))
	case 2:
		return reflect.SliceOf(g.newType(depth - 1))
	case 3:
		return reflect.ArrayOf(g.IntN(3), g.newType(depth-1))
	case 4:
		key := g.newType(depth - 1)
		for !key.Comparable() {
			key = g.newType(depth - 1)
		}
		return reflect.MapOf(key, g.newType(depth-1))
	case 5, 6:
		fields := make([]reflect.StructField, g.IntN(4))
		for i := range fields {
			tag := pick[reflect.StructTag](g, "", "", "", "", "", "", `etf:"true"`, `etf:"é"`)
			fields[i] = reflect.StructField{Name: fmt.Sprint("F", i), Type: g.newType(depth - 1), Tag: tag}
		}
		return reflect.StructOf(fields)
	}
	return g.newType(0)
}

// value returns a value of type t. Its interfaces with methods are nil.
func (g generator) value(t reflect.Type) reflect.Value {
	var ofType []any
	for _, sample := range samples {
		if reflect.TypeOf(sample) == t {
			ofType = append(ofType, sample)
		}
	}
	if ofType != nil {
		return reflect.ValueOf(pick(g, ofType...))
	}
	v := reflect.New(t).Elem()
	switch kind := t.Kind(); {
	case kind == reflect.Struct:
		for i := range t.NumField() {
			v.Field(i).Set(g.value(t.Field(i).Type))
		}
	case kind == reflect.Array:
		for i := range t.Len() {
			v.Index(i).Set(g.value(t.Elem()))
		}
	case g.IntN(5) == 0: // nil
	case kind == reflect.Interface && t.NumMethod() == 0:
		v.Set(g.value(g.newType(1)))
	case kind == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		v.Elem().Set(g.value(t.Elem()))
	case kind == reflect.Slice:
		for range g.IntN(4) {
			v.Set(reflect.Append(v, g.value(t.Elem())))
		}
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range g.IntN(4) {
			insertIfHashable(v, g.value(t.Key()), g.value(t.Elem()))
		}
	}
	return v
}

// insertIfHashable recovers, because Value.Comparable is true for an empty array of any type.
func insertIfHashable(m, key, value reflect.Value) {
	defer func() { _ = recover() }()
	m.SetMapIndex(key, value)
}
