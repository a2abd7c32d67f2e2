package linear

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestIsSerializableDetectsAnomalies(t *testing.T) {
	read := func(at int64, conditions ...Condition) Txn { return Txn{Begin: at, End: at, Conditions: conditions} }
	write := func(at int64, writes ...Write) Txn { return Txn{Begin: at, End: at, Writes: writes} }
	a, b := Condition{Key: 0, Value: "a"}, Condition{Key: 1, Value: "b"}
	noA, noB, heldA := Condition{Key: 0}, Condition{Key: 1}, Condition{Value: "a", InTenure: true}
	both := write(1, Write{0, "a"}, Write{1, "b"})
	unknown := Txn{Begin: 1, End: 1, Writes: both.Writes, IsUnknown: true}
	for name, history := range map[string][]Txn{
		"concurrent reads":      {both, read(1, a, b), read(1, noA, noB)},
		"unknown and late":      {unknown, read(2, noA), read(3, b)},
		"unknown and never":     {unknown, read(2, noA, noB)},
		"tenure across a write": {both, write(2, Write{0, "c"}), read(3, heldA)},
	} {
		require.True(t, IsSerializable(2, history), name)
	}
	for name, history := range map[string][]Txn{
		"fractured read":           {both, read(1, a, noB)},
		"stale read":               {both, write(2, Write{0, "c"}), read(3, a)},
		"unknown and partial":      {unknown, read(2, a), read(3, noB)},
		"tenure across an erasure": {both, write(2, Write{}), write(3, Write{0, "c"}), read(4, heldA)},
		"wrongly false condition":  {both, read(2, Condition{Value: "a", InTenure: true, IsFalse: true})},
		"write skew": {
			{Conditions: []Condition{noB}, Writes: []Write{{0, "a"}}},
			{Conditions: []Condition{noA}, Writes: []Write{{1, "b"}}},
		},
	} {
		require.False(t, IsSerializable(2, history), name)
	}
}

func TestIsSerializableAgreesWithPorcupine(t *testing.T) {
	model := porcupine.Model{
		Init: func() any { return [2]string{} },
		Step: func(state, input, _ any) (bool, any) {
			before, txn := state.([2]string), input.(Txn)
			if !txn.holdsIn(before[:]) {
				return txn.IsUnknown, before
			}
			return true, [2]string(txn.applyTo(before[:]))
		},
	}
	verdicts := map[bool]int{}
	for seed := range uint64(2000) {
		txns := randomTxns(rand.New(rand.NewPCG(seed, 0)))
		var history []porcupine.Operation
		for _, txn := range txns {
			history = append(history, porcupine.Operation{Input: txn, Call: txn.Begin, Return: txn.latest()})
		}
		want := porcupine.CheckOperations(model, history)
		require.Equal(t, want, IsSerializable(2, txns), "seed %d", seed)
		verdicts[want]++
	}
	require.Greater(t, min(verdicts[true], verdicts[false]), 200)
}

// randomTxns returns overlapping operations on two keys, each of which reads some earlier value.
func randomTxns(r *rand.Rand) (txns []Txn) {
	written := []Write{{Key: 0}, {Key: 1}}
	for i := range int64(7) {
		read := written[r.IntN(len(written))]
		txn := Txn{Begin: i, End: i + r.Int64N(6), IsUnknown: r.IntN(5) == 0,
			Conditions: []Condition{{Key: read.Key, Value: read.Value, InTenure: r.IntN(4) == 0}}}
		for _, key := range r.Perm(2)[:r.IntN(3)] {
			values := []paxos.Value{"", paxos.Value(fmt.Sprint(i))}
			txn.Writes = append(txn.Writes, Write{key, values[r.IntN(2)]})
		}
		txns, written = append(txns, txn), append(written, txn.Writes...)
	}
	return txns
}
