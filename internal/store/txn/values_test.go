package txn

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

const longKeys, longBytes = 10, 1000

func longKey(i int) paxos.Key { return paxos.Key(fmt.Sprint("k", i)) }

func longValues() map[string]string {
	values := map[string]string{}
	for i := range longKeys {
		values[string(longKey(i))] = strings.Repeat("v", longBytes)
	}
	return values
}

func TestAttemptKeepsOnlyTheValuesThatItCanCommit(t *testing.T) {
	refusesOtherValues := func(cur *paxos.Entry) error {
		if len(cur.Value) != longBytes {
			return errors.New("another value")
		}
		return nil
	}
	for name, c := range map[string]struct {
		step    func(*lab, paxos.Key) Step
		kept    int
		refusal error
	}{
		"conditions": {(*lab).ifUnchanged, 0, nil},
		"writes": {func(_ *lab, key paxos.Key) Step {
			return Step{Kind: Delete, Key: key, Refuses: refusesOtherValues}
		}, 3 * longBytes, status.ErrTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, longValues(), func(l *lab) {
				n := l.newNode()
				n.maxBytes = 3 * longBytes
				var steps []Step
				for i := range longKeys {
					steps = append(steps, c.step(l, longKey(i)))
				}
				plan := func([]*paxos.Entry) ([]Step, error) { return steps, nil }
				a := &attempt{transaction: &transaction{node: n.Node, bucket: n, plan: plan}}
				require.NoError(t, n.do(func() error { return a.prepare(n.ctx) }))
				require.ErrorIs(t, a.refusal, c.refusal)
				kept := 0
				for _, k := range a.keys {
					kept += len(k.found.Value)
				}
				require.Equal(t, c.kept, kept)
			})
		})
	}
}
