package dist

import (
	"testing"

	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/term"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

var (
	somePid = etf.Pid{Node: "p@h", ID: 5, Creation: 6}
	someRef = etf.Ref{Node: "p@h", Creation: 6, ID: [5]uint32{1, 2, 3}}
	longRef = etf.Ref{Node: "p@h", Creation: 6, ID: [5]uint32{1, 2, 3, 4, 0}}
)

func encoded(t testing.TB, v any) []byte {
	t.Helper()
	b, err := term.Encode(v)
	require.NoError(t, err)
	return b
}

// bare returns a connection without a socket.
func bare() *connection { return &connection{wire: &Wire{}} }

func TestDecodeBuildsGenServerEnvelopes(t *testing.T) {
	request := etf.Tuple{etf.Atom("put"), []byte("key"), term.Map{{Key: []byte("k"), Value: etf.ListImproper{1, 2}}}}
	raw := Raw(encoded(t, request))
	alias := etf.ListImproper{etf.Atom("alias"), longRef}
	for name, c := range map[string]struct{ sent, want any }{
		"call":           {etf.Tuple{genCall, etf.Tuple{somePid, someRef}, request}, etf.Tuple{genCall, etf.Tuple{somePid, someRef}, raw}},
		"call by alias":  {etf.Tuple{genCall, etf.Tuple{somePid, alias}, request}, etf.Tuple{genCall, etf.Tuple{somePid, etf.List{etf.Atom("alias"), longRef}}, raw}},
		"cast":           {etf.Tuple{genCast, request}, etf.Tuple{genCast, raw}},
		"reply":          {etf.Tuple{someRef, request}, etf.Tuple{someRef, raw}},
		"binary":         {[]byte("bytes"), []byte("bytes")},
		"call of binary": {etf.Tuple{genCast, []byte("b")}, etf.Tuple{genCast, Raw(encoded(t, []byte("b")))}},
		"anything":       {request, raw},
		"broken call":    {etf.Tuple{genCall, 1, 2}, Raw(encoded(t, etf.Tuple{genCall, 1, 2}))},
		"any tag":        {etf.Tuple{genCall, etf.Tuple{somePid, 1}, 2}, etf.Tuple{genCall, etf.Tuple{somePid, wrapTag([]byte{97, 1})}, Raw{131, 97, 2}}},
		"three of cast":  {etf.Tuple{genCast, 1, 2}, Raw(encoded(t, etf.Tuple{genCast, 1, 2}))},
		"empty tuple":    {etf.Tuple{}, Raw(encoded(t, etf.Tuple{}))},
	} {
		t.Run(name, func(t *testing.T) {
			for _, owned := range []bool{false, true} {
				b := encoded(t, c.sent)
				got, err := bare().decode(payload{b: b, owned: owned})
				require.NoError(t, err)
				if !owned {
					clear(b) // the reader's buffer is used again
				}
				require.Equal(t, c.want, got)
			}
		})
	}
}

// It covers each kind of call that Erlang makes, with the reply as gen.Server builds it.
func TestCallTagsRoundTrip(t *testing.T) {
	alias := etf.ListImproper{etf.Atom("alias"), someRef}
	for name, c := range map[string]struct{ tag, monitor, alias any }{
		"call":                {alias, someRef, someRef},
		"local call":          {longRef, longRef, etf.Ref{}},
		"multi_call":          {etf.ListImproper{alias, longRef}, longRef, someRef},
		"multi_call, 25":      {etf.Tuple{someRef, etf.Atom("p@h")}, etf.Ref{}, etf.Ref{}},
		"a program's own tag": {etf.List{1, 2, 300}, etf.Ref{}, etf.Ref{}},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := bare().decode(payload{b: encoded(t, etf.Tuple{genCall, etf.Tuple{somePid, c.tag}, 1})})
			require.NoError(t, err)
			tag := got.(etf.Tuple)[1].(etf.Tuple)[1]
			if l, ok := tag.(etf.List); ok { // gen.Server replies with an improper list
				tag = etf.ListImproper(l)
			}
			reply := etf.Tuple{tag, etf.Atom("ok")}
			b, err := appendTerm([]byte{131}, reply, 0)
			require.NoError(t, err)
			require.Equal(t, encoded(t, etf.Tuple{c.tag, etf.Atom("ok")}), b)
			monitor, to := replyTo(reply)
			require.Equal(t, []any{c.monitor, c.alias}, []any{monitor, to})
		})
	}
}

// A peer must not be able to smuggle invalid bytes into a reply through a reference.
func TestForgedTagIsNotSentVerbatim(t *testing.T) {
	for _, tag := range []string{"", "\x01", "a", "jj"} {
		_, err := appendTerm([]byte{131}, etf.Tuple{wrapTag([]byte(tag)), 1}, 0)
		require.ErrorIs(t, err, ext.ErrAtom, "%q", tag)
	}
}

