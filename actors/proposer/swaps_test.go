package proposer_test

import (
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// succeed returns the elements of a reply after its ok.
func (c lockClient) succeed(name etf.Atom, args ...etf.Term) etf.Tuple {
	c.t.Helper()
	reply := expect.Receive(c.t, "the reply", c.send(name, args...))
	require.Regexp(c.t, `^\{ok,`, term.Format(reply))
	return reply.(etf.Tuple)[1:]
}

func flags(names ...etf.Atom) (options etf.List) {
	options = etf.List{}
	for _, name := range names {
		options = append(options, name)
	}
	return options
}

func TestSwapRequests(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	kv := apptest.Handle(t, n)
	c := newLockClient(t, n, n)
	put := c.succeed("put", "k", 1, flags("mutable", "ties"))
	first := put[1]
	require.Equal(t, "[{mutable,true}]", term.Format(put[3]))
	swapped := c.succeed("swap", "k", first, 2, flags("since"))
	second := swapped[1]
	require.Equal(t, etf.Tuple{2, second, first}, swapped)
	require.Equal(t, swapped, c.succeed("put", "k", 3, flags("since")))

	changed := term.Format(etf.Tuple{etf.Atom("error"), etf.Tuple{etf.Atom("changed"), 2, second}})
	require.Equal(t, changed, c.call("swap", "k", first, 3, flags("why")))
	require.Equal(t, changed, c.call("delete", "k", first, flags()))
	third := c.succeed("swap", "k", second, 3, flags())[1]
	require.Equal(t, "{error,changed}", c.call("release", "k", second, flags()))
	require.Equal(t, "ok", c.call("delete", "k", third, flags()))
	require.Equal(t, "{error,not_found}", c.call("delete", "k", third, flags()))
	require.Equal(t, "{error,erased}", c.call("renew", "k", third, 1, flags()))

	until := time.Now().Add(time.Hour).UnixMilli()
	first = c.succeed("put", "k", 4, append(flags("rev", "mutable"), option("until", until)))[1]
	renewed := c.succeed("renew", "k", first, until+1, flags("ties"))
	require.Equal(t, term.Format(etf.List{option("until", until+1), option("prev", first), option("since", first)}), term.Format(renewed[2]))
	require.Equal(t, renewed[:2], c.succeed("renew", "k", first, until+1, flags()), "a repeated renewal changes nothing")
	require.Equal(t, "ok", c.call("release", "k", renewed[1], flags()))
	_, err := kv.Get(t.Context(), "k")
	require.ErrorIs(t, err, paxoskv.ErrNotFound)

	permanent := c.succeed("put", "k", 5, flags("rev"))[1]
	require.Equal(t, "{error,refused}", c.call("swap", "k", permanent, 6, flags()))
	require.Regexp(t, `^\{error,\{refused,<<".*permanent`, c.call("delete", "k", permanent, flags("why")))
	for _, bad := range []string{
		c.call("swap", "k", 1, 6, flags()), c.call("swap", "k", permanent, flags()), c.call("delete", "k", permanent, flags("mutable")),
		c.call("renew", "k", permanent, etf.Atom("soon"), flags("why")), c.call("put", "k", 1, etf.List{option("mutable", false)}),
	} {
		require.Regexp(t, `^\{error,\{bad_request,`, bad)
	}
}

// A client loses the reply to a swap or delete, and repeats the request.
func TestRepeatedChangeIsNotDenied(t *testing.T) {
	t.Parallel()
	n := apptest.Store(t)
	c := newLockClient(t, n, n)
	// attempts returns the options of two attempts, in consecutive windows.
	attempts := func() (first, second etf.List) {
		var clock [2]int64
		raw, err := term.Encode(c.succeed("ballot_clock", flags()))
		require.NoError(t, err)
		require.NoError(t, term.DecodeInto(raw, &clock))
		const length = 60_000_000
		from := max(clock[0], clock[1]) - 1
		window := etf.Tuple{from, from + length}
		return etf.List{option("window", window)}, etf.List{option("window", etf.Tuple{from + length, from + 2*length}), option("earlier", window)}
	}
	rev := c.succeed("put", "k", 1, flags("mutable", "rev"))[1]
	first, second := attempts()
	next := c.succeed("swap", "k", rev, 2, first)[1]
	require.Equal(t, "{error,undecidable}", c.call("swap", "k", rev, 2, second))
	next = c.succeed("swap", "k", next, 3, flags())[1]
	require.Equal(t, "{error,undecidable}", c.call("swap", "k", rev, 2, second), "also after a further swap")

	_, second = attempts()
	next = c.succeed("swap", "k", next, 4, second)[1] // the first attempt never arrived
	first, second = attempts()
	require.Equal(t, "ok", c.call("delete", "k", next, first))
	require.Equal(t, "{error,undecidable}", c.call("delete", "k", next, second))
	require.Equal(t, "{error,expired}", c.call("swap", "k", c.succeed("put", "k", 1, flags("mutable", "rev"))[1], 2, first))
}
