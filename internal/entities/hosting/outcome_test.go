package hosting

import (
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

// The BEAM hosts send and expect these terms; see docs/reference/entities.md.
func TestRepliesBetweenHosts(t *testing.T) {
	for text, o := range map[string]outcome{
		"{ok,<<131,97,7>>}":                  success(7),
		"{moved,#Pid<n@h.5.0.1>}":            {verdict: moved, owner: etf.Pid{Node: "n@h", ID: 5, Creation: 1}},
		`{error,{start_failed,<<"cause">>}}`: {verdict: startFailed, text: "cause"},
		"{error,unavailable}":                {verdict: unavailable},
		"{error,indeterminate}":              {verdict: indeterminate},
		"{error,busy}":                       {verdict: busy},
		"{error,ignore}":                     {verdict: ignored},
		"{error,too_large}":                  {verdict: tooLarge},
		"{error,bad_request}":                {verdict: badRequest},
	} {
		require.Equal(t, text, term.Format(o.term()))
		require.Equal(t, o, parseOutcome(o.term()))
		require.Equal(t, o, parseOutcome(encoded(o.term())))
	}
}

func TestUnknownReplyIsNeverRetried(t *testing.T) {
	for _, text := range []string{"ok", "{ok,7}", "{moved,x}", "{error,new_reason}", "{error,ok}", "{error,unavailable,1,2}"} {
		reply, err := term.Parse(text)
		require.NoError(t, err)
		require.Equal(t, outcome{verdict: indeterminate}, parseOutcome(encoded(reply)), text)
	}
}

func TestNewerHostOfNodeWinsPlacement(t *testing.T) {
	older, newer := owner{Pid: etf.Pid{Node: "n@h", ID: 9}, Token: 1}, owner{Pid: etf.Pid{Node: "n@h", ID: 8}, Token: 2}
	for _, ms := range []members{{{older, true, nil}, {newer, true, nil}}, {{newer, true, nil}, {older, true, nil}}} {
		require.Equal(t, newer.Pid, ms.place("id", anyVersion))
	}
	require.Zero(t, (&members{{older, false, nil}}).place("id", anyVersion))
}

func encoded(v any) term.Raw { return success(v).value }

func TestCauseReachesOnlyHostsThatAcceptIt(t *testing.T) {
	o := outcome{verdict: unavailable, cause: &longCallback{method: "fetch", age: 35 * time.Second}}
	require.Equal(t, "{error,unavailable}", term.Format(o.hostReply(false)))
	require.Equal(t, o, parseOutcome(encoded(o.hostReply(true))))
	require.ErrorIs(t, o.err(), ErrUnavailable)

	unknown := etf.Tuple{etf.Atom("error"), etf.Atom(busy), etf.Atom("later_cause")}
	require.Equal(t, outcome{verdict: busy}, parseOutcome(unknown))
}

func TestTextOfBadRequestReachesOnlyHostsThatAcceptCauses(t *testing.T) {
	o := outcome{verdict: badRequest, text: "unknown key a"}
	require.Equal(t, "{error,bad_request}", term.Format(o.hostReply(false)))
	require.Equal(t, o, parseOutcome(encoded(o.hostReply(true))))
	require.Equal(t, `{error,{bad_request,<<"unknown key a">>}}`, term.Format(o.term()))
	require.ErrorIs(t, o.err(), ErrBadRequest)
}