func TestPlainConvertsOnlyPlainMessages(t *testing.T) {
	l := bare()
	l.wire.opts.Plain = func(raw Raw) (any, error) { return term.Decode(raw) }
	got, err := l.decode(payload{b: encoded(t, etf.Tuple{etf.Atom("a"), []byte("b")})})
	require.NoError(t, err)
	require.Equal(t, etf.Tuple{etf.Atom("a"), []byte("b")}, got)
	got, err = l.decode(payload{b: encoded(t, etf.Tuple{genCast, 1})})
	require.NoError(t, err)
	require.Equal(t, etf.Tuple{genCast, Raw{131, 97, 1}}, got)
}

// TestAppendAgreesWithTheCodec compares the special cases with package term.
func TestAppendAgreesWithTheCodec(t *testing.T) {
	deep := etf.Tuple{etf.Tuple{etf.Tuple{etf.Tuple{etf.Tuple{1, someRef}}}}}
	for _, v := range []any{
		[]byte("x"), etf.Atom("a"), somePid, someRef, longRef, 1, "text", nil, true, etf.List{}, deep,
		etf.Tuple{genCall, etf.Tuple{somePid, someRef}, etf.Tuple{etf.Atom("get"), []byte("k")}},
		etf.Tuple{etf.ListImproper{etf.Atom("alias"), someRef}, etf.Atom("ok")},
		etf.ListImproper{1, 2}, term.Map{{Key: 1, Value: 2}},
	} {
		got, err := appendTerm([]byte{131}, v, 0)
		require.NoError(t, err)
		require.Equal(t, encoded(t, v), got, "%#v", v)
	}
	got, err := appendTerm([]byte("head\x83"), etf.Tuple{genCast, Raw(encoded(t, []byte("inner")))}, 0)
	require.NoError(t, err)
	require.Equal(t, append([]byte("head"), encoded(t, etf.Tuple{genCast, []byte("inner")})...), got)
	got, err = appendTerm([]byte{131}, etf.Alias(longRef), 0)
	require.NoError(t, err)
	require.Equal(t, encoded(t, longRef), got)
}

func TestAppendRejectsInvalidTerms(t *testing.T) {
	for _, v := range []any{Raw{}, Raw{131}, Raw{131, 106, 106}, Raw{1, 2}, make(chan int), etf.Tuple{Raw{131, 1}}} {
		_, err := appendTerm([]byte{131}, v, 0)
		require.Error(t, err, "%#v", v)
	}
}

func TestBinaryCostsOneCopy(t *testing.T) {
	l, b := bare(), encoded(t, make([]byte, 1000))
	require.LessOrEqual(t, testing.AllocsPerRun(100, func() {
		if _, err := l.decode(payload{b: b}); err != nil {
			t.Fatal(err)
		}
	}), 2.0, "the bytes, and the interface that holds them")
	out := make([]byte, 0, 2000)
	require.Zero(t, testing.AllocsPerRun(100, func() { out, _ = appendTerm(out[:1], Raw(b), 0) })-1)
}

// FuzzDecode checks that a decoded message is sent on unchanged, and that only whole
// terms reach a process.
func FuzzDecode(f *testing.F) {
	for _, v := range []any{
		[]byte("x"), 1, etf.Tuple{genCast, 1}, etf.Tuple{someRef, etf.Atom("ok")},
		etf.Tuple{genCall, etf.Tuple{somePid, someRef}, etf.List{1, "a"}},
		etf.Tuple{genCall, etf.Tuple{somePid, etf.ListImproper{etf.Atom("alias"), longRef}}, 1.5},
	} {
		f.Add(encoded(f, v))
	}
	f.Add([]byte{131, 80, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		first, err := bare().decode(payload{b: append([]byte(nil), b...)})
		second, err2 := bare().decode(payload{b: append([]byte(nil), b...), owned: true})
		require.Equal(t, err == nil, err2 == nil)
		require.Equal(t, first, second)
		if err != nil {
			return
		}
		if v, ok := first.(etf.Tuple); ok {
			require.NoError(t, checkIncoming(v[len(v)-1].(Raw)))
		}
		again, err := appendTerm([]byte{131}, first, 0)
		if tuple, ok := first.(etf.Tuple); err != nil || ok && tuple[0] == genCall {
			return // a name that is no UTF-8, a kind that others may not know, or a tag that gen.Server knows as a list
		}
		third, err := bare().decode(payload{b: again})
		require.NoError(t, err)
		require.Equal(t, first, third)
	})
}
