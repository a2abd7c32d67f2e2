package storetest

import (
	"testing"

	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
)

// ResultOf calls a request for a process, and returns its result. The request must succeed.
func ResultOf[T any](t testing.TB, p gen.Process, r paxoskv.Request[T]) T {
	t.Helper()
	result, err := r.Call(p)
	require.NoError(t, err)
	return result
}

// ErrorOf calls a request for a process, and returns its error.
func ErrorOf[T any](p gen.Process, r paxoskv.Request[T]) error {
	_, err := r.Call(p)
	return err
}
