//go:build linux

package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/tests/chaos/internal/placement"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

// The hosts of the counters also host and call the accounts of package transfers.
// availability_test.go decides which of those calls must succeed.

func (w *world) loadTransfers() {
	erlang, c, commands := slices.Clone(w.counters.erlang), w.newCommand(), rand.New(rand.NewPCG(w.seed, 140))
	var skipped time.Duration
	var err error
	w.transfers, err = transfers.Start(transfers.Cluster{
		Journal: w.transferJournal, WithErlang: len(erlang) > 0,
		Callers: func() []transfers.Caller {
			callers := w.goCallers()
			for _, e := range erlang {
				callers = append(callers, e.transfer)
			}
			return callers
		},
		HasExited: func(node string, ranAt time.Time) bool {
			return w.availability().hasCrashed(node, w.timeOf(ranAt), never)
		},
		BackUp: func() (string, error) {
			out, errs, status := c.run(commands, expect.Timeout, "backup", "--bucket", bucket.DefaultBucket)
			if status != 0 {
				return "", fmt.Errorf("exit status %d of backup: %s", status, errs)
			}
			return out, nil
		},
		Clocks: transfers.Clocks{
			Lead: w.boundByRecord(w.quorumLead), Lag: w.boundByRecord(w.quorumLag),
		},
		SkipTo: func(due time.Time) {
			if time.Until(due) > skipped {
				skipped = time.Until(due)
				w.t.Logf("the clocks skip %v to the time of the last message", skipped.Round(time.Second))
				for _, h := range w.hosts {
					w.setClock(h, skipped)
				}
			}
		},
	}, w.seed)
	require.NoError(w.t, err)
	w.t.Cleanup(w.transfers.Close)
}

// goCallers returns a caller for each node that runs and is not paused.
func (w *world) goCallers() (callers []transfers.Caller) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.hosts {
		if !h.busy {
			callers = append(callers, goCaller(h.node))
		}
	}
	return callers
}

func goCaller(n *cluster.Node) transfers.Caller {
	return func(order string) {
		_ = n.Agent.Call("CallAccount", order, &struct{}{}, agentPatience) // the journal has the outcome
	}
}

// transfer implements transfers.Caller. It drops the order unless the host is free at once, because
// a fault takes seconds.
func (e *erlangHost) transfer(order string) {
	if e.busy.TryLock() {
		defer e.busy.Unlock()
		e.node.Eval("chaos_account:send(%q)", order)
	}
}

// killDuringTransfers kills a host permanently while it handles two keyed calls, of which it saves
// one. So some judged calls span a crash with any seed.
func (w *world) killDuringTransfers(victim *erlangHost) {
	var nodes []string
	for _, h := range w.hosts {
		nodes = append(nodes, h.node.Name)
	}
	for _, e := range w.counters.erlang {
		nodes = append(nodes, e.node.Name)
	}
	var payers []string
	for i := 0; len(payers) < 2; i++ {
		if id := fmt.Sprint("payer", i); placement.Host(nodes, id) == victim.node.Name {
			payers = append(payers, id)
		}
	}
	areHandled := w.transfers.Begin(goCaller(w.hosts[0].node), victim.node.Name, payers...)
	expect.Within(transfers.DefaultTimeout/3, areHandled) // finishTransfers requires the result
	victim.busy.Lock()
	w.disturbHost(victim.node.Name, "kill")
	victim.node.Kill()
}

// beginLastTransfer begins a keyed call after the last fault. If the cluster may have been full, no
// earlier one has to succeed.
func (w *world) beginLastTransfer() { w.transfers.Begin(goCaller(w.hosts[0].node), "", "payer0") }

// finishTransfers returns the findings. It must be the last check that depends on the clocks,
// because it may advance them.
func (w *world) finishTransfers() []string {
	began := time.Now()
	findings := w.transfers.Finish(expect.Timeout)
	failures, judged := w.availability().judge(w.transfers.Calls())
	findings = append(findings, failures...)
	if judged.calls == 0 || len(w.counters.erlang) > 0 && judged.crashedInHandler == 0 {
		findings = append(findings, fmt.Sprint("too few keyed calls had to succeed: ", judged))
	}
	w.t.Logf("%s; the check took %v", w.transfers.Summary(), time.Since(began).Round(time.Millisecond))
	w.t.Log(judged)
	return findings
}
