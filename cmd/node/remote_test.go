package main

import (
	"context"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote/remotetest"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// commandWithFakes returns a command that tries one fake node per reply, in order.
func commandWithFakes(t *testing.T, replies ...etf.Term) *remoteCommand {
	a := &remoteCommand{}
	a.Bucket = bucket.DefaultBucket
	client, nodes := remotetest.Start(t, replies...)
	a.Client = client
	a.SetNodes(nodes)
	return a
}

func TestAdminCommandWithoutReplyIsIndeterminate(t *testing.T) {
	a := commandWithFakes(t, nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := a.sendAdmin(ctx, etf.Tuple{etf.Atom("bucket"), etf.Atom("jobs")})
	_, status := describeError(err)
	require.Equal(t, statusIndeterminate, status, err)
}

// A node's text replaces the command's own only where the reason alone does not identify the cause.
func TestErrorRepliesSetMessageAndStatus(t *testing.T) {
	explained := func(reason etf.Atom) etf.Term {
		return etf.Tuple{etf.Atom("error"), etf.Tuple{reason, []byte("the cause")}}
	}
	for _, c := range []struct {
		reply   etf.Term
		pattern string
		status  int
	}{
		{explained("not_found"), "^not found", statusNotFound},
		{explained("refused"), "^the cause$", statusFailed},
		{explained("bad_request"), "^the cause$", statusUsage},
		{errorTerm("novel"), "unexpected reply {error,novel}.*version", statusIndeterminate},
		{etf.Atom("novel"), "unexpected reply novel.*version", statusIndeterminate},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := commandWithFakes(t, c.reply).Swap(ctx, "k", remotetest.AnyRev, "v")
		text, status := describeError(err)
		require.Regexp(t, c.pattern, text)
		require.Equal(t, c.status, status, text)
	}
}

func TestGraceDefaultsToWhatTheLeaseAllows(t *testing.T) {
	grace, err := time.ParseDuration(lockCommand(&session{}).Flags().Lookup("grace").DefValue)
	require.NoError(t, err)
	require.Equal(t, remote.DefaultGrace, grace)
}
