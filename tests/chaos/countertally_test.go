//go:build linux

package chaos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ergo-services/ergo/etf"
)

// minWork is how many increments, and how many takeovers, a run needs for each pair of runtimes.
const minWork = 10

// counterTally is the work of the counters. A pair of runtimes is written as "Go to Erlang".
type counterTally struct {
	// outcomes counts all calls.
	outcomes map[string]int
	// routes counts the acknowledged increments by the runtimes of the caller and of the host.
	routes map[string]int
	// takeovers counts, by their runtimes, how often one node acknowledged an increment and another
	// one the next.
	takeovers map[string]int
}

func tallyCounters(calls []*increment) counterTally {
	t := counterTally{outcomes: make(map[string]int), routes: make(map[string]int), takeovers: make(map[string]int)}
	for _, i := range calls {
		t.outcomes[outcomeNames[i.outcome]]++
	}
	for _, ofCounter := range groupByID(calls) {
		acknowledged := slices.DeleteFunc(ofCounter, func(i *increment) bool { return i.outcome != found || i.isRead() })
		slices.SortFunc(acknowledged, func(a, b *increment) int { return a.receipt.Count - b.receipt.Count })
		var previous etf.Atom
		for _, i := range acknowledged {
			host := i.receipt.Node
			t.routes[runtimes(etf.Atom(i.caller), host)]++
			if previous != "" && previous != host {
				t.takeovers[runtimes(previous, host)]++
			}
			previous = host
		}
	}
	return t
}

// missing describes the work that was not done, or returns "". Without Erlang no takeover is
// certain.
func (t counterTally) missing(withErlang bool) string {
	routes, takeovers := []string{"Go to Go"}, []string(nil)
	if withErlang {
		takeovers = []string{"Go to Erlang", "Erlang to Go"}
		routes = slices.Concat(routes, takeovers, []string{"Erlang to Erlang"})
	}
	for _, pair := range routes {
		if t.routes[pair] < minWork {
			return fmt.Sprintf("%d acknowledged increments from %s", t.routes[pair], pair)
		}
	}
	for _, pair := range takeovers {
		if t.takeovers[pair] < minWork {
			return fmt.Sprintf("%d takeovers from %s", t.takeovers[pair], pair)
		}
	}
	return ""
}

func groupByID(calls []*increment) map[string][]*increment {
	byID := make(map[string][]*increment)
	for _, i := range calls {
		byID[i.ID] = append(byID[i.ID], i)
	}
	return byID
}

func runtimes(from, to etf.Atom) string { return runtimeOf(from) + " to " + runtimeOf(to) }

func runtimeOf(node etf.Atom) string {
	if strings.HasPrefix(string(node), erlangHostPrefix) {
		return "Erlang"
	}
	return "Go"
}
