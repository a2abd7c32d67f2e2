package term

import (
	"bytes"
	"errors"
	"math/big"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// allocated returns how many bytes f allocates.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestNestedTermsTakeLinearSpace(t *testing.T) {
	const filler = "a,b,c,d,e,f,g,h"
	for name, around := range map[string][2]string{
		"lists":      {"[" + filler + ",", "]"},
		"tails":      {"[" + filler + "|", "]"},
		"tuples":     {"{" + filler + ",", "}"},
		"map values": {"#{b => {" + filler + "},aa => ", "}"},
		"map keys":   {"#{", " => {" + filler + "}}"},
	} {
		cost := func(depth int) uint64 {
			text := strings.Repeat(around[0], depth) + "[]" + strings.Repeat(around[1], depth)
			return allocated(func() {
				v, err := Parse(text)
				if err != nil {
					t.Fatalf("%s: %v", name, err)
				}
				Format(v)
			})
		}
		if small, large := cost(100), cost(1000); large > 20*small {
			t.Errorf("%s: 10 times the depth allocates %d times as much", name, large/small)
		}
	}
}

func TestMapsInKeysAreParsedInCanonicalOrder(t *testing.T) {
	v, err := Parse("#{{#{b => 1,a => #{d => 1,c => 2}}} => #{f => 1,e => 2},a => 1}")
	if err != nil {
		t.Fatal(err)
	}
	b, _ := Encode(v)
	if want, _ := Decode(b); !reflect.DeepEqual(v, want) {
		t.Errorf("parsed %v, decoded %v", v, want)
	}
	if _, err := Parse("#{#{a => 1,a => 2} => 1}"); !errors.Is(err, ErrSyntax) {
		t.Errorf("a duplicate key inside a key: %v", err)
	}
}

func TestParseReadsWhatEncodeAcceptsAtMaxDepth(t *testing.T) {
	for _, leaf := range []any{
		[]byte("a"), Bitstring{Bytes: []byte{128}, Bits: 1}, etf.List{}, "\x01\x02", "text", strings.Repeat("\x01", termfmt.MaxStringLen+1),
		etf.Pid{Node: "a@b"}, etf.Ref{Node: "a@b"}, Port{Node: "a@b"}, etf.Tuple{}, Map{}, etf.List{true}, etf.ListImproper{1, 2},
	} {
		v := leaf
		for range MaxDepth {
			v = etf.Tuple{v}
		}
		want, err := Encode(v)
		if err != nil {
			if !errors.Is(err, ErrTooDeep) {
				t.Errorf("%T: %v", leaf, err)
			}
			if _, err := Parse(strings.Repeat("{", MaxDepth) + Format(leaf) + strings.Repeat("}", MaxDepth)); err == nil {
				t.Errorf("%T: Parse accepts what Encode refuses", leaf)
			}
			continue
		}
		parsed, err := Parse(Format(v))
		if got, _ := Encode(parsed); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%T does not read back: %v", leaf, err)
		}
	}
}

func TestHugeIntegersArePrintedInBase16(t *testing.T) {
	one := big.NewInt(1)
	for _, c := range []struct {
		n      *big.Int
		begins string
	}{
		{new(big.Int).Lsh(one, maxDecimalBits-1), "2007066"},
		{new(big.Int).Lsh(one, maxDecimalBits), "16#1000"},
		{new(big.Int).Lsh(big.NewInt(-0xAB), 4*maxDigits), "-16#AB00"},
	} {
		text := Format(c.n)
		if !strings.HasPrefix(text, c.begins) {
			t.Errorf("%d bits are printed as %.10s, want %s", c.n.BitLen(), text, c.begins)
		}
		if v, err := Parse(text); err != nil || v.(*big.Int).Cmp(c.n) != 0 {
			t.Errorf("%d bits do not read back: %v", c.n.BitLen(), err)
		}
	}
}

func TestLongIntegersAreParsedInEveryBase(t *testing.T) {
	n := new(big.Int).Exp(big.NewInt(7), big.NewInt(30_011), nil)
	for base, prefix := range map[int]string{2: "2#", 8: "8#00", 10: "", 16: "16#", 36: "36#"} {
		if v, err := Parse(prefix + n.Text(base)); err != nil || v.(*big.Int).Cmp(n) != 0 {
			t.Errorf("base %d: wrong value, or %v", base, err)
		}
	}
}

// The HTTP server budgets its memory by the size of a term, whatever the shape.
func TestSmallElementsAreParsedAndFormattedWithoutGoValues(t *testing.T) {
	for _, element := range []string{"{{{{}}}}", "[[[[]]]]"} {
		text := "[" + strings.Repeat(element+",", 100_000) + "1]"
		var raw Raw
		var err error
		parsing := allocated(func() { raw, err = ParseStrictRaw(text) })
		if err != nil {
			t.Fatal(err)
		}
		var back string
		formatting := allocated(func() { back = FormatStrict(raw) })
		v, _ := ParseStrict(text)
		if want, _ := Encode(v); back != text || !bytes.Equal(raw, want) {
			t.Errorf("%s does not read back", element)
		}
		if limit := uint64(20 * len(text)); parsing > limit || formatting > limit {
			t.Errorf("%s: %d bytes take %d to parse, and %d to format", element, len(text), parsing, formatting)
		}
	}
}
