package budget

import (
	"cmp"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// refusalMemory is how long a budget counts as exhausted after a refusal. Most claims on memory are
// too short for a report to find them.
const refusalMemory = time.Minute

// recentRefusals describes a sequence of refusals that no gap of refusalMemory interrupts.
type recentRefusals struct {
	// state is that of the budget at the last one.
	state status.Budget
	at    time.Time
}

// Refuse records a refusal, and returns its error. That names no other client.
func (b *Budget) Refuse(c Client) error {
	b.mu.Lock()
	u := b.usageOf(c)
	u.Refusals++
	held, state := u.Used, b.current()
	state.Refusals = b.lastRefusals().Refusals + 1
	b.recent = recentRefusals{state, time.Now()}
	b.mu.Unlock()
	if b.onRefusal != nil {
		b.onRefusal(c.Name, state)
	}
	return fmt.Errorf("%w: the node's budget for %s is exhausted, and the token %s has %d %% of it, with a share of %d %%; %s, or use another node",
		status.ErrBusy, b.name, c.Name, status.Percent(held, b.limit), status.Percent(b.share(c), b.limit), cmp.Or(b.advice, "retry later"))
}

// current returns the usage and the largest user. The caller holds mu.
func (b *Budget) current() status.Budget {
	state := status.Budget{Name: b.name, Used: b.used, Limit: b.limit}
	for name, u := range b.users {
		if u.Used > state.TokenUsed || u.Used == state.TokenUsed && name < state.Token {
			state.Token, state.TokenUsed = name, u.Used
		}
	}
	return state
}

// lastRefusals returns the state at the last refusal if that is recent, and otherwise the zero
// value. The caller holds mu.
func (b *Budget) lastRefusals() status.Budget {
	if time.Since(b.recent.at) > refusalMemory {
		return status.Budget{}
	}
	return b.recent.state
}

// report returns the state of the budget for a status report.
func (b *Budget) report() status.Budget {
	b.mu.Lock()
	defer b.mu.Unlock()
	return cmp.Or(b.lastRefusals(), b.current())
}

// Usages returns a copy of the usage of each client that has made a claim.
func (b *Budget) Usages() map[string]Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := make(map[string]Usage, len(b.users))
	for name, u := range b.users {
		all[name] = *u
	}
	return all
}

// Waiting returns the number of claims that wait in Reserve.
func (b *Budget) Waiting() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting)
}
