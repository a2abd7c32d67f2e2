package explore

import (
	"fmt"
	"hash/maphash"
	"time"
)

// action is a packed step: its kind, and up to three small numbers.
type action uint64

func act(kind, x, y, z int) action { return action(kind | x<<8 | y<<24 | z<<40) }

func (a action) parts() (kind, x, y, z int) {
	return int(a & 0xff), int(a >> 8 & 0xffff), int(a >> 24 & 0xffff), int(a >> 40)
}

// Result is the outcome of a search, which visits every reachable state or stops at the first
// violation.
type Result struct {
	States, Depth int
	// Violation describes the violated invariant, and Trace is a shortest path to the violation.
	Violation string
	Trace     []string
	Elapsed   time.Duration
}

func (r Result) String() string {
	verdict := "no violation"
	if r.Violation != "" {
		verdict = "VIOLATION: " + r.Violation
	}
	return fmt.Sprintf("%s; %d states, depth %d, %.1fs", verdict, r.States, r.Depth, r.Elapsed.Seconds())
}

// A system is a transition system with states of type S.
type system[S comparable] interface {
	init() S
	// next emits every step from a state. If a step violates an invariant, violation describes it.
	next(s *S, emit func(n *S, a action, violation string))
	// canon reduces a state to the form that all symmetric states share.
	canon(s *S)
	// print describes the step from s to n.
	print(s, n *S, a action) string
}

var seeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

// hash returns a 128-bit hash of a state.
func hash[S comparable](s *S) [2]uint64 {
	return [2]uint64{maphash.Comparable(seeds[0], *s), maphash.Comparable(seeds[1], *s)}
}

// search visits the states of m breadth-first, so the first violation has a shortest trace. States
// are compared by their 128-bit hashes; with 10^8 states, about one search in 10^22 has a
// collision.
func search[S comparable](m system[S]) (r Result) {
	began := time.Now()
	initial := m.init() // only once, because it takes the real replicas as they are
	level := []S{initial}
	before := map[[2]uint64][2]uint64{hash(&level[0]): {}} // the predecessor of each visited state
	defer func() { r.States, r.Elapsed = len(before), time.Since(began) }()
	for {
		next := make([]S, 0, len(level)*5/4)
		for i := range level {
			at := hash(&level[i])
			m.next(&level[i], func(n *S, _ action, violation string) {
				if r.Violation != "" {
					return
				}
				m.canon(n)
				h := hash(n)
				r.Violation = violation
				if violation != "" {
					r.Trace = replay(m, initial, [][2]uint64{h}, at, before)
				} else if _, seen := before[h]; !seen {
					before[h] = at
					next = append(next, *n)
				}
			})
			if r.Violation != "" {
				r.Depth++
				return r
			}
		}
		if level = next; len(level) == 0 {
			return r
		}
		r.Depth++
	}
}

// replay reconstructs the trace from the initial state s through at to the state in path. It
// replays the steps on non-canonical states, so that each node keeps its name throughout the trace.
func replay[S comparable](m system[S], s S, path [][2]uint64, at [2]uint64, before map[[2]uint64][2]uint64) (lines []string) {
	for ; before[at] != [2]uint64{}; at = before[at] {
		path = append(path, at)
	}
	for i := len(path) - 1; i >= 0; i-- {
		found := false
		var next S
		m.next(&s, func(n *S, a action, violation string) {
			if found || (i == 0) != (violation != "") {
				return
			}
			c := *n
			m.canon(&c)
			if hash(&c) == path[i] {
				found, next = true, *n
				lines = append(lines, fmt.Sprintf("%2d. %s", len(path)-i, m.print(&s, n, a)))
			}
		})
		if !found {
			return append(lines, "(the way on from here was not found again)")
		}
		s = next
	}
	return lines
}
