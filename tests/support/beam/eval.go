package beam

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Evals runs expressions, each with its value.
func Evals(t *testing.T, e *Node, rows [][2]string) {
	t.Helper()
	for _, r := range rows {
		require.Equal(t, r[1], e.Eval("%s", r[0]), r[0])
	}
}

// AwaitEval waits until an expression evaluates to want.
func AwaitEval(t *testing.T, e *Node, expression, want string) {
	t.Helper()
	expect.Eventually(t, expression+" is "+want, func() (bool, any) {
		got := e.Eval("%s", expression)
		return got == want, got
	})
}

// Disconnect closes the connection of e to a node. The VM reports a connection before net_kernel
// has marked it as up, and until then erlang:disconnect_node does nothing and returns false.
func Disconnect(t *testing.T, e *Node, node string) {
	t.Helper()
	AwaitEval(t, e, "erlang:disconnect_node('"+node+"')", "true")
}
