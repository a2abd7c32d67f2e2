package linear

import (
	"math"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// Verdict is porcupine's result: Ok, Illegal, or Unknown after a timeout.
type Verdict = porcupine.CheckResult

// The verdicts.
const (
	Ok      = porcupine.Ok
	Illegal = porcupine.Illegal
	Unknown = porcupine.Unknown
)

// Porcupine checks with porcupine whether a history is linearizable. A timeout of 0 means no limit.
//
// The model is a compare-and-swap register that is empty or has a value, plus the time of its last
// step, because a value may be erased only from a certain time on. The erasure is placed at the
// latest possible moment: the first step that finds the value absent. That step must not precede
// the time at which the value becomes erasable. The time of each step lies between the invocation
// and the response of its call.
func Porcupine(ops []Op, values []Written, timeout time.Duration) Verdict {
	erasable := make(map[paxos.Value]int64, len(values))
	for _, v := range values {
		erasable[v.Value] = v.Erasable
	}
	history := make([]porcupine.Operation, 0, len(ops))
	for _, a := range ops {
		end := int64(math.MaxInt64)
		if a.End != Open {
			end = int64(a.End)
		}
		history = append(history, porcupine.Operation{Input: a, Call: int64(a.Begin), Return: end})
	}
	return porcupine.CheckOperationsTimeout(register(erasable), history, timeout)
}

type registerState struct {
	value paxos.Value // "" when empty
	at    int64
}

func register(erasable map[paxos.Value]int64) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return registerState{} },
		Step: func(state, input, _ any) (bool, any) {
			s, a := state.(registerState), input.(Op)
			s.at = max(s.at, a.BeginAt)
			if a.Over != "" {
				return s.at <= a.EndAt && s.value == a.Over, registerState{a.Value, s.at}
			}
			if s.value != "" && (a.Value == "" || a.Create) {
				s.at, s.value = max(s.at, erasable[s.value]), ""
			}
			if a.Create {
				s.value = a.Value
			}
			return s.at <= a.EndAt && s.value == a.Value, s
		},
	}
}
