package main

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

func detailedError(reason etf.Atom, detail string) etf.Term {
	return etf.Tuple{etf.Atom("error"), etf.Tuple{reason, []byte(detail)}}
}

func TestUnsupportedRequestsYieldTypedErrors(t *testing.T) {
	for _, c := range []struct {
		reason                etf.Atom
		detail                string
		unsupported, noPaging bool
	}{
		{"bad_request", "unknown option {page,<<>>}", true, true},
		{"bad_request", "unknown option ties", true, false},
		{"bad_request", "expected {put, Key, Value, Opts}", true, false},
		{"bad_request", "the bucket name is too long", false, false},
		{"refused", "unknown option ties", false, false},
	} {
		_, err := parseReply(detailedError(c.reason, c.detail), nil)
		err = withPrefix("context", err)
		require.Equal(t, c.unsupported, errors.Is(err, errUnsupported), c)
		require.Equal(t, c.noPaging, errors.Is(err, errNoPaging), c)
	}
}

func TestResizeWithoutOptionsIsRepeatedAfterTimeout(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int32
	a := commandWithFakes(t, func(request etf.Term) etf.Term {
		switch {
		case len(request.(etf.Tuple)) > 2:
			return detailedError("bad_request", "expected")
		case attempts.Add(1) < 3:
			return errorTerm("timeout")
		}
		return etf.Atom("ok")
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, a.requestResize(ctx, 5))
	require.EqualValues(t, 3, attempts.Load())
}
