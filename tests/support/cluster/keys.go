package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// Atom is short for an atom.
func Atom(format string, args ...any) etf.Atom { return etf.Atom(fmt.Sprintf(format, args...)) }

// Put puts and requires that the value is chosen.
func Put(t *testing.T, n *Node, key, value any, opts ...Options) Result {
	t.Helper()
	r, err := n.Put(key, value, opts...)
	require.NoError(t, err, "put %v on %s", key, n.Name)
	require.Equal(t, value, r.Value, "put %v on %s", key, n.Name)
	return r
}

// Settle puts, and repeats the put as long as the outcome is unknown, as the
// documentation of ErrIndeterminate says. It returns how many puts it took.
func Settle(n *Node, key, value any, opts ...Options) (r Result, tries int, err error) {
	for tries = 1; ; tries++ {
		r, err = n.Put(key, value, opts...)
		if !errors.Is(err, paxoskv.ErrIndeterminate) || errors.Is(err, context.DeadlineExceeded) {
			return r, tries, err
		}
	}
}

// Holds requires that a key has a given value and rev on all nodes.
func Holds(t *testing.T, nodes []*Node, key any, want Result) {
	t.Helper()
	for _, n := range nodes {
		r, err := n.Get(key)
		require.NoError(t, err, "get %v on %s", key, n.Name)
		require.Equal(t, want.Value, r.Value, "get %v on %s", key, n.Name)
		require.Equal(t, want.Rev, r.Rev, "get %v on %s", key, n.Name)
		require.False(t, r.Stale)
	}
}

// Gone waits until a key has no value on any node.
func Gone(t *testing.T, nodes []*Node, key any) {
	t.Helper()
	for _, n := range nodes {
		expect.Eventually(t, fmt.Sprintf("%v is gone on %s", key, n.Name), func() (bool, any) {
			r, err := n.Get(key)
			if err != nil && !errors.Is(err, paxoskv.ErrNotFound) {
				require.NoError(t, err)
			}
			return err != nil, r.Value
		})
	}
}

// Again requires that an erased key can be put again, with a higher rev, and that all
// nodes then read the new value. A put at the moment in which the tombstone is collected may have
// an unknown outcome.
func Again(t *testing.T, nodes []*Node, key any, old Result) {
	t.Helper()
	r, tries, err := Settle(nodes[0], key, Atom("again"))
	require.NoError(t, err)
	require.Equal(t, Atom("again"), r.Value)
	if tries == 1 {
		require.True(t, r.Created)
	}
	require.True(t, old.Rev.Compare(r.Rev) < 0, "rev %v is not above %v", r.Rev, old.Rev)
	Holds(t, nodes, key, r)
}

// PIDs returns its arguments as a slice.
func PIDs(ps ...etf.Pid) []etf.Pid { return ps }
