package term

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

func TestSyntaxErrorsGivePositionAndExpectation(t *testing.T) {
	for _, c := range []struct {
		text            string
		line, column    int
		expected, found string
	}{
		{"", 1, 1, "a term", "the end"},
		{" % note", 1, 8, "a term", "the end"},
		{"{a, b", 1, 6, "',' or '}'", "the end"},
		{"[a, b}", 1, 6, "',', '|' or ']'", `"}"`},
		{"[a|b,c]", 1, 5, "']'", `","`},
		{"å b", 1, 3, "the end", `"b"`},
		{"{å,\n  B}", 2, 3, "variable", `"B"`},
		{"[end]", 1, 2, "reserved word", `"e"`},
		{"<0.1.2>", 1, 1, "#Pid<", `"<"`},
		{"#Ref<0.1.2.3>", 1, 6, "quote a NODE", `"0"`},
		{"#Pid<a@b.1.2>", 1, 6, "#Pid<", `"a"`},
		{"#Pid<a@b.1.2.4294967296>", 1, 6, "#Pid<", `"a"`},
		{"#Pid<a@b.1.2.+3>", 1, 6, "#Pid<", `"a"`},
		{"#Pid<'a'x.1.2.3>", 1, 6, "#Pid<", `"'"`},
		{"#Pid<a@b.1.2.3", 1, 15, "'>'", "the end"},
		{"#Ref<a@b.1:2:3:4:5:6.7>", 1, 6, "#Ref<", `"a"`},
		{"#Fun<m/0:AAAA>", 1, 6, "#Fun<", `"m"`},
		{"#Foo<1>", 1, 1, "a map", `"#"`},
		{"#{a => 1, a => 2}", 1, 11, "a key", `"a"`},
		{"#{[97] => 1, \"a\" => 2}", 1, 14, "a key", `"\""`},
		{"#{a := 1}", 1, 5, "'=>'", `":"`},
		{"'abc", 1, 1, "a closing '", "the end"},
		{`{"ab", "cd}`, 1, 8, `a closing "`, "the end"},
		{`"\x{110000}"`, 1, 4, "code", `"{"`},
		{"37#1", 1, 1, "2 to 36", `"3"`},
		{"2#9", 1, 3, "base 2", `"9"`},
		{"1.0e400", 1, 1, "64 bits", `"1"`},
		{"<<\"日\">>", 1, 3, "/utf8", `"\""`},
		{"<<1/native>>", 1, 4, "',' or '>>'", `"/"`},
		{"<<1, 1:16>>", 1, 6, binaryForms, `"1"`},
		{"<<300>>", 1, 3, binaryForms, `"3"`},
		{"\xff", 1, 1, "UTF-8 text", "16#FF"},
		{"'" + strings.Repeat("x", 256) + "'", 1, 1, "255 characters", `"'"`},
		{strings.Repeat("9", maxDigits+1), 1, 1, "1048576 digits", `"9"`},
		{"fun m:f", 1, 8, "'/'", "the end"},
	} {
		_, err := Parse(c.text)
		require.ErrorIs(t, err, ErrSyntax, c.text)
		var where *SyntaxError
		require.True(t, errors.As(err, &where))
		require.Equal(t, []int{c.line, c.column}, []int{where.Line, where.Column}, c.text)
		require.Contains(t, where.Expected, c.expected, c.text)
		require.Contains(t, where.Found, c.found, c.text)
		for _, part := range []string{fmt.Sprint("column ", c.column), where.Expected, where.Found} {
			require.ErrorContains(t, err, part, c.text)
		}
		require.Equal(t, c.line > 1, strings.Contains(err.Error(), fmt.Sprint("line ", c.line)), c.text)
	}
}

func TestParsePrefixReturnsRemainingText(t *testing.T) {
	for _, c := range []struct {
		text, rest string
		want       any
	}{
		{"a b c", "b c", etf.Atom("a")},
		{"  a  ", "", etf.Atom("a")},
		{"a.", "", etf.Atom("a")},
		{"a . % done", "", etf.Atom("a")},
		{"1.", "", 1},
		{"1 2", "2", 1},
		{`"k" "v"`, `"v"`, "k"},
		{`{"k" "v"} x`, "x", etf.Tuple{"kv"}},
		{"[1, 2] % note\n 3", "3", "\x01\x02"},
		{"#Pid<a@b.1.2.3> get", "get", etf.Pid{Node: "a@b", ID: 2<<32 | 1, Creation: 3}},
		{"+5s", "", nil},
		{"a.b", "", nil},
		{"a. b", "", nil},
		{`"k""v"`, "", nil},
		{"{a}{b}", "", nil},
		{"a,b", "", nil},
		{"", "", nil},
	} {
		v, rest, err := ParsePrefix(c.text)
		if c.want == nil {
			require.ErrorIs(t, err, ErrSyntax, c.text)
			require.Equal(t, c.text, rest)
			continue
		}
		require.NoError(t, err, c.text)
		require.Equal(t, c.want, v, c.text)
		require.Equal(t, c.rest, rest, c.text)
	}
}

// The text includes the process that created the closure.
func TestClosureRoundTripsAsText(t *testing.T) {
	f := Fun{
		Module: "a module", Arity: 3, Index: 9, Uniq: [16]byte{1, 2}, OldIndex: 4, OldUniq: -5,
		Pid: etf.Pid{Node: "a@b", ID: 1}, Free: []any{etf.Atom("x"), Map{{1, "2"}}},
	}
	text := Format(etf.Tuple{f})
	require.True(t, strings.HasPrefix(text, "{#Fun<'a module'/3:"), text)
	v, err := Parse(text)
	require.NoError(t, err)
	require.Equal(t, etf.Tuple{f}, v)

	_, err = Parse(strings.Replace(text, "/3:", "/2:", 1))
	require.ErrorIs(t, err, ErrSyntax)

	other := f
	other.Pid = etf.Pid{Node: "c@d", ID: 2}
	a, err := Key(f)
	require.NoError(t, err)
	b, err := Key(other)
	require.NoError(t, err)
	require.Equal(t, a, b)

	g := etf.Function{
		Module: f.Module, Arity: f.Arity, Index: f.Index, Unique: f.Uniq, OldIndex: 4, OldUnique: 0xfffffffb,
		Pid: f.Pid, FreeVars: []etf.Term{etf.Atom("x"), etf.Map{1: "2"}},
	}
	c, err := Key(g)
	require.NoError(t, err)
	require.Equal(t, a, c)
}

func TestFormatSortsMapsByKeyText(t *testing.T) {
	v, err := Parse(`#{b => 1, a => #{"x" => 1, 10 => 2, 2 => 3}, {a} => 4}`)
	require.NoError(t, err)
	require.Equal(t, `#{a => #{"x" => 1,10 => 2,2 => 3},b => 1,{a} => 4}`, Format(v))
}
