package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/serve/request"
)

func TestFailedStepsPrefixMessageAndKeepStatus(t *testing.T) {
	for cause, want := range map[error]int{
		request.Failed("no_quorum"):                              statusNoQuorum,
		&request.Failure{Reason: "indeterminate", Text: "cause"}: statusIndeterminate,
		context.Canceled:                                         statusFailed,
	} {
		alone, _ := describeError(cause)
		text, status := describeError(remote.StepFailed("outer", remote.StepFailed("inner", cause)))
		require.Equal(t, "outer: inner: "+alone, text)
		require.Equal(t, want, status, text)
	}
}
