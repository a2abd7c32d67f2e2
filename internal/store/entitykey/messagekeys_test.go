package entitykey_test

import (
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

func TestEachKeyOfTicketHasOneParser(t *testing.T) {
	ticket := entitykey.Ticket{Kind: "carts", ID: "alice", Position: entitykey.Position{At: 1 << 41, Count: 2}}
	keys := []etf.Term{ticket.Key(), ticket.RejectedKey(), ticket.TimerKey()}
	parsers := []func(term.Raw) (entitykey.Ticket, bool){entitykey.ParseMessageKey, entitykey.ParseRejectedKey, entitykey.ParseTimerKey}
	hasTag := []func([]byte) bool{entitykey.IsMessageKey, entitykey.IsRejectedKey, entitykey.IsTimerKey}
	for i, key := range keys {
		for j, parse := range parsers {
			parsed, ok := parse(encoded(t, key))
			require.Equal(t, i == j, ok)
			require.Equal(t, i == j, parsed == ticket)
			require.Equal(t, i == j, hasTag[j](encoded(t, key)))
		}
	}
}

func TestRetryUndoesRejection(t *testing.T) {
	m := entitykey.Message{Request: encoded(t, 1), Trace: []byte{1}}
	rejected := m.Rejected("closed", 1<<41, "a@host")
	stored, err := entitykey.ParseMessage(m.Ticket, encoded(t, rejected.Value()))
	require.NoError(t, err)
	require.Equal(t, entitykey.Failure{Failures: 1, Error: "closed", FailedAt: 1 << 41, Node: "a@host"}, stored.LastFailure())
	require.Equal(t, m, stored.Retried())
}

func TestRejectedMessageFitsIntoRoomOfPendingOne(t *testing.T) {
	m := entitykey.Message{Request: encoded(t, 1), RetryAt: 1 << 41, Failures: 255}
	pendingBytes := len(encoded(t, m.Value()))
	rejected := m.Rejected(strings.Repeat("x", entitykey.MaxErrorBytes), 1<<41, "a@host")
	value := encoded(t, rejected.ValueWithin(pendingBytes))
	require.Equal(t, len(encoded(t, m.Key()))+pendingBytes, len(encoded(t, m.RejectedKey()))+len(value))

	stored, err := entitykey.ParseMessage(m.Ticket, value)
	require.NoError(t, err)
	require.Equal(t, m.Request, stored.Request)
	require.Greater(t, len(stored.Error), 40)
}
