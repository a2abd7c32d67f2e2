package entitykey_test

import (
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

func TestHintValueKeepsFailure(t *testing.T) {
	failure := entitykey.Failure{Failures: 300, Error: "no image", FailedAt: 1 << 41, Node: "a@host"}
	later := append(failure.HintValue().(term.Map), term.Pair{Key: etf.Atom("later"), Value: 1})
	for _, value := range []etf.Term{failure.HintValue(), later} {
		parsed, isFailing := entitykey.ParseHintValue(encoded(t, value))
		require.True(t, isFailing)
		require.Equal(t, failure, parsed)
	}
	for _, value := range []etf.Term{entitykey.Failure{}.HintValue(), term.Map{{Key: etf.Atom("failures"), Value: -1}}, "text"} {
		parsed, isFailing := entitykey.ParseHintValue(encoded(t, value))
		require.False(t, isFailing)
		require.Zero(t, parsed)
	}
}

func TestErrorTextEndsBeforeCutCharacter(t *testing.T) {
	prefix := strings.Repeat("x", entitykey.MaxErrorBytes-1)
	require.Equal(t, prefix, entitykey.ErrorText(prefix+"é"))
}

func TestOriginOfMessageAppliesOnlyToItsFailure(t *testing.T) {
	m := entitykey.Message{Request: encoded(t, 1), Failures: 2, Error: "no image"}
	m.SetOrigin(1<<41, "a@host")
	m, err := entitykey.ParseMessage(m.Ticket, encoded(t, m.Value()))
	require.NoError(t, err)
	require.Equal(t, entitykey.Failure{Failures: 2, Error: "no image", FailedAt: 1 << 41, Node: "a@host"}, m.LastFailure())

	m.Failures, m.Error = 3, "no disk" // as a host of release 0.6 does
	require.Equal(t, entitykey.Failure{Failures: 3, Error: "no disk"}, m.LastFailure())
}
