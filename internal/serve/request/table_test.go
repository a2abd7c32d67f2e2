package request

import (
	"slices"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Clients must not need the text of an error to recognize a node that lacks a request.
func TestNewRequestsHaveCapabilities(t *testing.T) {
	released := []etf.Atom{"put", "set", "swap", "renew", "delete", "delete_prefix", "release", "empty",
		"get", "pid", "node", "time_left", "keys", "info", "config",
		"lock", "try_lock", "unlock", "register", "unregister",
		"commit", "pause_commits", "resume_commits", "backup",
		"generation", "ballot_clock", "quorum_time", "buckets", "declare_emptiable", "raise_tokens", "promise_tokens"}
	for _, name := range released {
		require.NotNil(t, signatureOf(name), "the request %s was released", name)
	}
	for _, s := range requests {
		if !slices.Contains(released, s.name) {
			require.Contains(t, paxos.Supported(), s.capability, "the row of %s needs a capability", s.name)
		}
	}
	require.Equal(t, paxos.CapDeleteKey, DeleteKeyCall("k").Capability())
}

func TestErrorShowsTheFormOfEachRequest(t *testing.T) {
	_, unknown := Parse(tagged("erase", "k", etf.List{}), false)
	for _, s := range requests {
		require.ErrorContains(t, unknown, " "+string(s.name))
		_, err := Parse(tagged(s.name, 1, 2, 3, 4, etf.List{}), false)
		require.ErrorContains(t, err, "bad request: expected {"+string(s.name)+", ")
	}
	_, err := Parse(tagged("swap", "k", 7, "v", etf.List{}), false)
	require.ErrorIs(t, err, ErrBadRequest)
	require.ErrorContains(t, err, "{swap, Key, Rev, Value, Opts}")
	require.ErrorContains(t, err, `{swap,"k",7,"v",[]}`)
}
